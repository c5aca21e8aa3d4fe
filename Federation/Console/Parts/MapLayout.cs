using System.Numerics;

namespace Federation.WebConsole.Parts;

/// <summary>Places regions on an ellipse, and bends the arrows between them so that the two directions do not overlap. Pure.</summary>
internal sealed class MapLayout(int regions)
{
    /// <summary>With more regions, the labels of the arrows would cover each other.</summary>
    public const int MaxRegions = 6;
    public const float Width = 760;
    public const float BoxWidth = 190;
    public const float BoxHeight = 104;

    public float Height => regions <= 2 ? 250 : regions == 3 ? 400 : 560;

    /// <summary>The middle of a region's box.</summary>
    public Vector2 CenterOf(int region)
    {
        var all = Enumerable.Range(0, regions).Select(i => (regions == 2 ? MathF.PI : -MathF.PI / 2) + (MathF.Tau * i / regions))
            .Select(static angle => new Vector2(MathF.Cos(angle), MathF.Sin(angle))).ToList();
        var (low, high) = (all.Aggregate(Vector2.Min), all.Aggregate(Vector2.Max));
        return new(Spread(all[region].X, low.X, high.X, Width, BoxWidth), Spread(all[region].Y, low.Y, high.Y, Height, BoxHeight));
    }

    /// <summary>The path of an arrow from one box to another, and the middle of its label.</summary>
    public (string Path, Vector2 Label) ArrowOf(int from, int to)
    {
        var (source, target) = (CenterOf(from), CenterOf(to));
        var along = Vector2.Normalize(target - source);
        var bend = ((source + target) / 2) + (new Vector2(along.Y, -along.X) * (regions == 2 ? 90 : 56));
        var (start, end) = (EdgeOf(source, bend), EdgeOf(target, bend));

        // The labels of both directions are side by side only if the arrows are level. Otherwise each one moves towards its start.
        var t = MathF.Abs(along.Y) < 0.2f ? 0.5f : 0.3f;
        return ($"M{start.X:0} {start.Y:0}Q{bend.X:0} {bend.Y:0} {end.X:0} {end.Y:0}", Vector2.Lerp(Vector2.Lerp(start, bend, t), Vector2.Lerp(bend, end, t), t));
    }

    /// <summary>Where a line from the middle of a box towards a point leaves the box and its margin.</summary>
    private static Vector2 EdgeOf(Vector2 center, Vector2 towards)
    {
        var way = towards - center;
        return center + (way * MathF.Min(((BoxWidth / 2) + 8) / MathF.Abs(way.X), ((BoxHeight / 2) + 8) / MathF.Abs(way.Y)));
    }

    private static float Spread(float value, float low, float high, float room, float box) =>
        high - low < 0.01f ? room / 2 : (box / 2) + 12 + ((value - low) / (high - low) * (room - box - 24));
}

using Federation.Control.Measurements;
using Federation.Control.Regions;
using Federation.Core.Usage;

namespace Federation.Control.Usage;

/// <summary>Copies usage sheets between a process and a region's active control node. Methods throw <see cref="IOException"/> when that does not answer.</summary>
internal static class UsageCopies
{
    private const int SheetsPerCall = 20;

    /// <summary>Fetches the sheets of some days that the region has in a later version. They are not saved yet.</summary>
    /// <returns>Why the region's own sheets may be incomplete; null if they are complete.</returns>
    public static async Task<string?> FetchAsync(UsageFolder own, IRegionPeer region, DateOnly from, DateOnly to, CancellationToken cancel)
    {
        var theirs = await region.MeasureAsync(new MeasureCall.ListSheets(from, to), cancel).ConfigureAwait(false);
        foreach (var ids in Later(theirs.Versions, own.List(from, to)))
        {
            foreach (var sheet in (await region.MeasureAsync(new MeasureCall.ReadSheets(ids), cancel).ConfigureAwait(false)).Sheets)
            {
                own.Put(sheet);
            }
        }

        return theirs.Problem;
    }

    /// <summary>Sends the sheets of some days that the region lacks, or has in an earlier version.</summary>
    public static async Task SendAsync(UsageFolder own, IRegionPeer region, DateOnly from, DateOnly to, CancellationToken cancel)
    {
        if (own.List(from, to) is not { Count: > 0 } ours)
        {
            return;
        }

        foreach (var ids in Later(ours, (await region.MeasureAsync(new MeasureCall.ListSheets(from, to), cancel).ConfigureAwait(false)).Versions))
        {
            await region.MeasureAsync(new MeasureCall.WriteSheets(own.Read(ids)), cancel).ConfigureAwait(false);
        }
    }

    /// <summary>The control node's side. Null for a call that is not about sheets.</summary>
    public static MeasureAnswer? Answer(UsageFolder own, MeasureCall call)
    {
        if (call is MeasureCall.WriteSheets write)
        {
            foreach (var sheet in write.Sheets)
            {
                own.Put(sheet);
            }

            return new();
        }

        return call switch
        {
            MeasureCall.ListSheets list => new() { Versions = own.List(list.From, list.To) },
            MeasureCall.ReadSheets read => new() { Sheets = own.Read(read.Ids) },
            _ => null,
        };
    }

    private static IEnumerable<SheetId[]> Later(IReadOnlyList<SheetVersion> sheets, IReadOnlyList<SheetVersion> others)
    {
        var known = others.ToDictionary(static sheet => sheet.Id, static sheet => sheet.Version);
        return sheets.Where(sheet => sheet.Version > known.GetValueOrDefault(sheet.Id)).Select(static sheet => sheet.Id).Chunk(SheetsPerCall);
    }
}

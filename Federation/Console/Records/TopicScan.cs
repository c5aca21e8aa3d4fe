using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Kernel;

namespace Federation.WebConsole.Records;

/// <summary>The search that an address describes. The list of records and the download take their steps from it. One owner.</summary>
/// <param name="api">With a pass for the tenant.</param>
/// <param name="partitions">How many the topic has.</param>
internal sealed class TopicScan(Visit visit, ApiClient api, int partitions)
{
    private readonly string _topic = visit.Need("topic");
    private readonly Func<ReadRecord, bool>? _filter = RecordFilter.Parse(visit["search"]);

    public string Start { get; } = visit["start"] ?? "newest";

    /// <summary>What the steps so far could not search.</summary>
    public ScanGap Gaps { get; set; }

    /// <summary>A sentence for each gap.</summary>
    public IEnumerable<string> Caveats => ScanGaps.Describe(Gaps, visit.Region, MaxPartitions);

    private int MaxPartitions => Start == "newest" ? Limits.MaxConsolePartitions : Limits.MaxCursorPartitions;

    /// <summary>Asks which records a search that begins now would not get.</summary>
    public async Task FindGapsAsync() => Gaps |= await ScanGaps.FindAsync(visit, api, Chosen()).ConfigureAwait(false);

    /// <param name="position">Null for the first step.</param>
    public async Task<ScanStep> StepAsync(string? position, int wanted)
    {
        var chosen = Chosen();
        Func<ReadRecord, bool>? filter = _filter is null ? null : Matches;
        Gaps |= chosen?.Length > 1 ? ScanGap.Partitions : ScanGap.None;
        if (Start == "newest")
        {
            var backward = new BackwardScan(api, _topic, filter);
            position ??= await backward.BeginAsync(chosen ?? Enumerable.Range(0, partitions)).ConfigureAwait(false);
            return await backward.StepAsync(position, wanted).ConfigureAwait(false);
        }

        var forward = new ForwardScan(api, _topic, chosen is null ? null : string.Join(',', chosen), filter);
        position ??= FirstPosition();
        return await (Start == "live" ? forward.FollowAsync(position) : forward.StepAsync(position, wanted)).ConfigureAwait(false);
    }

    /// <summary>Several partitions call this at once, but all set the same flag.</summary>
    private bool Matches(ReadRecord record)
    {
        if ((record.KeyError ?? record.ValueError) is not null)
        {
            Gaps |= ScanGap.Undecoded;
        }

        return _filter!(record);
    }

    /// <summary>The partitions to read; null for all.</summary>
    private int[]? Chosen()
    {
        if (visit.Number("partition", "partition") is not { } one)
        {
            return partitions > MaxPartitions ? [.. Enumerable.Range(0, MaxPartitions)] : null;
        }

        return one < partitions ? [(int)one] : throw ApiException.Invalid($"the topic has the partitions 0 to {partitions - 1}, not {one}");
    }

    private string FirstPosition() => Start switch
    {
        "live" => "latest",
        "oldest" => "earliest",
        "offset" => $"{visit.Number("at", "offset") ?? throw ApiException.Invalid("a start at an offset needs the offset")}",
        "time" when visit["at"] is { } at => Moments.TryParse(Show.WithZone(at), visit.Time.GetUtcNow(), out var ms, out var why)
            ? Show.Time(ms, "yyyy-MM-dd'T'HH:mm:ss.fff'Z'")
            : throw ApiException.Invalid(why),
        "time" => throw ApiException.Invalid("a start at a time needs the time, such as 2h"),
        _ => throw ApiException.Invalid($"the records cannot start at '{Start}'"),
    };
}

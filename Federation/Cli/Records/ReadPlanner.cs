using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Federation.Cli.Records;

/// <summary>Finds the offsets at which a Kafka consumer begins and ends.</summary>
internal static class ReadPlanner
{
    public static async Task<ReadPlan> PlanAsync(GatewayAccess access, ReadRequest request, Action<string> say, CancellationToken cancel)
    {
        using var queries = new TopicQueries(access, request.Topic);
        var partitions = request.PartitionsOf(queries.CountPartitions(cancel));
        var isolation = request.IsUncommitted ? IsolationLevel.ReadUncommitted : IsolationLevel.ReadCommitted;
        var firsts = await OffsetsAsync(OffsetSpec.Earliest()).ConfigureAwait(false);
        var ends = await OffsetsAsync(OffsetSpec.Latest()).ConfigureAwait(false);
        var found = request.From switch
        {
            ReadStart.BeforeEnd(0) => ends,
            ReadStart.BeforeEnd(var count) => await LastRecords.FindAsync(firsts, ends, count, Open, cancel).ConfigureAwait(false),
            ReadStart.AtOffset(var offset) => partitions.ToDictionary(static partition => partition, _ => offset),
            ReadStart.AtTime(var time) => await OffsetsAsync(OffsetSpec.ForTimestamp(time)).ConfigureAwait(false),
            _ => firsts,
        };
        var starts = partitions.ToDictionary(
            static at => at, at => Math.Max(firsts[at], found[at] < 0 ? ends[at] : Math.Min(ends[at], found[at])));
        if (request.From is ReadStart.AtOffset(var wanted))
        {
            // Partitions that end before the offset have nothing to show, unless they are followed.
            var moved = partitions.FindAll(partition => wanted < starts[partition] || (request.Follows && wanted > starts[partition]));
            moved.ForEach(partition => say($"partition {partition} has no offset {wanted}, so it is read from {starts[partition]}"));
        }

        return new(request.Topic, starts, request.Follows ? null : ends, isolation, request.Group, request.From is ReadStart.BeforeEnd);

        Task<Dictionary<int, long>> OffsetsAsync(OffsetSpec which) => queries.OffsetsAsync(partitions, which, isolation, cancel);

        TopicReader Open(Dictionary<int, long> lows, Dictionary<int, long> limits) =>
            new(access, new(request.Topic, lows, limits, isolation, Group: null, IsFromEnd: false), static () => { }, say);
    }
}

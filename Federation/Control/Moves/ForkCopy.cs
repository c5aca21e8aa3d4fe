using System.Net;
using Federation.Core.Homes;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Control.Moves;

/// <summary>
/// Copies records of a topic to a read-only topic of the same cluster, batch by batch and unchanged. Continues where an interrupted copy ended. Create one for
/// each copy. Throws <see cref="IOException"/> when the cluster cannot be reached.
/// </summary>
/// <param name="secret">The federation's secret; empty if the brokers do not ask for it.</param>
internal sealed class ForkCopy(ClusterClient calls, FederatedTopic topic, TopicFork fork, ReadOnlyMemory<byte> secret)
{
    // Appends to a mirror need a fencing epoch. Nothing else writes to this one, so the epoch never changes.
    private const long FencingEpoch = 1;

    private string Name { get; } = fork.ClusterNameOf(topic.Tenant);

    private Guid Id { get; } = fork.IdOf(topic);

    /// <summary>Returns null when the copy is complete, else the reason why the cluster refuses it.</summary>
    public async Task<string?> RunAsync(CancellationToken cancel)
    {
        var open = new MirrorOpenRequest
        {
            Name = Name,
            TopicId = Id,
            PartitionCount = Math.Max(topic.Partitions, fork.Ranges.Max(range => range.Partition) + 1),
            SourceRegion = fork.Region.Name,
            FencingEpoch = FencingEpoch,
            Configs = [new() { Name = "cleanup.policy", Value = "delete" }, new() { Name = "retention.ms", Value = "-1" }, new() { Name = "retention.bytes", Value = "-1" }],
            Proof = LinkProof.Of(secret.Span, Id, FencingEpoch),
        };
        using var opened = await calls.CallAsync<MirrorOpenRequest, MirrorOpenResponse>(calls.Current, open, 0, cancel).ConfigureAwait(false);
        if (opened.Message.ErrorCode != 0)
        {
            return opened.Message.ErrorMessage ?? $"{(ErrorCode)opened.Message.ErrorCode}";
        }

        var source = new TopicReader(calls, topic.ClusterName);
        var leaders = (await calls.LayoutAsync([Name], cancel).ConfigureAwait(false)).Leaders;
        foreach (var range in fork.Ranges)
        {
            if (!leaders.TryGetValue((Name, range.Partition), out var target))
            {
                return $"partition {range.Partition} has no leader";
            }

            if (await CopyAsync(range, source, target, cancel).ConfigureAwait(false) is { } refusal)
            {
                return refusal;
            }
        }

        return null;
    }

    private async Task<string?> CopyAsync(OffsetRange range, TopicReader source, DnsEndPoint target, CancellationToken cancel)
    {
        // An empty append returns the copy's log end offset, where an interrupted copy continues.
        var (end, refusal) = await AppendAsync(target, range, WireRecords.Empty, logStart: 0, completeFrom: -1, cancel).ConfigureAwait(false);
        var next = Math.Max(range.From, end);
        var logStart = range.From;
        while (refusal is null && next < range.To)
        {
            var (records, from) = await source.ReadAsync(range.Partition, next, cancel).ConfigureAwait(false);
            if (from > next)
            {
                // Retention or a client has deleted records before they were copied. Continue at the log start offset. If the copy is still empty, its
                // log starts there, too. Otherwise it has a gap.
                next = from;
                logStart = end <= range.From ? from : logStart;
                continue;
            }

            if (records.Length == 0)
            {
                return $"partition {range.Partition} has no records from offset {next} on";
            }

            (end, refusal) = await AppendAsync(target, range, new(records), logStart, completeFrom: end, cancel).ConfigureAwait(false);
            if (refusal is null && end <= next)
            {
                return $"partition {range.Partition} does not grow beyond offset {end}";
            }

            next = end;
        }

        // If all records were deleted, the copy's log must start after them. Otherwise its reconciliation would wait for them for ever.
        return refusal is null && end < range.To && logStart >= range.To
            ? (await AppendAsync(target, range, WireRecords.Empty, range.To, completeFrom: end, cancel).ConfigureAwait(false)).Refusal
            : refusal;
    }

    private async Task<(long End, string? Refusal)> AppendAsync(
        DnsEndPoint target, OffsetRange range, WireRecords records, long logStart, long completeFrom, CancellationToken cancel)
    {
        var append = new MirrorAppendRequest
        {
            TopicId = Id,
            FencingEpoch = FencingEpoch,
            Proof = LinkProof.Of(secret.Span, Id, FencingEpoch),
            Partitions = [new() { Index = range.Partition, SourceLogStartOffset = logStart, CompleteFrom = completeFrom, Records = records }],
        };
        using var reply = await calls.CallAsync<MirrorAppendRequest, MirrorAppendResponse>(target, append, 0, cancel).ConfigureAwait(false);
        var result = reply.Message.Partitions[0];
        return (result.LogEndOffset, result.ErrorCode == 0 ? null : result.ErrorMessage ?? $"{(ErrorCode)result.ErrorCode}");
    }
}

using System.Net;
using Federation.Control.Clusters;
using Federation.Core.ClusterCalls;
using Federation.Core.RegionControl;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Federation.Control.Moves;

/// <summary>Carries out a <see cref="BundleCall"/> on a cluster. Throws <see cref="IOException"/> if the cluster refuses it or does not answer. Not thread-safe.</summary>
/// <param name="secret">The federation's secret; empty if the brokers do not ask for it.</param>
internal sealed class BundleCluster(ClusterClient calls, ReadOnlyMemory<byte> secret, CancellationToken cancel)
{
    private const short DeleteRecordsVersion = 2;
    private const short OffsetFetchVersion = 8;
    private const int TimeoutMs = 5000;
    private const int OffsetsPerRequest = 1000;

    public async Task<object?> CarryOutAsync(RegionCall call) => call switch
    {
        BundleCall.ReadRecords read => await calls.RunAsync<(byte[], long)>(
            (machine, result) => new TopicLogs(machine, read.Topic.ClusterName).Read(read.Partition, read.Offset, result), cancel)
            .ConfigureAwait(false),
        BundleCall.DescribeRanges describe => await DescribeAsync(describe).ConfigureAwait(false),
        BundleCall.AppendCheckpoint append => await AppendAsync(append).ConfigureAwait(false),
        BundleCall.TrimLog trim => await TrimAsync(trim).ConfigureAwait(false),
        BundleCall.ReplaceOffsets replace => await ReplaceAsync(replace).ConfigureAwait(false),
        BundleCall.FetchOffsets fetch => await FetchAsync(fetch).ConfigureAwait(false),
        BundleCall.HoldRecords hold => await HoldAsync(hold).ConfigureAwait(false),
        _ => throw new ArgumentException($"{call.GetType().Name} is not an effect", nameof(call)),
    };

    private static void Check(short error, string what)
    {
        if (error != 0)
        {
            throw new IOException($"the cluster cannot {what}: {(ErrorCode)error}");
        }
    }

    private async Task<DescribeRangesResponse> DescribeAsync(BundleCall.DescribeRanges describe)
    {
        var all = new DescribeRangesResponse { ClockMs = long.MaxValue };
        var leaders = (await calls.LayoutAsync(describe.Topics.Select(static topic => topic.ClusterName), cancel).ConfigureAwait(false)).Leaders;
        foreach (var led in leaders.GroupBy(static leader => leader.Value, static leader => new DescribeRangesRequest.AskedPartition { Topic = leader.Key.Topic, Index = leader.Key.Partition }))
        {
            var answer = await AskAsync<DescribeRangesRequest, DescribeRangesResponse>(led.Key, new() { Partitions = [.. led] }, 0).ConfigureAwait(false);
            Check(answer.ErrorCode, "describe its open transactions");
            all.ClockMs = Math.Min(all.ClockMs, answer.ClockMs);
            all.Ranges.AddRange(answer.Ranges);
            all.Open.AddRange(answer.Open);
            all.Epochs.AddRange(answer.Epochs);
        }

        // The layout leaves out partitions without a leader. Their open transactions would be aborted.
        var described = all.Ranges.CountBy(static range => range.Topic).ToDictionary();
        var present = await calls.MetadataAsync(describe.Topics.Select(static topic => topic.ClusterName), cancel).ConfigureAwait(false);
        return present.Topics.Find(topic => topic.Partitions.Count == 0 || described.GetValueOrDefault(topic.Name!) < topic.Partitions.Count) is { } missing
            ? throw new IOException($"a partition of {missing.Name} has no leader") : all;
    }

    private async Task<long> AppendAsync(BundleCall.AppendCheckpoint append)
    {
        var request = new AppendCommitRequest
        {
            TopicId = append.CommitLog.HomeId!.Value,
            HomeSince = append.Checkpoint.HomeSince,
            Value = CommitLog.Encode(append.Checkpoint),
            Proof = LinkProof.Of(secret.Span, ApiKey.AppendCommit),
        };
        var leader = await LeaderAsync(append.CommitLog.ClusterName).ConfigureAwait(false);
        var answer = await AskAsync<AppendCommitRequest, AppendCommitResponse>(leader, request, 0).ConfigureAwait(false);
        Check(answer.ErrorCode, "append a checkpoint");
        return answer.Offset;
    }

    private async Task<object?> TrimAsync(BundleCall.TrimLog trim)
    {
        var request = new DeleteRecordsRequest { TimeoutMs = TimeoutMs, Topics = [new() { Name = trim.CommitLog.ClusterName, Partitions = [new() { Offset = trim.Offset }] }] };
        var leader = await LeaderAsync(trim.CommitLog.ClusterName).ConfigureAwait(false);
        var answer = await AskAsync<DeleteRecordsRequest, DeleteRecordsResponse>(leader, request, DeleteRecordsVersion).ConfigureAwait(false);
        Check(answer.Topics[0].Partitions[0].ErrorCode, "delete old records of the commit log");
        return null;
    }

    private async Task<object?> ReplaceAsync(BundleCall.ReplaceOffsets replace)
    {
        foreach (var some in replace.Offsets.Chunk(OffsetsPerRequest))
        {
            var groups = some.ToLookup(static offset => offset.Offset.Group, static offset => new ImportOffsetsRequest.ImportedOffset
            {
                Topic = offset.Offset.Topic,
                TopicId = offset.Offset.TopicId,
                Partition = offset.Offset.Index,
                Offset = offset.Offset.Offset,
                LeaderEpoch = offset.Offset.LeaderEpoch,
                Metadata = offset.Offset.Metadata,
                CommitTimestampMs = offset.CommittedMs,
            });
            foreach (var broker in await FindCoordinatorsAsync(groups.Select(static group => group.Key)).ConfigureAwait(false))
            {
                var request = new ImportOffsetsRequest
                {
                    Replaces = true,
                    Proof = LinkProof.Of(secret.Span, ApiKey.ImportOffsets),
                    Groups = [.. broker.Select(group => new ImportOffsetsRequest.ImportedGroup { GroupId = group, Offsets = [.. groups[group]] })],
                };
                var answer = await AskAsync<ImportOffsetsRequest, ImportOffsetsResponse>(broker.Key, request, 0).ConfigureAwait(false);
                answer.Groups.ForEach(static group => Check(group.ErrorCode, "store the offsets of a group"));
            }
        }

        return null;
    }

    private async Task<List<CommitLogValue.GroupOffset>> FetchAsync(BundleCall.FetchOffsets fetch)
    {
        var found = new List<CommitLogValue.GroupOffset>();
        foreach (var some in fetch.Offsets.Chunk(OffsetsPerRequest))
        {
            var groups = some.ToLookup(static offset => offset.Group);
            foreach (var broker in await FindCoordinatorsAsync(groups.Select(static group => group.Key)).ConfigureAwait(false))
            {
                var request = new OffsetFetchRequest { RequireStable = true };
                foreach (var group in broker)
                {
                    var topics = groups[group].GroupBy(static offset => offset.Topic, static offset => offset.Index)
                        .Select(static topic => new OffsetFetchRequest.OffsetFetchRequestGroup.OffsetFetchRequestTopics { Name = topic.Key, PartitionIndexes = [.. topic] });
                    request.Groups.Add(new() { GroupId = group, Topics = [.. topics] });
                }

                foreach (var group in (await AskAsync<OffsetFetchRequest, OffsetFetchResponse>(broker.Key, request, OffsetFetchVersion).ConfigureAwait(false)).Groups)
                {
                    Check(group.ErrorCode, $"read the offsets of group {group.GroupId}");
                    found.AddRange(group.Topics.SelectMany(topic => topic.Partitions.Where(static partition => partition.ErrorCode == 0).Select(partition => new CommitLogValue.GroupOffset
                    {
                        Group = group.GroupId,
                        Topic = topic.Name,
                        Index = partition.PartitionIndex,
                        Offset = partition.CommittedOffset,
                        LeaderEpoch = partition.CommittedLeaderEpoch,
                        Metadata = partition.Metadata ?? "",
                    })));
                }
            }
        }

        return found;
    }

    private async Task<ILookup<DnsEndPoint, string>> FindCoordinatorsAsync(IEnumerable<string> groups)
    {
        var found = await calls.FindCoordinatorsAsync(groups, cancel).ConfigureAwait(false);
        return found.ToLookup(
            static one => one.Broker ?? throw new IOException($"the cluster cannot name the coordinator of group {one.Key}: {one.Error}"), static one => one.Key);
    }

    private async Task<object?> HoldAsync(BundleCall.HoldRecords hold)
    {
        var request = new HoldRecordsRequest
        {
            LogId = hold.CommitLog.HomeId!.Value, Topics = [.. hold.Topics], Partitions = [.. hold.Partitions], Proof = LinkProof.Of(secret.Span, ApiKey.HoldRecords),
        };
        foreach (var broker in (await calls.LayoutAsync([], cancel).ConfigureAwait(false)).Brokers)
        {
            Check((await AskAsync<HoldRecordsRequest, HoldRecordsResponse>(broker, request, 0).ConfigureAwait(false)).ErrorCode, "note which records it must keep");
        }

        return null;
    }

    private async Task<DnsEndPoint> LeaderAsync(string log) =>
        await calls.LeaderAsync(log, 0, cancel).ConfigureAwait(false) ?? throw new IOException($"{log} has no leader");

    private async Task<TResponse> AskAsync<TRequest, TResponse>(DnsEndPoint broker, TRequest request, short version)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        using var reply = await calls.CallAsync<TRequest, TResponse>(broker, request, version, cancel).ConfigureAwait(false);
        return reply.Message;
    }
}

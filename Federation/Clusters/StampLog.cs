using System.Globalization;
using System.Net;
using System.Text;
using Federation.Core.Recovery;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Protocol.Wire.SpecialTimestamps;

namespace Federation.Clusters;

/// <summary>
/// Appends and reads the <see cref="ClusterStamp"/>s of a cluster of either kind. A record's value is its run and its time, as text.
/// Throws <see cref="IOException"/> if the cluster does not answer or refuses.
/// </summary>
internal static class StampLog
{
    // The last versions with topic names instead of ids.
    private const short ProduceVersion = 9;
    private const short FetchVersion = 12;
    private const short ListOffsetsVersion = 7;
    private const short CreateVersion = 7;
    private const int TimeoutMs = 2_500;
    private const int MaxLooks = 20;

    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Retention = TimeSpan.FromDays(30);

    public static async Task<ClusterStamp> AppendAsync(ClusterClient calls, Guid run, long nowMs, CancellationToken cancel)
    {
        var (exists, leader) = await FindAsync(calls, cancel).ConfigureAwait(false);
        if (!exists)
        {
            await CreateAsync(calls, cancel).ConfigureAwait(false);

            // Brokers learn of a topic a moment after the controller has made it.
            for (var looks = 0; leader is null && looks < MaxLooks; looks++)
            {
                await Task.Delay(LookAgainAfter, calls.Time, cancel).ConfigureAwait(false);
                (_, leader) = await FindAsync(calls, cancel).ConfigureAwait(false);
            }
        }

        var batch = new RecordBatchBuilder();
        batch.Append(nowMs, key: default, Encoding.ASCII.GetBytes(TextOf(run, nowMs)));
        var produce = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = TimeoutMs,
            TopicData = [new() { Name = ClusterStamp.Topic, PartitionData = [new() { Records = new(batch.Build()) }] }],
        };
        using var reply = await calls
            .CallAsync<ProduceRequest, ProduceResponse>(leader ?? throw NoLeader(), produce, ProduceVersion, cancel)
            .ConfigureAwait(false);
        var result = reply.Message.Responses[0].PartitionResponses[0];
        return result.ErrorCode == 0 ? new(run, result.BaseOffset, nowMs) : throw Refused(result.ErrorCode);
    }

    public static async Task<StoredStamp> ReadAsync(ClusterClient calls, long offset, CancellationToken cancel)
    {
        var (exists, leader) = await FindAsync(calls, cancel).ConfigureAwait(false);
        return exists ? await ReadAsync(calls, leader ?? throw NoLeader(), offset, cancel).ConfigureAwait(false) : new(null, LogStart: 0);
    }

    /// <summary>
    /// Throws if the cluster lacks one of the stamps. Then what it has answered before may be from old disks. Returns false if their
    /// partition is offline: that must not stop the mirrors of other partitions.
    /// </summary>
    public static async Task<bool> RequireAsync(ClusterClient calls, IReadOnlyList<ClusterStamp> remembered, CancellationToken cancel) =>
        await HasAsync(calls, remembered, cancel).ConfigureAwait(false) switch
        {
            false => throw new IOException("it lacks its last stamp, so its disks may be old"),
            var hasAll => hasAll is true,
        };

    /// <summary>Whether the cluster has all of the stamps; null if their partition is offline.</summary>
    public static async Task<bool?> HasAsync(ClusterClient calls, IReadOnlyList<ClusterStamp> remembered, CancellationToken cancel)
    {
        foreach (var stamp in remembered)
        {
            var (exists, leader) = await FindAsync(calls, cancel).ConfigureAwait(false);
            if (exists && leader is null)
            {
                return null;
            }

            if (!exists || !(await ReadAsync(calls, leader!, stamp.Offset, cancel).ConfigureAwait(false)).Confirms(stamp))
            {
                return false;
            }
        }

        return true;
    }

    internal static string TextOf(Guid run, long atMs) => string.Create(CultureInfo.InvariantCulture, $"{run:N} {atMs}");

    private static async Task<(bool Exists, DnsEndPoint? Leader)> FindAsync(ClusterClient calls, CancellationToken cancel) =>
        (await calls.MetadataAsync([ClusterStamp.Topic], cancel).ConfigureAwait(false)).Topics switch
        {
            [{ ErrorCode: (short)ErrorCode.UnknownTopicOrPartition }] => (false, null),
            [{ ErrorCode: 0, Partitions: var partitions }] =>
                (true, calls.AddressOf(partitions.Find(static one => one.PartitionIndex == 0)?.LeaderId ?? -1)),
            var topics => throw Refused(topics.FirstOrDefault()?.ErrorCode),
        };

    private static async Task CreateAsync(ClusterClient calls, CancellationToken cancel)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = ClusterStamp.Topic,
            NumPartitions = 1,
            ReplicationFactor = -1,
            Configs =
            [
                new() { Name = "cleanup.policy", Value = "delete" },
                new() { Name = "retention.ms", Value = ((long)Retention.TotalMilliseconds).ToString(CultureInfo.InvariantCulture) },
            ],
        };
        var answer = await calls.AskAsync<CreateTopicsRequest, CreateTopicsResponse>(
            new() { TimeoutMs = TimeoutMs, Topics = [topic] }, CreateVersion, cancel).ConfigureAwait(false);
        if ((ErrorCode)answer.Topics[0].ErrorCode is not (ErrorCode.None or ErrorCode.TopicAlreadyExists))
        {
            throw Refused(answer.Topics[0].ErrorCode);
        }
    }

    private static async Task<StoredStamp> ReadAsync(ClusterClient calls, DnsEndPoint leader, long offset, CancellationToken cancel)
    {
        var fetch = new FetchRequest
        {
            MaxBytes = 1,
            SessionEpoch = -1,
            Topics = [new() { Topic = ClusterStamp.Topic, Partitions = [new() { FetchOffset = offset, PartitionMaxBytes = 1 }] }],
        };
        using (var reply = await calls.CallAsync<FetchRequest, FetchResponse>(leader, fetch, FetchVersion, cancel).ConfigureAwait(false))
        {
            var found = reply.Message.Responses.SelectMany(static topic => topic.Partitions).FirstOrDefault();
            if (found?.ErrorCode != (short)ErrorCode.OffsetOutOfRange)
            {
                return found?.ErrorCode == 0 ? new(Parse(found.Records.Memory.Span, offset), LogStart: 0) : throw Refused(found?.ErrorCode);
            }
        }

        var question = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [new() { Name = ClusterStamp.Topic, Partitions = [new() { Timestamp = Earliest }] }],
        };
        using var start = await calls.CallAsync<ListOffsetsRequest, ListOffsetsResponse>(leader, question, ListOffsetsVersion, cancel)
            .ConfigureAwait(false);
        var partition = start.Message.Topics[0].Partitions[0];
        return partition.ErrorCode == 0 ? new(null, partition.Offset) : throw Refused(partition.ErrorCode);
    }

    /// <summary>Another client's record is a stamp that equals no remembered one.</summary>
    private static ClusterStamp? Parse(ReadOnlySpan<byte> batches, long offset)
    {
        var reader = new RecordBatchReader(batches);
        if (!reader.MoveNext())
        {
            return null;
        }

        using var records = new RecordReader(reader.Current);
        return records.MoveNext() && Encoding.ASCII.GetString(records.Value.Span).Split(' ') is [var first, var second]
            && Guid.TryParse(first, out var run) && long.TryParse(second, CultureInfo.InvariantCulture, out var atMs)
                ? new(run, records.Offset, atMs) : new(Guid.Empty, offset, long.MaxValue);
    }

    private static IOException NoLeader() => new($"{ClusterStamp.Topic} has no leader");

    private static IOException Refused(short? error) => new($"it answers {(ErrorCode?)error} for the topic {ClusterStamp.Topic}");
}

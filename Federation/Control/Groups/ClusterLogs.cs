using System.Globalization;
using System.Text;
using Federation.Control.Clusters;
using Federation.Core.Consumers;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Protocol.Wire.SpecialTimestamps;

namespace Federation.Control.Groups;

/// <summary>A record, copied out of its batch.</summary>
/// <param name="StoredBytes">The average size of the records in its batch, as stored.</param>
public sealed record LogRecord(long Offset, long TimestampMs, byte[]? Key, byte[]? Value, IReadOnlyList<RecordHeader> Headers, double StoredBytes = 0)
{
    /// <summary>About its size without compression.</summary>
    internal int CountBytes() => (Key?.Length ?? 0) + (Value?.Length ?? 0) + Headers.Sum(static header => header.Key.Length + (header.Value?.Length ?? 0) + 2);
}

/// <summary>Some records of a partition.</summary>
/// <param name="Next">The offset at which to continue. It is the requested one at the end of the log, and before an open transaction.</param>
public sealed record RecordPage(IReadOnlyList<LogRecord> Records, long Next);

/// <summary>The settings with which a topic's records are removed. A limit of -1 deletes nothing.</summary>
internal sealed record TopicCleanup(long RetentionMs, long RetentionBytes, bool IsCompacted);

/// <summary>
/// Reads and writes some topics of one cluster at the leaders of their partitions. Names are the cluster's. Create one for each piece of work. Methods throw
/// <see cref="IOException"/> when a broker does not answer.
/// </summary>
internal sealed class ClusterLogs(ClusterClient calls, ClusterLayout layout)
{
    // The highest versions that this class understands. Later ones of Produce have topic ids instead of names.
    private const short ListOffsetsVersion = 7;
    private const short DescribeConfigsVersion = 4;
    private const short ProduceVersion = 9;

    private const sbyte TopicResource = 2;
    private const int ProduceTimeoutMs = 8_000;

    /// <summary>Larger batches are compressed: the record may have fitted its own topic only because it was.</summary>
    private const int MaxPlainBatchBytes = 512 * 1024;

    /// <summary>Finds the leaders of the topics.</summary>
    public static async Task<ClusterLogs> OpenAsync(ClusterClient calls, IEnumerable<string> topics, CancellationToken cancel) =>
        new(calls, await calls.LayoutAsync(topics, cancel).ConfigureAwait(false));

    /// <summary>The partitions of those of the topics that exist.</summary>
    public IReadOnlySet<TopicPartition> Partitions => layout.Partitions;

    /// <summary>The first offsets with a timestamp or a later one; -1 if there is none. A partition is missing if it has no leader that answers for it.</summary>
    public async Task<Dictionary<TopicPartition, long>> OffsetsAsync(IEnumerable<TopicPartition> partitions, long timestamp, CancellationToken cancel)
    {
        var offsets = new Dictionary<TopicPartition, long>();
        foreach (var broker in partitions.GroupBy(partition => layout.Leaders.GetValueOrDefault((partition.Topic, partition.Partition))).Where(static broker => broker.Key is not null))
        {
            var question = new ListOffsetsRequest
            {
                ReplicaId = -1,
                Topics = [.. broker.GroupBy(static partition => partition.Topic).Select(topic => new ListOffsetsRequest.ListOffsetsTopic
                {
                    Name = topic.Key,
                    Partitions = [.. topic.Select(p => new ListOffsetsRequest.ListOffsetsTopic.ListOffsetsPartition { PartitionIndex = p.Partition, Timestamp = timestamp })],
                })],
            };
            using var reply = await calls.CallAsync<ListOffsetsRequest, ListOffsetsResponse>(broker.Key!, question, ListOffsetsVersion, cancel).ConfigureAwait(false);
            foreach (var topic in reply.Message.Topics)
            {
                foreach (var partition in topic.Partitions.Where(static p => p.ErrorCode == 0))
                {
                    offsets[new(topic.Name, partition.PartitionIndex)] = partition.Offset;
                }
            }
        }

        return offsets;
    }

    /// <summary>Where logs start and end. A partition is missing if it has no leader that answers for it.</summary>
    public async Task<Dictionary<TopicPartition, LogSample>> BoundsAsync(IEnumerable<TopicPartition> partitions, CancellationToken cancel)
    {
        var starts = await OffsetsAsync(partitions, Earliest, cancel).ConfigureAwait(false);
        var ends = await OffsetsAsync(starts.Keys, Latest, cancel).ConfigureAwait(false);
        return ends.Where(end => starts.ContainsKey(end.Key)).ToDictionary(static end => end.Key, end => new LogSample(starts[end.Key], end.Value));
    }

    /// <summary>A topic is missing if the cluster does not describe it.</summary>
    public async Task<Dictionary<string, TopicCleanup>> CleanupAsync(IEnumerable<string> topics, CancellationToken cancel)
    {
        const string Policy = "cleanup.policy", Time = "retention.ms", Size = "retention.bytes";
        var found = new Dictionary<string, TopicCleanup>(StringComparer.Ordinal);
        foreach (var part in topics.Chunk(Topics.ClusterAdmin.TopicsPerRead))
        {
            var question = new DescribeConfigsRequest
            {
                Resources = [.. part.Select(static topic => new DescribeConfigsRequest.DescribeConfigsResource
                {
                    ResourceType = TopicResource, ResourceName = topic, ConfigurationKeys = [Policy, Time, Size],
                })],
            };
            var answer = await calls.AskAsync<DescribeConfigsRequest, DescribeConfigsResponse>(question, DescribeConfigsVersion, cancel).ConfigureAwait(false);
            foreach (var topic in answer.Results.Where(static result => result.ErrorCode == 0))
            {
                string Setting(string name) => topic.Configs.Find(config => config.Name == name)?.Value ?? "";
                long Limit(string name) =>
                    Setting(Policy).Contains("delete", StringComparison.Ordinal) && long.TryParse(Setting(name), CultureInfo.InvariantCulture, out var limit) ? limit : -1;
                found[topic.ResourceName] = new(Limit(Time), Limit(Size), Setting(Policy).Contains("compact", StringComparison.Ordinal));
            }
        }

        return found;
    }

    /// <summary>Reads records with one request, without transaction markers. Also throws <see cref="IOException"/> when the partition cannot be read there.</summary>
    /// <param name="maxBytes">The first record is returned even if it is longer.</param>
    /// <param name="downloadLimit">How long to wait for records from tiered storage; null: as long as a command can.</param>
    public async Task<RecordPage> ReadAsync(GroupCall.ReadRecords range, int maxBytes, CancellationToken cancel, TimeSpan? downloadLimit = null)
    {
        var (topic, partition) = range.Partition;
        var fetch = new FetchRequest
        {
            MaxBytes = maxBytes,
            IsolationLevel = range.WithUncommitted ? (sbyte)0 : (sbyte)1,
            Topics = [new() { Topic = topic, Partitions = [new() { Partition = partition, FetchOffset = range.From, PartitionMaxBytes = maxBytes }] }],
        };
        var leader = layout.Leaders.GetValueOrDefault((topic, partition)) ?? throw new IOException($"partition {partition} of {QualifiedName.Parse(topic).Name} has no leader");
        var reply = await calls.FetchAsync(leader, fetch, cancel, downloadLimit).ConfigureAwait(false);
        var fetched = reply.Responses is [{ Partitions: [var one] }] ? one : null;
        var page = fetched is { ErrorCode: 0 } ? PageOf(fetched.Records.Memory.Span, new(fetched.AbortedTransactions), range, maxBytes) : null;
        return page ?? throw new IOException($"partition {partition} of {QualifiedName.Parse(topic).Name} cannot be read from offset {range.From} on: "
            + (fetched is { ErrorCode: 0 } ? "a batch is damaged" : $"{(ErrorCode)(fetched?.ErrorCode ?? reply.ErrorCode)}"));
    }

    /// <summary>Appends records as one batch, with acks=all. Returns the offset of the first one, or the error with the broker's message.</summary>
    public async Task<(ErrorCode Error, string? Message, long Offset)> AppendAsync(TopicPartition partition, IReadOnlyList<LogRecord> records, CancellationToken cancel)
    {
        if (!layout.Leaders.TryGetValue((partition.Topic, partition.Partition), out var leader))
        {
            return (ErrorCode.LeaderNotAvailable, null, -1);
        }

        var batch = new RecordBatchBuilder(records.Sum(static record => (long)record.CountBytes()) > MaxPlainBatchBytes ? CompressionType.Gzip : CompressionType.None);
        foreach (var record in records)
        {
            batch.Append(record.TimestampMs, record.Key, record.Value, record.Headers.ToArray());
        }

        var produce = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = ProduceTimeoutMs,
            TopicData = [new() { Name = partition.Topic, PartitionData = [new() { Index = partition.Partition, Records = new(batch.Build()) }] }],
        };
        using var reply = await calls.CallAsync<ProduceRequest, ProduceResponse>(leader, produce, ProduceVersion, cancel).ConfigureAwait(false);
        var result = reply.Message.Responses[0].PartitionResponses[0];
        return ((ErrorCode)result.ErrorCode, result.ErrorMessage, result.BaseOffset);
    }

    /// <summary>Null if a batch is damaged.</summary>
    private static RecordPage? PageOf(ReadOnlySpan<byte> fetched, AbortedRecords aborted, GroupCall.ReadRecords range, int maxBytes)
    {
        var (records, next, bytes) = (new List<LogRecord>(), range.From, 0L);
        var batches = new RecordBatchReader(fetched);
        while (next < range.To && records.Count < range.MaxRecords && batches.MoveNext())
        {
            if (!aborted.Contains(batches.Current) && !batches.Header.IsControl)
            {
                using var reader = new RecordReader(batches.Current);
                while (reader.MoveNext() && reader.Offset < range.To)
                {
                    if (reader.Offset < range.From)
                    {
                        continue;
                    }

                    if (records.Count == range.MaxRecords || bytes >= maxBytes)
                    {
                        return new(records, reader.Offset);
                    }

                    var headers = new List<RecordHeader>();
                    for (var header = reader.Headers; header.MoveNext();)
                    {
                        headers.Add(new(Encoding.UTF8.GetString(header.Key), header.Value.ToArray()));
                    }

                    records.Add(new(reader.Offset, reader.Timestamp, reader.Key.ToArray(), reader.Value.ToArray(), headers, (double)batches.Current.Length / reader.RecordCount));
                    bytes += reader.SizeBytes;
                }

                if (reader.IsMalformed)
                {
                    return null;
                }
            }

            next = Math.Clamp(batches.Header.NextOffset, next, range.To);
        }

        return new(records, next);
    }
}

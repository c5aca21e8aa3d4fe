using System.Globalization;
using Federation.Cli.Records.Input;
using Federation.Cli.Records.Passes;

namespace Federation.Cli.Records;

/// <summary>What is known of a topic that lets `fed produce` refuse a record before it sends it.</summary>
/// <param name="MaxBatchBytes">The topic's max.message.bytes; null if the credential may not read it.</param>
/// <param name="IsCompressed">Whether the producer compresses. Then only the cluster can tell whether a record is too large.</param>
internal sealed record TopicRules(string Topic, int Partitions, int? MaxBatchBytes, bool IsCompressed)
{
    /// <summary>The least that a batch with one record needs besides its key, value and headers.</summary>
    private const int BatchOverhead = 68;

    /// <summary>Throws <see cref="CliException"/>.</summary>
    public static async Task<TopicRules> FetchAsync(GatewayAccess access, string topic, CancellationToken cancel)
    {
        if (access.Http is { } http)
        {
            var found = await http.GetAsync(RecordsClient.PathOf(topic), RecordsJson.Default.HttpTopic, cancel).ConfigureAwait(false);
            var hasLimit = int.TryParse(found.Configs.GetValueOrDefault("max.message.bytes"), CultureInfo.InvariantCulture, out var limit);
            return new(topic, found.Partitions.Length, hasLimit ? limit : null, IsCompressed: false);
        }

        using var queries = new TopicQueries(access, topic);
        var isCompressed = access.Settings(new()).Any(static setting => setting is { Key: "compression.type" or "compression.codec", Value: not "none" });
        return new(topic, queries.CountPartitions(cancel), await queries.MaxBatchBytesAsync().ConfigureAwait(false), isCompressed);
    }

    /// <summary>Throws <see cref="CliException"/> if the record cannot be written as it is.</summary>
    public void Check(TopicRecord record, InputPlace place)
    {
        if (record.Partition >= Partitions)
        {
            var hint = record.Timestamp is null ? "" : ". --repartition chooses partitions by the keys";
            throw place.Error(RecordCommands.NoPartition(Topic, record.Partition.Value, Partitions) + hint);
        }

        if (record.Timestamp == 0)
        {
            throw place.Error("librdkafka cannot write the timestamp 0, which it takes for the current time. Set it to 1, or remove it");
        }

        var bytes = record.Bytes;
        if (!IsCompressed && bytes + BatchOverhead > MaxBatchBytes)
        {
            throw place.Error($"the record has {bytes} bytes, which is too large for max.message.bytes={MaxBatchBytes} of {Topic}");
        }
    }
}

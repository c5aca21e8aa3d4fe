using System.Diagnostics;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Tests.World.Harness;

/// <summary>
/// Counts the records of a topic in several clusters while clients write to it. A rate is only as exact as the times of its two counts, so the counter keeps its
/// connections open and repeats a count that was slow.
/// </summary>
internal sealed class RecordCounter(string[] bootstraps, string topic, int partitions) : IDisposable
{
    private const int MaxSlowCounts = 20;
    private static readonly TimeSpan Slow = TimeSpan.FromMilliseconds(100);

    private readonly IAdminClient[] _clients = [.. bootstraps.Select(static bootstrap => new AdminClientBuilder(new AdminClientConfig { BootstrapServers = bootstrap }).Build())];

    /// <summary>Counts the records in all clusters.</summary>
    /// <param name="limit">How long requests that fail are repeated.</param>
    /// <param name="explanation">The text of the failure after that time.</param>
    public async Task<Count> CountAsync(TimeSpan limit, Func<string> explanation)
    {
        Count count = default;
        var slowCounts = 0;
        await Wait.UntilAsync(
            async () =>
            {
                try
                {
                    var began = Stopwatch.GetTimestamp();
                    var records = await Task.WhenAll(_clients.Select(CountAsync));
                    var ended = Stopwatch.GetTimestamp();
                    var took = Stopwatch.GetElapsedTime(began, ended);
                    count = new Count(records.Sum(), began + ((ended - began) / 2), took / 2);
                    return took < Slow || ++slowCounts == MaxSlowCounts;
                }
                catch (KafkaException)
                {
                    return false;
                }
            },
            limit,
            explanation);
        return count;
    }

    public void Dispose() => Array.ForEach(_clients, static client => client.Dispose());

    private async Task<long> CountAsync(IAdminClient client)
    {
        var ends = Enumerable.Range(0, partitions).Select(i => new TopicPartitionOffsetSpec { TopicPartition = new(topic, i), OffsetSpec = OffsetSpec.Latest() });
        var found = await client.ListOffsetsAsync([.. ends], new() { RequestTimeout = TimeSpan.FromSeconds(30) });
        return found.ResultInfos.Sum(static end => end.TopicPartitionOffsetError.Offset.Value);
    }

    /// <summary>The number of records at one time.</summary>
    /// <param name="At">A timestamp of <see cref="Stopwatch"/>.</param>
    /// <param name="Error">How much earlier or later the clusters may have counted.</param>
    public readonly record struct Count(long Records, long At, TimeSpan Error);
}

using System.Diagnostics;
using Loadtests.Scenarios;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Loadtests.Load;

/// <summary>
/// A consumer of empty partitions that fetches as Kafka's Java client does: with one connection for each leader, and with a fetch session (KIP-227) if the server
/// grants one. Not thread-safe.
/// </summary>
internal sealed class IdleConsumer : IAsyncDisposable
{
    // The last version of Fetch that names topics, and a version of Metadata that all servers have.
    private const short Version = 12;

    // The defaults of Kafka's consumers.
    private const int MaxWaitMs = 500;
    private const int MaxPartitionBytes = 1024 * 1024;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly List<Leader> _leaders = [];

    /// <summary>Connects to the leaders of all topics with a prefix. Throws <see cref="LoadException"/> if they do not have so many partitions.</summary>
    public static async Task<IdleConsumer> ConnectAsync(Listener listener, string prefix, int partitions)
    {
        using var late = new CancellationTokenSource(Patience);
        await using var first = await ClientSettings.ConnectAsync(listener, late.Token).ConfigureAwait(false);
        using var metadata = await first.CallAsync<MetadataRequest, MetadataResponse>(new() { Topics = null }, Version, late.Token).ConfigureAwait(false);
        var led = metadata.Message.Topics.Where(topic => topic.Name!.StartsWith(prefix, StringComparison.Ordinal))
            .SelectMany(static topic => topic.Partitions.Where(static p => p.LeaderId >= 0).Select(p => (Topic: topic.Name!, p.PartitionIndex, p.LeaderId))).ToList();
        if (led.Count != partitions)
        {
            throw new LoadException($"{led.Count} partitions of {prefix}* have leaders, not {partitions}");
        }

        var consumer = new IdleConsumer();
        foreach (var own in led.GroupBy(static partition => partition.LeaderId))
        {
            var broker = metadata.Message.Brokers.First(broker => broker.NodeId == own.Key);
            var topics = own.GroupBy(static partition => partition.Topic).Select(static topic => new FetchRequest.FetchTopic
            {
                Topic = topic.Key,
                Partitions = [.. topic.Select(static p => new FetchRequest.FetchTopic.FetchPartition { Partition = p.PartitionIndex, PartitionMaxBytes = MaxPartitionBytes })],
            });
            consumer._leaders.Add(new(await ClientSettings.ConnectAsync(new($"{broker.Host}:{broker.Port}"), late.Token).ConfigureAwait(false), [.. topics]));
        }

        return consumer;
    }

    /// <summary>Fetches for some time, and at least once. Returns how many partitions a request named on average. Throws <see cref="LoadException"/> for an error.</summary>
    public async Task<double> PollAsync(TimeSpan duration)
    {
        using var late = new CancellationTokenSource(duration + Patience);
        var since = Stopwatch.GetTimestamp();
        var named = await Task.WhenAll(_leaders.Select(async leader =>
        {
            var counts = new List<int>();
            do
            {
                counts.Add(await leader.FetchAsync(late.Token).ConfigureAwait(false));
            }
            while (Stopwatch.GetElapsedTime(since) < duration);
            return counts;
        })).ConfigureAwait(false);
        return named.SelectMany(static counts => counts).Average();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var leader in _leaders)
        {
            await leader.Client.DisposeAsync().ConfigureAwait(false);
        }
    }

    private sealed class Leader(FrameClient client, List<FetchRequest.FetchTopic> topics)
    {
        private int _session;
        private int _epoch;

        public FrameClient Client => client;

        /// <summary>Returns the number of partitions in the request.</summary>
        public async Task<int> FetchAsync(CancellationToken cancel)
        {
            var request = new FetchRequest { MaxWaitMs = MaxWaitMs, MinBytes = 1, SessionId = _session, SessionEpoch = _epoch, Topics = _session == 0 ? topics : [] };
            using var reply = await client.CallAsync<FetchRequest, FetchResponse>(request, Version, cancel).ConfigureAwait(false);
            var errors = reply.Message.Responses.SelectMany(static topic => topic.Partitions).Select(static partition => partition.ErrorCode).Prepend(reply.Message.ErrorCode);
            if (errors.FirstOrDefault(static code => code != 0) is not 0 and var error)
            {
                throw new LoadException($"a fetch of idle partitions has failed: {(ErrorCode)error}");
            }

            (_session, _epoch) = (reply.Message.SessionId, reply.Message.SessionId == 0 ? 0 : _epoch + 1);
            return request.Topics.Sum(static topic => topic.Partitions.Count);
        }
    }
}

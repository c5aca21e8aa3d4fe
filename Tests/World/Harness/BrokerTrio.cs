using System.Security.Cryptography;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Wire.Messages;
using PartitionState = Protocol.Wire.Messages.MetadataResponse.MetadataResponseTopic.MetadataResponsePartition;

namespace Tests.World.Harness;

/// <summary>A cluster of three broker processes with the ids 1 to 3, which are also its controllers. Dispose kills them and removes their folders.</summary>
internal sealed class BrokerTrio : IAsyncDisposable
{
    private readonly BrokerProcess[] _brokers;
    private readonly IAdminClient _admin;

    /// <param name="clusterId">The cluster's id. If a broker's folder already has an id, it must be that one.</param>
    /// <param name="extra">Further arguments of each broker.</param>
    public BrokerTrio(string clusterId = "trio", params string[] extra)
        : this(network: null, clusterId, extra)
    {
    }

    /// <param name="network">Where the brokers run; null: all on this machine's loopback address.</param>
    public BrokerTrio(BrokerNetwork? network, string clusterId, params string[] extra)
    {
        _brokers =
        [
            .. Enumerable.Range(1, 3).Select(id => new BrokerProcess(FolderOf(id), ["--node-id", $"{id}", "--cluster-id", clusterId, "--set", "group.initial.rebalance.delay.ms=0", .. extra])
            {
                Host = network?.AddressOf(id) ?? "127.0.0.1",
                Within = network?.Enter(id) ?? [],
            }),
        ];
        var controllers = string.Join(',', _brokers.Select((b, i) => $"{i + 1}@{b.Bootstrap}"));
        foreach (var broker in _brokers)
        {
            broker.More = ["--controllers", controllers];
        }

        _admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = Bootstrap, ReconnectBackoffMs = 10, ReconnectBackoffMaxMs = 100 })
            .SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("trio-").FullName;

    public string Bootstrap => string.Join(',', _brokers.Select(b => b.Bootstrap));

    public BrokerProcess this[int id] => _brokers[id - 1];

    public string FolderOf(int id) => Path.Combine(Folder, $"{id}");

    /// <summary>Starts the brokers at the same time, because each waits for the two others. Returns when all three can lead partitions.</summary>
    public async Task StartAsync()
    {
        await Task.WhenAll(_brokers.Select(b => Task.Run(b.StartAsync)));
        await Wait.UntilClientSeesAsync(
            () => _admin.GetMetadata(TimeSpan.FromSeconds(2)).Brokers.Count == _brokers.Length, () => $"a broker is not in service:\n{Output}");
    }

    /// <summary>Everything that the brokers have printed.</summary>
    public string Output => string.Join('\n', _brokers.Select((b, i) => $"-- broker {i + 1}\n{b.Output}"));

    /// <summary>Creates a topic with three replicas of each partition, or with two if <paramref name="minInSync"/> is 1.</summary>
    public Task CreateAsync(string topic, int partitions, int minInSync) => _admin.CreateTopicsAsync(
    [
        new TopicSpecification
        {
            Name = topic, NumPartitions = partitions, ReplicationFactor = (short)(minInSync == 1 ? 2 : 3), Configs = new() { ["min.insync.replicas"] = $"{minInSync}" },
        },
    ]);

    /// <summary>The active controller, as at least two brokers report it. Metadata responses do not show it: each broker names itself there.</summary>
    public async Task<int> ControllerAsync()
    {
        var id = 0;
        await Wait.UntilAsync(
            async () =>
            {
                var answers = await Task.WhenAll(_brokers.Select(static broker => Ask.OnceAsync<DescribeClusterRequest, DescribeClusterResponse>(broker.Host, broker.Port, new(), 0)));
                id = answers.OfType<DescribeClusterResponse>().CountBy(static answer => answer.ControllerId).FirstOrDefault(static each => each is { Key: > 0, Value: > 1 }).Key;
                return id > 0;
            },
            () => $"no controller is known:\n{Output}");
        return id;
    }

    /// <summary>A topic's partitions, as one of the brokers reports them; empty if none answers.</summary>
    public IReadOnlyList<PartitionMetadata> Partitions(string topic)
    {
        try
        {
            return _admin.GetMetadata(topic, TimeSpan.FromSeconds(2)).Topics[0].Partitions;
        }
        catch (KafkaException)
        {
            return [];
        }
    }

    /// <summary>Waits until every partition has a leader and the given number of in-sync replicas.</summary>
    public Task UntilInSyncAsync(string topic, int count) => UntilAsync(topic, count, partition => partition.IsrNodes.Count == count);

    /// <summary>Waits until every partition has a leader and the expected state, and returns the partitions.</summary>
    /// <param name="brokers">How many brokers must report this state with the same leaders. A broker that was paused or cut off has old metadata.</param>
    public async Task<List<PartitionState>> UntilAsync(string topic, int brokers, Func<PartitionState, bool> isExpected)
    {
        List<PartitionState>? agreed = null;
        await Wait.UntilAsync(
            async () =>
            {
                var answers = await Task.WhenAll(
                    _brokers.Select(broker => Ask.OnceAsync<MetadataRequest, MetadataResponse>(broker.Host, broker.Port, new() { Topics = [new() { Name = topic }] }, 9)));
                agreed = answers.OfType<MetadataResponse>().Select(static answer => answer.Topics[0].Partitions)
                    .Where(report => report.Count > 0 && report.TrueForAll(p => p.LeaderId > 0 && isExpected(p)))
                    .GroupBy(static report => string.Join(',', report.Select(static p => p.LeaderId)), StringComparer.Ordinal)
                    .FirstOrDefault(same => same.Count() >= brokers)?.First();
                return agreed is not null;
            },
            () => $"{topic} does not reach the expected state on {brokers} brokers: {string.Join("; ", Partitions(topic))}\n{Output}");
        return agreed!;
    }

    /// <summary>Checks that a topic's log files have the same content on all brokers. Before the call, producers must have stopped, and all replicas must be in sync.</summary>
    public Task CheckReplicasAsync(string topic, int partitions) => Wait.UntilAsync(
        () => Task.FromResult(Enumerable.Range(0, partitions).All(
            partition => Enumerable.Range(1, 3).Select(id => HashOf(Path.Combine(FolderOf(id), "logs", $"{topic}-{partition}"))).Distinct().Count() == 1)),
        () => $"the replicas of {topic} differ\n{Output}");

    public async ValueTask DisposeAsync()
    {
        _admin.Dispose();
        foreach (var broker in _brokers)
        {
            await broker.DisposeAsync();
        }

        Directory.Delete(Folder, recursive: true);
    }

    private static string HashOf(string log)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var segment in Directory.EnumerateFiles(log, "*.log").Order(StringComparer.Ordinal))
        {
            hash.AppendData(File.ReadAllBytes(segment));
        }

        return Convert.ToHexString(hash.GetHashAndReset());
    }
}

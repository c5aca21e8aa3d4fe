using Federation.Control.Groups;
using Federation.Control.Measurements;
using Federation.Control.Regions;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Verification;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Protocol.Contracts.Quotas;
using Protocol.Wire;

namespace Tests.Unit.Control;

/// <summary>A region that creates and mirrors every topic at once, unless the test sets a failure.</summary>
internal sealed class FakeRegion(string name) : IRegionPeer
{
    public Action<FederatedTopic> OnTry { get; init; } = _ => { };

    /// <summary>Whether the policy of its cluster refuses a topic.</summary>
    public Func<FederatedTopic, bool> Refuses { get; init; } = _ => false;

    /// <summary>The error for such a topic.</summary>
    public ErrorCode Refusal { get; init; } = ErrorCode.PolicyViolation;

    public string? Failure { get; init; }

    public string? Trouble { get; init; }

    /// <summary>Why the region's cluster cannot have mirrors; null if it can.</summary>
    public string? NoMirrors { get; init; }

    /// <summary>It accepts mirrors with a remark, as a region on Apache Kafka does.</summary>
    public bool IsKafka { get; init; }

    /// <summary>Its mirrors never open.</summary>
    public bool IsSlow { get; init; }

    /// <summary>Its mirrors, unless it has a <see cref="Failure"/>.</summary>
    public PartitionMirrorStatus[] Mirrors { get; set; } = [];

    /// <summary>The partitions of the topic that its cluster has under any name; 0 if it has none.</summary>
    public int Existing { get; init; }

    /// <summary>The ids of its cluster's topics; null if the cluster cannot tell.</summary>
    public Guid[]? Ids { get; init; }

    /// <summary>Answers requests about measurements and usage. By default, it does not answer.</summary>
    public Func<MeasureCall, MeasureAnswer> Measure { get; init; } = static _ => throw new IOException("no answer");

    public RegionId Region => new(name);

    public Task<MeasureAnswer> MeasureAsync(MeasureCall call, CancellationToken cancel) => Task.FromResult(Measure(call));

    public RegionReport Latest => new(
        Failure is null ? Mirrors : [new("demo.t", 0, "eu", name, MirrorState.Failed, -1, -1, -1, Failure)], new Dictionary<string, string?>(),
        Trouble is null ? [] : RegionReport.Unreachable(Trouble).Findings)
    {
        Gateways = Gateways,
        SilentSinceMs = SilentSinceMs,
        Clients = Connected,
    };

    /// <summary>The clients that are connected to its gateways.</summary>
    public IReadOnlyList<ConnectedClients> Connected { get; init; } = [];

    public long? SilentSinceMs { get; init; }

    public ValueTask<RegionReport> ReportAsync(CancellationToken cancel) => new(Latest);

    public Task<TopicVerdict> TryTopicAsync(FederatedTopic topic, CancellationToken cancel)
    {
        if (Refuses(topic))
        {
            return Task.FromResult(new TopicVerdict(Refusal, "the policy refuses it", 0));
        }

        if (IsKafka && topic.Home != Region)
        {
            return Task.FromResult(new TopicVerdict(ErrorCode.None, "it is on Apache Kafka", 0));
        }

        OnTry(topic);
        if (Existing > 0)
        {
            return Task.FromResult(new TopicVerdict(ErrorCode.TopicAlreadyExists, null, Existing) { TopicId = Ids?.FirstOrDefault() });
        }

        return Task.FromResult(new TopicVerdict(NoMirrors is null || topic.Home == Region ? ErrorCode.None : ErrorCode.UnsupportedVersion, NoMirrors, 0));
    }

    public Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(IReadOnlyList<Guid> topics, CancellationToken cancel) =>
        Task.FromResult<IReadOnlyList<ReplicaState>?>(Ids?.Intersect(topics).Select(static id => new ReplicaState(id, null, 1, [0])).ToList());

    /// <summary>The settings of its cluster's topics, which follow no home; null: the cluster does not answer.</summary>
    public Dictionary<string, IReadOnlyDictionary<string, string>>? Settings { get; init; } = [];

    public Task<SettingsAnswer> AlterSettingsAsync(string clusterName, IReadOnlyDictionary<string, string?> changes, bool validateOnly, CancellationToken cancel)
    {
        lock (Settings ?? throw new IOException("no answer"))
        {
            var present = Settings.GetValueOrDefault(clusterName) ?? new Dictionary<string, string>();
            return Task.FromResult(changes.ContainsKey("unknown") ? SettingsAnswer.Refused(ErrorCode.InvalidConfig, "Unknown topic config name: unknown")
                : new(ErrorCode.None, null, validateOnly ? present : Settings[clusterName] = new SettingChanges(changes).ApplyTo(present)) { Replicas = 3 });
        }
    }

    public Task<IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>> ReadSettingsAsync(IReadOnlyList<string> clusterNames, CancellationToken cancel)
    {
        lock (Settings ?? throw new IOException("no answer"))
        {
            return Task.FromResult<IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>>(Settings.Where(topic => clusterNames.Contains(topic.Key)).ToDictionary());
        }
    }

    /// <summary>The partitions of its cluster's topics; null: the cluster does not answer.</summary>
    public Dictionary<string, int>? Topics { get; init; } = [];

    public Task<IReadOnlyDictionary<string, int>> ListTopicsAsync(CancellationToken cancel) =>
        Task.FromResult<IReadOnlyDictionary<string, int>>(Topics ?? throw new IOException("no answer"));

    public Task<byte[]> ShareQuotasAsync(byte[] request, CancellationToken cancel) => Task.FromException<byte[]>(new IOException("no allocator"));

    /// <summary>What its tenants use of their limits; null: its quota service does not answer.</summary>
    public BucketUsage[]? Usage { get; init; }

    public Task<IReadOnlyList<BucketUsage>> ReadUsageAsync(string tenant, CancellationToken cancel) => Usage is { } usage
        ? Task.FromResult<IReadOnlyList<BucketUsage>>([.. usage.Where(bucket => bucket.Entity.Tenant == tenant)])
        : Task.FromException<IReadOnlyList<BucketUsage>>(new IOException("no quota service"));

    /// <summary>The consumer groups of its cluster.</summary>
    public GroupResource[] Groups { get; set; } = [];

    /// <summary>How many requests for its groups fail first.</summary>
    public int GroupFailures { get; set; }

    public Task<GroupList> ReadGroupsAsync(string? tenant, string? name, CancellationToken cancel) => GroupFailures-- > 0 ? Task.FromException<GroupList>(new IOException("they are loading"))
        : Task.FromResult(new GroupList([.. Groups.Where(group => (tenant ?? group.Tenant) == group.Tenant && (name ?? group.Name) == group.Name)], []));

    /// <summary>Answers the steps of commands about groups. By default, its cluster has no topics and accepts every change.</summary>
    public Func<GroupCall, GroupAnswer> OnGroupCall { get; init; } = static _ => new();

    public Task<GroupAnswer> CallGroupsAsync(GroupCall call, CancellationToken cancel) => Task.FromResult(OnGroupCall(call));

    /// <summary>The clients that other processes have reported, by process.</summary>
    public Dictionary<string, IReadOnlyList<ConnectedClients>> Clients { get; } = [];

    /// <summary>What its gateways know about homes in other regions.</summary>
    public GatewayReport? Gateways { get; set; }

    public Task NoteGatewaysAsync(string node, IReadOnlyList<ConnectedClients> clients, IReadOnlyList<AcknowledgedEnd> acknowledged, CancellationToken cancel)
    {
        Clients[node] = clients;
        Gateways = new(acknowledged, []);
        return Task.CompletedTask;
    }

    /// <summary>The batches of a fork that the region keeps.</summary>
    public byte[] Fork { get; set; } = [];

    public Func<DigestRequest, LogDigest> Digest { get; init; } = static _ => throw new IOException("it computes no digests");

    public Task<LogDigest> DigestAsync(DigestRequest request, CancellationToken cancel) => Task.FromResult(Digest(request));

    /// <summary>Why it does not return records; null if it does.</summary>
    public string? NoFork { get; init; }

    public Task<(byte[] Records, long From)> ReadForkAsync(string fork, int partition, long offset, CancellationToken cancel) =>
        NoFork is null ? Task.FromResult((Fork, offset)) : Task.FromException<(byte[] Records, long From)>(new IOException(NoFork));

    /// <summary>Its processes that do not confirm changes of the ledger; null: the region does not answer.</summary>
    public string[]? Lagging { get; init; } = [];

    /// <summary>The versions of the ledger that other processes have reported.</summary>
    public Dictionary<string, long> Versions { get; } = [];

    public Task<IReadOnlyList<string>> AwaitLedgerAsync(long version, CancellationToken cancel) =>
        Lagging is null ? Task.FromException<IReadOnlyList<string>>(new IOException("no answer")) : Task.FromResult<IReadOnlyList<string>>(Lagging);

    public Task NoteLedgerAsync(string node, long version, CancellationToken cancel)
    {
        Versions[node] = version;
        return Task.CompletedTask;
    }

    public Task WaitUntilMirroredAsync(FederatedTopic topic, CancellationToken cancel) =>
        IsSlow ? Task.Delay(Timeout.Infinite, cancel) : Failure is null ? Task.CompletedTask : Task.FromException(new MirrorFailedException(Failure));
}

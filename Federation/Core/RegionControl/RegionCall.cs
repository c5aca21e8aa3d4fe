using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;
using Protocol.Wire;

namespace Federation.Core.RegionControl;

/// <summary>
/// What a procedure of the <see cref="RegionMachine"/> waits for. Most calls are effects: the host carries them out, and passes the result back. A closed hierarchy.
/// </summary>
public abstract record RegionCall
{
    private RegionCall()
    {
    }

    /// <summary>If the call fails, the procedure continues and reads <see cref="Failure"/>. Otherwise it fails with the call.</summary>
    public bool MayFail { get; init; }

    /// <summary>The call fails after this time; null: after the time limits of the connections that it uses.</summary>
    public TimeSpan? Limit { get; init; }

    /// <summary>
    /// The cluster to which the call goes, in a machine that works with several ones; null for that of the calling procedure. The procedures of an <see cref="All"/> inherit it.
    /// </summary>
    public string? Cluster { get; internal set; }

    /// <summary>Why the call has failed; null if it has not.</summary>
    public RegionFailure? Failure { get; internal set; }

    private protected object? Value { get; private set; }

    internal void Complete(object? result) => Value = result;

    /// <summary>A call with a result.</summary>
    public abstract record Of<T> : RegionCall
    {
        /// <summary>Valid once the procedure continues without a failure.</summary>
        public T Result => (T)Value!;
    }

    /// <summary>Executes a command on the control ledger. Afterwards, the machine's image has the change.</summary>
    public sealed record Execute(FederationCommand Command) : Of<FederationReply>;

    /// <summary>Renews the region's lease in the ledger, and passes it on to the region's brokers.</summary>
    /// <param name="LedgerLimit">How long the ledger may take.</param>
    public sealed record RenewLease(TimeSpan LedgerLimit) : RegionCall;

    /// <summary>How many partitions a topic has on the region's cluster; 0 if it lacks the topic.</summary>
    public sealed record CountPartitions(Guid TopicId) : Of<int>;

    /// <summary>Makes the region's cluster the home or a mirror of a topic, and removes records from the start of each cut on.</summary>
    public sealed record AlterHome(Guid TopicId, HomeTask Task, IReadOnlyList<OffsetRange> Cuts) : Of<AlterAnswer>;

    /// <summary>The brokers of this process leave out leader epochs in those partitions of the topics that accept writes.</summary>
    public sealed record SkipLeaderEpochs(IReadOnlyList<Guid> Topics) : RegionCall;

    /// <summary>Finds the offsets from which the region's replica, with these end offsets, differs from the home's log.</summary>
    public sealed record Compare(FederatedTopic Topic, ReplicaCut Cut, IReadOnlyList<long> Ends) : Of<ReplicaCut>;

    /// <summary>Copies records of the region's replica to the fork's topic. The result is the cluster's refusal, or null.</summary>
    public sealed record KeepFork(FederatedTopic Topic, TopicFork Fork) : Of<string?>;

    /// <summary>Appends a fork's records of one partition to the topic, whose home is this region.</summary>
    public sealed record ReconcileFork(FederatedTopic Topic, TopicFork Fork, OffsetRange Range) : Of<ReconciledRange>;

    /// <summary>Deletes a fork's topic from the region's cluster. The result is the cluster's refusal, or null.</summary>
    public sealed record DiscardFork(FederatedTopic Topic, TopicFork Fork) : Of<string?>;

    /// <summary>Deletes a topic from the region's cluster. The result is the cluster's refusal, or null.</summary>
    public sealed record DeleteTopic(Guid TopicId) : Of<string?>;

    /// <summary>Deletes all topics and groups with a tenant's prefix from the region's cluster.</summary>
    /// <param name="IsRepeated">The result also counts what the earlier attempts have deleted.</param>
    public sealed record SweepTenant(TenantId Tenant, bool IsRepeated) : Of<RemovedRemains>;

    /// <summary>Waits until the region's processes that write to its cluster have a version of the ledger. The result names those that have not confirmed it in time.</summary>
    public sealed record AwaitLedger(long Version) : Of<IReadOnlyList<string>>;

    /// <summary>Waits until a region's gateways have a version of the ledger, and their earlier writes to fenced topics have ended. The result names those that have not.</summary>
    public sealed record AwaitGateways(RegionId Region, long Version) : Of<IReadOnlyList<string>>;

    /// <summary>Asks which brokers the region's cluster has.</summary>
    public sealed record ReadKind : Of<ClusterKind>;

    /// <summary>Gives the region's cluster a topic, or more partitions of it, that accepts only <see cref="AppendRecords"/>. The result is the cluster's refusal, or null.</summary>
    public sealed record OpenReplica(FederatedTopic Topic, int Partitions) : Of<string?>;

    /// <summary>
    /// If the region's bucket has records of the topic: opens the replica, and lets its empty logs continue after them. The result is the replica's end offsets then; empty if the
    /// region has no store, or the bucket lacks the topic. Fails if the store does, or belongs to another cluster.
    /// </summary>
    public sealed record RestoreLogs(FederatedTopic Topic) : Of<IReadOnlyList<long>>;

    /// <summary>Appends another replica's batches at their own offsets. Batches that the region already has are compared.</summary>
    /// <param name="LogStart">The other replica has no records before this offset.</param>
    /// <param name="CompleteFrom">From this offset on, the batches are all that the other replica has.</param>
    public sealed record AppendRecords(FederatedTopic Topic, int Partition, ReadOnlyMemory<byte> Records, long LogStart, long CompleteFrom)
        : Of<AppendAnswer>
    {
        /// <summary>The batches have no records of open or aborted transactions.</summary>
        internal bool IsCommitted { get; init; }
    }

    /// <summary>Reads whole batches from a region's replica. If the records at the offset were deleted, the result has none, and the log start offset.</summary>
    public sealed record ReadRecords(RegionId Region, FederatedTopic Topic, int Partition, long Offset) : Of<(byte[] Records, long From)>;

    /// <summary>Asks a cluster which of some topics it has, and in which state. The result is null if it cannot tell: the ledger does not know yet that it is Apache Kafka.</summary>
    /// <param name="Region">Null for the machine's own region.</param>
    public sealed record ReadReplicas(RegionId? Region, IReadOnlyList<Guid> Topics) : Of<IReadOnlyList<ReplicaState>?>;

    /// <summary>Asks regions what their links and gateways know. Regions that do not answer report nothing.</summary>
    public sealed record ReadReports(IReadOnlyList<RegionId> Regions) : Of<MirrorReports>;

    /// <summary>Asks a topic's home why its cluster cannot become a mirror. The result is null if it can.</summary>
    public sealed record WhyNoMirror(FederatedTopic Topic, RegionId To) : Of<string?>;

    /// <summary>Asks a region whether its cluster has a topic. The result is null if it does not answer.</summary>
    public sealed record HasTopic(FederatedTopic Topic, RegionId Region) : Of<bool?>;

    /// <summary>Writes to the log.</summary>
    public sealed record Log(string Text, bool IsWarning = false) : RegionCall;

    /// <summary>Waits for some time.</summary>
    /// <param name="Time">Null for no end.</param>
    /// <param name="Seen">Also ends the pause as soon as the ledger's topics differ from those of this image; null to ignore the ledger.</param>
    internal sealed record Pause(TimeSpan? Time, FederationImage? Seen = null) : RegionCall
    {
        /// <summary>Also ends the pause as soon as this is true of the ledger; null for no such condition.</summary>
        public Func<FederationImage, bool>? Until { get; init; }
    }

    /// <summary>Runs procedures side by side, and waits until all have ended. Fails with the first of them that has failed.</summary>
    internal sealed record All(IEnumerable<IEnumerable<RegionCall>> Procedures, int AtOnce = int.MaxValue) : RegionCall
    {
        /// <summary>Runs one procedure.</summary>
        public static All One(IEnumerable<RegionCall> procedure) => new([procedure]);

        /// <summary>Makes calls side by side.</summary>
        public static All Calls(IEnumerable<RegionCall> calls) => new(calls.Select(static call => new[] { call }));
    }

    /// <summary>Ends the procedure with a failure.</summary>
    internal sealed record Fail(string Message) : RegionCall;
}

/// <summary>Why a call has failed.</summary>
public sealed record RegionFailure(string Message);

/// <summary>The cluster's answer to <see cref="RegionCall.AlterHome"/>.</summary>
/// <param name="Ends">Committed end offset of every partition, by number; empty with an error.</param>
/// <param name="Skipped">If the cluster is the home: the partitions in which producers have left out records since the last failover.</param>
public sealed record AlterAnswer(ErrorCode Error, string? Message, IReadOnlyList<long> Ends, IReadOnlyList<SkippedRecords> Skipped);

/// <summary>The cluster's answer to <see cref="RegionCall.AppendRecords"/>. CORRUPT_MESSAGE: it has other records at these offsets.</summary>
public sealed record AppendAnswer(ErrorCode Error, string? Message, long LogEnd);

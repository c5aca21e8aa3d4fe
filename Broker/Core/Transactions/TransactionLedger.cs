using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;
using Decision = Kernel.Machines.Decision<Broker.Core.Transactions.TransactionRecord, Broker.Core.Transactions.TransactionReply>;

namespace Broker.Core.Transactions;

/// <summary>
/// The transactional ids of one partition of __transaction_state, and the rules by which they change (KIP-98, KIP-360, KIP-890). Owned by a
/// <see cref="TransactionMachine"/>, which decides when replies and markers are sent.
/// </summary>
public sealed class TransactionLedger(TransactionSettings settings) : ILedger<TransactionCommand, TransactionRecord, TransactionReply>
{
    private const short BumpingVersion = 2;

    private static readonly TransactionReply Done = new TransactionReply.Plain(ErrorCode.None);
    private static readonly TransactionReply Later = new TransactionReply.Plain(ErrorCode.ConcurrentTransactions);

    private readonly Dictionary<string, TransactionMetadata> _transactions = new(StringComparer.Ordinal);
    private readonly Dictionary<string, TenantIds> _idsByTenant = new(StringComparer.Ordinal);

    /// <summary>All ids with their state.</summary>
    public IReadOnlyDictionary<string, TransactionMetadata> Transactions => _transactions;

    internal TransactionBug Bug { get; set; }

    /// <summary>The tenant that gateways have put before an id; empty for an id without a prefix.</summary>
    public static string TenantOf(string transactionalId) => QualifiedName.Parse(transactionalId).Tenant;

    public Decision<TransactionRecord, TransactionReply> Decide(TransactionCommand command, Now now)
    {
        if (command.TransactionalId.Length is 0 or > Limits.MaxTransactionalIdChars)
        {
            return Refuse(ErrorCode.InvalidRequest);
        }

        var present = _transactions.GetValueOrDefault(command.TransactionalId);
        if (command is TransactionCommand.EndTransaction end && CheckRepeatedCommit(end, present) is var error and not ErrorCode.None)
        {
            return Refuse(error);
        }

        return command.HomeSince is { } homeSince ? DecideInBundle(command, present, homeSince, now)
            : command is TransactionCommand.EndTransaction { IsCommit: true, Cluster: { } cluster } && present is not null ? DecideCommit(command, present, cluster, now)
            : Decide(command, present, now);
    }

    public void Apply(TransactionRecord record)
    {
        var before = _transactions.GetValueOrDefault(record.TransactionalId);
        if (record.Metadata is { } metadata)
        {
            _transactions[record.TransactionalId] = metadata;
        }
        else
        {
            _transactions.Remove(record.TransactionalId);
        }

        var tenant = TenantOf(record.TransactionalId);
        var ids = CollectionsMarshal.GetValueRefOrAddDefault(_idsByTenant, tenant, out _) ??= new();
        ids.Change(record.TransactionalId, before, record.Metadata);
        if (ids.Count == 0)
        {
            _idsByTenant.Remove(tenant);
        }
    }

    /// <summary>The tombstones of the ids that have not been used for transactional.id.expiration.ms.</summary>
    public List<TransactionRecord> FindExpired(long expiryMs) =>
    [
        .. _transactions
            .Where(entry => (!entry.Value.IsOpen || Bug == TransactionBug.OpenTransactionExpires) && entry.Value.UpdatedMs <= expiryMs - settings.IdExpirationMs)
            .Select(static entry => new TransactionRecord(entry.Key, null)),
    ];

    /// <summary>
    /// Before EndTxn version 5, all commits of a producer look the same. A coordinator from an old disk would take that of a later
    /// transaction, which a restore or a failover aborts, for a repeat. So it confirms a loaded commit only if its topics have stayed.
    /// </summary>
    private static ErrorCode CheckRepeatedCommit(TransactionCommand.EndTransaction end, TransactionMetadata? present)
    {
        if (end is not { IsCommit: true, BumpsEpoch: false, Cluster: { } cluster }
            || present is not { IsLoaded: true, State: TransactionState.CompleteCommit } || !present.IsCurrent(end.Producer))
        {
            return ErrorCode.None;
        }

        var topics = present.LastFailovers.Keys.Select(name => cluster.Find(name)).OfType<TopicImage>().ToList();
        return topics.Exists(topic => HasMoved(topic, present)) ? ErrorCode.ProducerFenced
            : topics.Exists(topic => end.IsHomeUncertain?.Invoke(topic) == true) ? ErrorCode.ConcurrentTransactions
            : ErrorCode.None;
    }

    /// <summary>The home may also have failed over and moved back since the transaction wrote to the topic.</summary>
    private static bool HasMoved(TopicImage topic, TransactionMetadata transaction) =>
        topic.HasAnotherHome || (transaction.LastFailovers.TryGetValue(topic.Name, out var before) && before != topic.LastFailover);

    /// <summary>Another home may have committed or aborted any transaction of a bundle. So only the end of the markers shows that a commit has succeeded.</summary>
    private Decision DecideInBundle(TransactionCommand command, TransactionMetadata? present, long homeSince, Now now)
    {
        // A client that got INVALID_PRODUCER_ID_MAPPING could take its commit for aborted, and continue.
        var isOfProducer = command is TransactionCommand.Init init ? init.Producer != ProducerSession.None : command is not TransactionCommand.Describe;
        var decision = Decide(command, present, now);
        if (isOfProducer && ((present?.HomeSince ?? 0) != homeSince || (homeSince > 0 && decision.Reply.Error == ErrorCode.InvalidProducerIdMapping)))
        {
            return Refuse(ErrorCode.ProducerFenced);
        }

        return command is TransactionCommand.EndTransaction ? AfterMarkers(decision, present) : decision;
    }

    /// <summary>Outside bundles, a failover aborts a transaction in the partitions whose markers the new home lacks.</summary>
    private Decision DecideCommit(TransactionCommand commit, TransactionMetadata present, ClusterImage cluster, Now now)
    {
        var decision = Decide(commit, present, now);
        var isHomeUncertain = ((TransactionCommand.EndTransaction)commit).IsHomeUncertain;
        var (hasMoved, mayHaveMoved, isSynchronous) = (false, false, false);
        foreach (var partition in present.Partitions)
        {
            if (cluster.Find(partition.Topic) is { } topic)
            {
                hasMoved |= HasMoved(topic, present);
                mayHaveMoved |= isHomeUncertain?.Invoke(topic) == true;
                isSynchronous |= Rpo.Of(topic.Configs)?.Max == TimeSpan.Zero;
            }
        }

        var isDecidedNow = present.State == TransactionState.Ongoing && decision.Records.Count > 0;
        if (isDecidedNow && hasMoved)
        {
            return Store(commit, Fence(present, isReplaced: true, now.WallMs), new TransactionReply.Plain(ErrorCode.ProducerFenced));
        }

        if (isDecidedNow && mayHaveMoved)
        {
            return new([], Later);
        }

        return hasMoved || isSynchronous ? AfterMarkers(decision, present) : decision;
    }

    /// <summary>Holds back the success of a commit. The request is decided again when the markers are written.</summary>
    private static Decision AfterMarkers(Decision decision, TransactionMetadata? present) =>
        decision.Reply is TransactionReply.Granted && (decision.Records is [var stored] ? stored.Metadata : present)?.State == TransactionState.PrepareCommit
            ? new(decision.Records, Later) : decision;

    private Decision Decide(TransactionCommand command, TransactionMetadata? present, Now now) => (command, present) switch
    {
        (TransactionCommand.Init init, _) => Init(init, present, now.WallMs),
        (TransactionCommand.Describe, null) => Refuse(ErrorCode.TransactionalIdNotFound),
        (_, null) => Refuse(ErrorCode.InvalidProducerIdMapping),
        (TransactionCommand.Describe, _) => new([], new TransactionReply.Found([new(command.TransactionalId, present)])),
        (TransactionCommand.Add add, _) => Add(add, present, now.WallMs),
        (TransactionCommand.Verify verify, _) => Verify(verify, present),
        (TransactionCommand.EndTransaction end, _) => End(end, present, now.WallMs),
        (TransactionCommand.TimeOut, { State: TransactionState.Ongoing }) => Store(command, Fence(present, isReplaced: false, now.WallMs), Done),
        (TransactionCommand.Complete, { IsPrepared: true }) => Store(command, Complete(present, now.WallMs), Done),
        (TransactionCommand.Abandon, { State: TransactionState.PrepareCommit }) => Store(command, Abandon(present, now.WallMs), Done),
        _ => Refuse(ErrorCode.InvalidTxnState),
    };

    private Decision Init(TransactionCommand.Init init, TransactionMetadata? present, long nowMs)
    {
        var fresh = new TransactionMetadata(ProducerSession.None, init.TimeoutMs, TransactionState.Empty, nowMs) { HomeSince = init.HomeSince ?? 0 };
        if (present is null)
        {
            return InitNewId(init, fresh);
        }

        var isNewInstance = init.Producer == ProducerSession.None;
        if (!isNewInstance && !present.IsCurrent(init.Producer) && !present.IsPrevious(init.Producer))
        {
            return Refuse(ErrorCode.ProducerFenced);
        }

        if (present.IsPrepared)
        {
            return new([], Later);
        }

        if (present.State == TransactionState.Ongoing && Bug != TransactionBug.InitIgnoresOngoing)
        {
            return Store(init, Fence(present, isNewInstance, nowMs), Later);
        }

        if (present.IsPrevious(init.Producer))
        {
            return GrantAgain(init, present, nowMs);
        }

        var next = fresh with { Producer = present.Producer.Bumped, PreviousProducerId = init.Producer.Id };

        // If a bundle's home has come back with an old disk, the partitions know later epochs of the producer than this ledger.
        return present.Producer.Epoch >= ProducerSession.MaxEpoch || present.HomeSince != next.HomeSince ? GrantNewId(init, next)
            : Store(init, next, new TransactionReply.Granted(next.Producer));
    }

    /// <summary>At the tenant's limit, its oldest finished id expires early: Flink takes a new id for each checkpoint.</summary>
    private Decision InitNewId(TransactionCommand.Init init, TransactionMetadata fresh)
    {
        var granted = GrantNewId(init, fresh);
        if (_idsByTenant.GetValueOrDefault(TenantOf(init.TransactionalId)) is not { } ids || ids.Count < settings.MaxIdsPerTenant)
        {
            return granted;
        }

        if (ids.OldestFinished is not { } oldest)
        {
            return Refuse(ErrorCode.PolicyViolation);
        }

        return granted.Records.Count == 0 ? granted : new([new(oldest, null), .. granted.Records], granted.Reply);
    }

    private Decision Add(TransactionCommand.Add add, TransactionMetadata present, long nowMs)
    {
        if (Check(add.Producer, present) is var error and not ErrorCode.None)
        {
            return Refuse(error);
        }

        if (present.IsPrepared && Bug != TransactionBug.AddWhilePrepared)
        {
            return new([], Later);
        }

        var isOngoing = present.State == TransactionState.Ongoing;
        var partitions = (Bug == TransactionBug.EarlierPartitionsForgotten ? TransactionMetadata.NoPartitions : present.Partitions).Union(add.Partitions);

        // In version 1, a deposed coordinator could mistake the request for a repeat in an earlier transaction. It cannot commit a record, so one is written.
        if (isOngoing && (add.IsImplicit || Bug == TransactionBug.DeposedCoordinatorAnswers) && add.Partitions.All(present.Partitions.Contains))
        {
            return new([], Done);
        }

        if (partitions.Count > Limits.MaxPartitionsPerTransaction
            || (partitions.Count > Limits.MaxTopicsPerTransaction && partitions.DistinctBy(static p => p.Topic).Count() > Limits.MaxTopicsPerTransaction))
        {
            return Refuse(ErrorCode.PolicyViolation);
        }

        var next = new TransactionMetadata(present.Producer, present.TimeoutMs, TransactionState.Ongoing, nowMs)
        {
            Partitions = partitions,
            LastFailovers = WithLastFailovers(isOngoing ? present.LastFailovers : present.LastFailovers.Clear(), add),
            HomeSince = present.HomeSince,
            StartedMs = isOngoing ? present.StartedMs : nowMs,
        };
        return Store(add, next, Done);
    }

    private static ImmutableDictionary<string, long> WithLastFailovers(ImmutableDictionary<string, long> known, TransactionCommand.Add add)
    {
        foreach (var (name, _) in add.Partitions)
        {
            if (!known.ContainsKey(name) && add.Cluster?.Find(name) is { IsInternal: false } topic)
            {
                known = known.Add(name, topic.LastFailover);
            }
        }

        return known;
    }

    private Decision Verify(TransactionCommand.Verify verify, TransactionMetadata present)
    {
        if (Check(verify.Producer, present) is var error and not ErrorCode.None)
        {
            return Refuse(error);
        }

        var missing = verify.Partitions.Where(partition => present.State != TransactionState.Ongoing || !present.Partitions.Contains(partition)).ToHashSet();
        return new([], missing.Count == 0 ? Done : new TransactionReply.Unverified(missing));
    }

    private Decision End(TransactionCommand.EndTransaction end, TransactionMetadata present, long nowMs)
    {
        var isSameResult = present.HasEndedWith(end.IsCommit) || (Bug == TransactionBug.RepeatedEndIgnoresResult && present.HasEndedWith(!end.IsCommit));
        if (end.BumpsEpoch && present.IsPrevious(end.Producer) && present.State != TransactionState.Empty)
        {
            // The producer repeats its request, or its transaction has timed out.
            return isSameResult ? GrantAgain(end, present, nowMs) : Refuse(ErrorCode.InvalidTxnState);
        }

        if (Check(end.Producer, present) is var error and not ErrorCode.None)
        {
            return Refuse(error);
        }

        var isOngoing = present.State == TransactionState.Ongoing;
        if (!end.BumpsEpoch || Bug == TransactionBug.EndWithoutBump)
        {
            // A repeat writes a record too, for the same reason as when partitions are added.
            var granted = new TransactionReply.Granted(present.Producer);
            return isOngoing ? Store(end, Prepare(present, end.IsCommit, nowMs), granted)
                : !isSameResult ? Refuse(ErrorCode.InvalidTxnState)
                : present.IsPrepared ? new([], Later)
                : Bug == TransactionBug.DeposedCoordinatorAnswers ? new([], granted)
                : Store(end, present, granted);
        }

        if (present.IsPrepared)
        {
            return new([], Later);
        }

        // A producer may abort without knowing whether a partition was added. The new epoch fences its requests that are still under way.
        if (!isOngoing && end.IsCommit)
        {
            return Refuse(ErrorCode.InvalidTxnState);
        }

        var next = Bump(Prepare(present, end.IsCommit, nowMs), present.Producer.Id);

        // The markers need the old id. So a producer without a further epoch gets its new id when they are written.
        return Store(end, next, next.Producer.Epoch > ProducerSession.MaxEpoch ? Later : new TransactionReply.Granted(next.Producer));
    }

    private ErrorCode Check(ProducerSession producer, TransactionMetadata present) =>
        producer.Id != present.Producer.Id ? (present.IsPrevious(producer) ? ErrorCode.ProducerFenced : ErrorCode.InvalidProducerIdMapping)
        : present.IsCurrent(producer) || Bug == TransactionBug.OldEpochAccepted ? ErrorCode.None
        : ErrorCode.ProducerFenced;

    /// <summary>Aborts the ongoing transaction with markers of the next epoch, so that partitions refuse what its producer still sends.</summary>
    /// <param name="isReplaced">Another instance takes over. Otherwise the producer may ask for the new epoch.</param>
    private TransactionMetadata Fence(TransactionMetadata present, bool isReplaced, long nowMs)
    {
        var aborted = Prepare(present, isCommit: false, nowMs);
        return Bug == TransactionBug.AbortWithoutFencing ? aborted : Bump(aborted, isReplaced ? -1 : present.Producer.Id);
    }

    /// <summary>The topics have the result of the other home. So the abort markers only remove the pending offsets, which that home has replaced.</summary>
    private static TransactionMetadata Abandon(TransactionMetadata prepared, long nowMs) =>
        Prepare(prepared, isCommit: false, nowMs) with { PreviousProducerId = -1 };

    private static TransactionMetadata Bump(TransactionMetadata ended, long previousProducerId)
        => ended with { Producer = ended.Producer.Bumped, PreviousProducerId = previousProducerId, TransactionVersion = BumpingVersion };

    private static TransactionMetadata Prepare(TransactionMetadata present, bool isCommit, long nowMs)
    {
        var state = isCommit ? TransactionState.PrepareCommit : TransactionState.PrepareAbort;
        var prepared = present with { State = state, UpdatedMs = nowMs, IsLoaded = false };
        return prepared.Partitions.IsEmpty ? Complete(prepared, nowMs) : prepared;
    }

    private static TransactionMetadata Complete(TransactionMetadata prepared, long nowMs) => prepared with
    {
        State = prepared.State == TransactionState.PrepareCommit ? TransactionState.CompleteCommit : TransactionState.CompleteAbort,
        Partitions = TransactionMetadata.NoPartitions,
        LastFailovers = prepared is { State: TransactionState.PrepareCommit, TransactionVersion: not BumpingVersion }
            ? prepared.LastFailovers : prepared.LastFailovers.Clear(),
        UpdatedMs = nowMs,
    };

    /// <summary>Tells a producer the epoch that it has missed. If only markers may have that epoch, the producer gets a new id once they are written.</summary>
    private static Decision GrantAgain(TransactionCommand command, TransactionMetadata present, long nowMs) =>
        present.Producer.Epoch <= ProducerSession.MaxEpoch ? new([], new TransactionReply.Granted(present.Producer))
        : present.IsPrepared ? new([], Later)
        : GrantNewId(command, present with { UpdatedMs = nowMs });

    private static Decision GrantNewId(TransactionCommand command, TransactionMetadata next)
    {
        var producer = new ProducerSession(command.NewProducerId, 0);
        return producer.Id < 0 ? new([], new TransactionReply.NeedsProducerId()) : Store(command, next with { Producer = producer }, new TransactionReply.Granted(producer));
    }

    private static Decision Store(TransactionCommand command, TransactionMetadata next, TransactionReply reply) => new([new(command.TransactionalId, next)], reply);

    private static Decision Refuse(ErrorCode error) => new([], new TransactionReply.Plain(error));
}

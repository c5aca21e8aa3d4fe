namespace Broker.Core.Metadata;

/// <summary>Which leaders an election may choose.</summary>
public enum ElectionKind
{
    /// <summary>Keep a leader that can stay; otherwise elect the first replica in the ISR, or the first eligible one if the ISR is empty.</summary>
    Any,

    /// <summary>Elect the preferred leader if it is in the ISR; otherwise as <see cref="Any"/>.</summary>
    Preferred,

    /// <summary>As <see cref="Any"/>; when no replica has every committed record, elect any that is alive. Records may be lost.</summary>
    Unclean,
}

/// <summary>An election's input besides the partition.</summary>
/// <param name="IsActive">Whether a broker may lead: registered, not fenced, not shutting down.</param>
/// <param name="MinInSync">The topic's min.insync.replicas.</param>
/// <param name="AllowsUnclean">The topic's unclean.leader.election.enable.</param>
internal readonly record struct ElectionRules(Func<int, bool> IsActive, int MinInSync, bool AllowsUnclean);

/// <summary>
/// Decides a partition's next state after its ISR, its replicas or its brokers changed: completes a reassignment, keeps the eligible leader replicas (KIP-966),
/// elects the leader and raises the epochs. Every partition change goes through this class, which guarantees: the leader is in the ISR and was active when it
/// was elected; with min.insync.replicas in the ISR, no other replica is eligible; without an unclean election, every leader has all committed records; epochs
/// never decrease.
/// </summary>
internal static class LeaderElection
{
    /// <summary>The partition's next state; <paramref name="before"/> itself if nothing changes.</summary>
    /// <param name="wanted">The state before, with the requested ISR, replicas or reassignment.</param>
    /// <param name="lost">A replica that may have lost committed records, for example in a crash before they were on disk; null: none.</param>
    /// <param name="lostAll">That replica has no records at all, because its broker has an empty disk.</param>
    public static PartitionImage Settle(
        PartitionImage before, PartitionImage wanted, ElectionRules rules, ElectionKind kind = ElectionKind.Any, int? lost = null, bool lostAll = false)
    {
        var next = WithEligible(before, CompleteReassignment(wanted), rules, lost, lostAll);
        next = WithConfirmation(Elect(next, rules, kind), next.InSync);
        next = DropEligible(next, rules);
        if (next == before)
        {
            return before;
        }

        // Brokers must stop following or fetching from a removed replica. A new leader epoch makes them.
        var isNewEpoch = next.Leader != before.Leader || before.Replicas.Any(id => !next.Replicas.Contains(id));
        return next with
        {
            LeaderChanges = before.LeaderChanges + (isNewEpoch ? 1 : 0),
            PartitionEpoch = before.PartitionEpoch + 1,
        };
    }

    /// <summary>
    /// The state in which a leader may remove committed records. No other replica can be elected before it has the leader's log, and all of them begin to follow
    /// the leader again, in a new leader epoch.
    /// </summary>
    public static PartitionImage LedAlone(PartitionImage partition) => LedUncleanlyBy(partition, partition.Leader) with
    {
        LeaderChanges = partition.LeaderChanges + 1,
        PartitionEpoch = partition.PartitionEpoch + 1,
    };

    /// <summary>The state in which all replicas have stopped at once. If no complete one returns, the longest log leads.</summary>
    public static PartitionImage Stopped(PartitionImage partition, int lastResort) => partition with
    {
        Leader = PartitionImage.NoLeader,
        InSync = [],
        Eligible = NodeList.Of(partition.Replicas.Where(id => partition.InSync.Contains(id) || partition.Eligible.Contains(id))),
        LastKnownEligible = partition.Replicas.Contains(lastResort) ? [lastResort] : partition.Leader == PartitionImage.NoLeader ? partition.LastKnownEligible : [partition.Leader],
        LeaderChanges = partition.LeaderChanges + 1,
        PartitionEpoch = partition.PartitionEpoch + 1,
    };

    /// <summary>The state in which this replica leads a partition that has no complete one.</summary>
    public static PartitionImage Appoint(PartitionImage partition, int leader) =>
        Settle(partition, partition, new(id => id == leader, MinInSync: 1, AllowsUnclean: true));

    /// <summary>Once every added replica is in sync, the removed replicas are dropped (KIP-455).</summary>
    private static PartitionImage CompleteReassignment(PartitionImage partition)
    {
        if (!partition.IsReassigning)
        {
            return partition;
        }

        var inSync = partition.InSync.Except(partition.Removing);
        return inSync.IsEmpty || partition.Adding.Any(id => !inSync.Contains(id))
            ? partition
            : partition with
            {
                Replicas = partition.Replicas.Except(partition.Removing),
                InSync = inSync,
                Adding = [],
                Removing = [],
            };
    }

    /// <summary>
    /// Below min.insync.replicas the high watermark does not move, so replicas that leave the ISR still have all committed records and stay eligible. If no
    /// replica is left, the last leader is noted, unless it has lost its disk.
    /// </summary>
    private static PartitionImage WithEligible(PartitionImage before, PartitionImage next, ElectionRules rules, int? lost, bool lostAll)
    {
        if (next.InSync.Count >= MinInSync(next, rules))
        {
            return next;
        }

        var eligible = NodeList.Of(next.Replicas.Where(id
            => id != lost && !next.InSync.Contains(id) && (before.InSync.Contains(id) || before.Eligible.Contains(id))));
        var lastLeader = next.InSync.IsEmpty && before.Leader != PartitionImage.NoLeader ? [before.Leader] : before.LastKnownEligible;
        return next with
        {
            Eligible = eligible,
            LastKnownEligible = NodeList.Of(lastLeader.Where(id => next.Replicas.Contains(id) && !(lostAll && id == lost))),
        };
    }

    private static PartitionImage Elect(PartitionImage partition, ElectionRules rules, ElectionKind kind)
    {
        // Eligible replicas have every committed record, but they may lack records that the ISR has and that were acknowledged with acks=1.
        var clean = partition.InSync.IsEmpty ? partition.Eligible : partition.InSync;
        bool IsClean(int id) => clean.Contains(id) && partition.Replicas.Contains(id) && rules.IsActive(id);

        if (kind == ElectionKind.Preferred && IsClean(partition.Replicas[0]))
        {
            return LedBy(partition, partition.Replicas[0]);
        }

        if (partition.Leader != PartitionImage.NoLeader && IsClean(partition.Leader))
        {
            return LedBy(partition, partition.Leader);
        }

        foreach (var id in partition.Replicas.Span)
        {
            if (IsClean(id))
            {
                return LedBy(partition, id);
            }
        }

        // The only replica has the longest log, even if it has lost records. Several replicas have to report theirs (LongestLogs).
        if (kind == ElectionKind.Unclean || rules.AllowsUnclean || partition is { Replicas.Count: 1, LastKnownEligible.Count: 1 })
        {
            foreach (var id in partition.Replicas.Span)
            {
                if (rules.IsActive(id))
                {
                    return LedUncleanlyBy(partition, id);
                }
            }
        }

        return partition with { Leader = PartitionImage.NoLeader };
    }

    /// <param name="inSync">The ISR before the election.</param>
    private static PartitionImage WithConfirmation(PartitionImage elected, NodeList inSync)
    {
        var isFromOutside = elected.Leader != PartitionImage.NoLeader && !inSync.Contains(elected.Leader);
        var mayLackRecords = isFromOutside && elected.IsRecovering;
        var isUnconfirmed = (elected.IsUnconfirmed || mayLackRecords) && elected.InSync.Count < elected.Replicas.Count;
        return isUnconfirmed == elected.IsUnconfirmed ? elected : elected with { IsUnconfirmed = isUnconfirmed };
    }

    private static PartitionImage LedBy(PartitionImage partition, int id) => partition.InSync.Contains(id)
        ? partition with { Leader = id }
        : partition with { Leader = id, InSync = [id], Eligible = partition.Eligible.Without(id) };

    private static PartitionImage LedUncleanlyBy(PartitionImage partition, int id) => partition with
    {
        Leader = id,
        InSync = [id],
        Eligible = [],
        LastKnownEligible = [],
        IsRecovering = true,
    };

    /// <summary>With min.insync.replicas in the ISR the high watermark moves again, and replicas outside the ISR may lack committed records.</summary>
    private static PartitionImage DropEligible(PartitionImage partition, ElectionRules rules)
        => partition.InSync.Count < MinInSync(partition, rules) || (partition.Eligible.IsEmpty && partition.LastKnownEligible.IsEmpty)
            ? partition
            : partition with { Eligible = [], LastKnownEligible = [] };

    private static int MinInSync(PartitionImage partition, ElectionRules rules) => Math.Min(rules.MinInSync, partition.Replicas.Count);
}

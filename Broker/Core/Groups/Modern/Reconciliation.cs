namespace Broker.Core.Groups.Modern;

/// <summary>
/// Takes a member one step towards its target (KIP-848). It first revokes what it must give up, and stays in its epoch. Then it gets the target's epoch, and each new
/// partition once no other member holds it. Members of share groups get their targets at once. Stateless.
/// </summary>
internal static class Reconciliation
{
    /// <summary>The member's next assignment; the present one if nothing changes.</summary>
    /// <param name="target">Without the topics that the member no longer subscribes to.</param>
    /// <param name="owned">What the member says that it has; null if it does not say.</param>
    public static CurrentAssignment Next(ModernGroup group, CurrentAssignment current, IReadOnlySet<PartitionId> target, IReadOnlySet<PartitionId>? owned, GroupBug bug)
    {
        var isShare = group.Type == GroupType.Share;
        bool MayOwn(PartitionId partition) => !isShare && (owned?.Contains(partition) ?? bug != GroupBug.SilenceRevokes);

        if (current.Revoking.Keys.Any(MayOwn))
        {
            return current;
        }

        var assigned = current.Assigned.Where(pair => target.Contains(pair.Key)).ToDictionary();
        var revoking = current.Assigned.Where(pair => !target.Contains(pair.Key)).ToDictionary();
        if (revoking.Keys.Any(MayOwn))
        {
            return current with { State = MemberState.Revoking, Assigned = assigned, Revoking = revoking };
        }

        var epoch = group.Target.Epoch;
        foreach (var partition in target.Where(partition => isShare || IsFree(group, current, partition) || bug == GroupBug.AssignsBeforeRevocation))
        {
            assigned.TryAdd(partition, epoch);
        }

        var state = assigned.Count == target.Count ? MemberState.Stable : MemberState.Waiting;
        return epoch == current.Epoch && state == current.State && revoking.Count == 0 && assigned.Count == current.Assigned.Count
            ? current
            : new(epoch, epoch == current.Epoch ? current.PreviousEpoch : current.Epoch, state, assigned, CurrentAssignment.None.Revoking);
    }

    /// <summary>Whether no other member holds the partition.</summary>
    public static bool IsFree(ModernGroup group, CurrentAssignment member, PartitionId partition)
        => group.Members.HoldersOf(partition) == (member.Revoking.ContainsKey(partition) ? 1 : 0);
}

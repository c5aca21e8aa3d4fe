using Protocol.Wire;

namespace Broker.Core.Groups.Modern;

/// <summary>Handles ConsumerGroupHeartbeat and ShareGroupHeartbeat: adds and removes members, and returns their assignments. Part of the <see cref="GroupMachine"/>.</summary>
internal sealed class ModernHeartbeats(GroupTable table, ModernGroups groups, GroupMigration migration)
{
    public void Handle(GroupInput.ModernHeartbeat beat)
    {
        var reply = WhyInvalid(beat) ?? (beat.MemberEpoch == 0 ? Open(beat) : null) ?? groups.WhyMissing(beat.GroupId, beat.Type) ?? Serve((ModernGroup)table.Groups[beat.GroupId], beat);
        table.AnswerAfter(table.Settings.Bug == GroupBug.HeartbeatBeforeCommit ? 0 : table.Find(beat.GroupId)?.LastAppend ?? 0, beat.Request, reply);
    }

    private static string? WhyMalformed(GroupInput.ModernHeartbeat beat) => beat switch
    {
        _ when string.IsNullOrWhiteSpace(beat.GroupId) => "The group id is empty.",
        _ when string.IsNullOrWhiteSpace(beat.MemberId) => "The member id is empty.",
        _ when beat.InstanceId is not null && string.IsNullOrWhiteSpace(beat.InstanceId) => "The instance id is empty.",
        _ when beat.RackId is not null && string.IsNullOrWhiteSpace(beat.RackId) => "The rack id is empty.",
        _ when !new[] { beat.GroupId, beat.MemberId, beat.InstanceId, beat.RackId }.Concat(beat.Topics ?? []).All(GroupStrings.Fits) => "An id or a topic's name is too long.",
        { MemberEpoch: < CurrentAssignment.Away } or { MemberEpoch: CurrentAssignment.Away, InstanceId: null } => "The member epoch is invalid. Only a static member may leave with -2.",
        { MemberEpoch: not 0 } => null,
        { Type: GroupType.Share } => beat.Topics is { Count: > 0 } ? null : "A member that joins must subscribe to a topic.",
        { RebalanceTimeoutMs: < 0 } => "A member that joins must have a rebalance timeout.",
        { Owned: null or { Count: > 0 } } => "A member that joins must send an empty list of partitions.",
        { Topics: null, Pattern: null } => "A member that joins must subscribe to topics or with a regular expression.",
        _ => null,
    };

    /// <summary>A member whose last response was lost still has its previous epoch. It may go on if it has no partition that it should have revoked.</summary>
    private static bool HasEpoch(GroupInput.ModernHeartbeat beat, CurrentAssignment current) => beat.MemberEpoch == current.Epoch
        || (beat.MemberEpoch == current.PreviousEpoch && beat.MemberEpoch < current.Epoch && (beat.Type == GroupType.Share || beat.Owned?.All(current.Assigned.ContainsKey) == true));

    /// <summary>Returns the same object if nothing changes.</summary>
    private static MemberSubscription Changed(MemberSubscription? before, GroupInput.ModernHeartbeat beat)
    {
        // A member that joins says everything. It may have had another subscription, or the classic protocol, before it restarted.
        var kept = beat.MemberEpoch == 0 ? null : before;
        IReadOnlyList<string> topics = beat.Topics is null ? kept?.Topics ?? [] : [.. beat.Topics.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];
        var after = new MemberSubscription(
            beat.InstanceId ?? kept?.InstanceId,
            beat.RackId ?? kept?.RackId,
            beat.ClientId,
            beat.ClientHost,
            before is not null && (ReferenceEquals(topics, before.Topics) || topics.SequenceEqual(before.Topics)) ? before.Topics : topics,
            beat.Pattern ?? kept?.Pattern ?? "",
            beat.RebalanceTimeoutMs >= 0 ? beat.RebalanceTimeoutMs : kept?.RebalanceTimeoutMs ?? -1,
            beat.Assignor ?? kept?.Assignor);
        return after == before ? before : after;
    }

    private GroupReply.Denied? WhyInvalid(GroupInput.ModernHeartbeat beat)
    {
        if (WhyMalformed(beat) is { } why)
        {
            return new(ErrorCode.InvalidRequest, why);
        }

        if (beat.Assignor is { } assignor && ModernSettings.Of(table.Cluster, beat.GroupId, beat.Type).Assignors is var known && !known.Contains(assignor))
        {
            return new(ErrorCode.UnsupportedAssignor, $"The assignor is unknown. Set group.remote.assignor to one of: {string.Join(", ", known)}.");
        }

        var isChecked = beat.Pattern is null or "" || (table.Find(beat.GroupId) as ModernGroup)?.Members.Patterns.ContainsKey(beat.Pattern) == true;
        return isChecked || SubscriptionPattern.TryParse(beat.Pattern!, out _, out var problem) ? null : new(ErrorCode.InvalidRegularExpression, problem);
    }

    /// <summary>Creates the group for a member that joins, or converts a classic one.</summary>
    private GroupReply.Denied? Open(GroupInput.ModernHeartbeat beat)
    {
        if (table.Find(beat.GroupId) is null)
        {
            groups.Create(beat.GroupId, beat.Type);
        }

        return table.Find(beat.GroupId) is ClassicGroup classic && beat.Type == GroupType.Consumer ? migration.Upgrade(classic) : null;
    }

    private GroupReply Serve(ModernGroup group, GroupInput.ModernHeartbeat beat)
    {
        var error = group.Find(beat.MemberId, beat.InstanceId, out var present);
        if (beat.MemberEpoch == 0)
        {
            // A classic static member never says that it has left.
            return error == ErrorCode.FencedInstanceId && present is { Current.Epoch: not CurrentAssignment.Away, Subscription.Classic: null }
                ? new GroupReply.Denied(ErrorCode.UnreleasedInstanceId, "Another member has this group.instance.id, and has not left the group yet.")
                : present?.MemberId != beat.MemberId && group.Members.Find(beat.MemberId) is not null
                ? new GroupReply.Denied(ErrorCode.InvalidRequest, "A member with another group.instance.id has this member id.")
                : Continue(group, beat, present);
        }

        return error == ErrorCode.FencedInstanceId ? new GroupReply.Denied(error, "Another member has this group.instance.id now.")
            : present is null or { Subscription.Classic: not null } ? new GroupReply.Denied(ErrorCode.UnknownMemberId, "The group does not have this member.")
            : beat.MemberEpoch < 0 ? Leave(group, beat, present)
            : HasEpoch(beat, present.Current) ? Continue(group, beat, present)
            : new GroupReply.Denied(ErrorCode.FencedMemberEpoch, $"The member has epoch {present.Current.Epoch}, not {beat.MemberEpoch}. It must give up its partitions and join again.");
    }

    private GroupReply Continue(ModernGroup group, GroupInput.ModernHeartbeat beat, ModernMember? present)
    {
        var subscription = Changed(present?.Subscription, beat);
        if (groups.WhyRefused(group, present, subscription) is { } refusal)
        {
            return refusal;
        }

        var session = group.SessionOf(beat.MemberId);
        session.PatternScope = beat.PatternScope;
        var after = groups.Update(group, beat.MemberId, present, subscription, beat.Owned).Current;
        if (beat.Owned is { } owned)
        {
            session.HasConfirmed = HasExactly(after, owned);
        }

        var before = present?.Current.Assigned;
        var isSame = before is not null && (ReferenceEquals(before, after.Assigned) || HasExactly(after, [.. before.Keys]));
        session.HasConfirmed &= isSame || present is null;

        // Any response may be lost. A consumer confirms an assignment by naming its partitions, a member of a share group with its epoch.
        var isShare = beat.Type == GroupType.Share;
        var isConfirmed = isShare ? isSame && beat.MemberEpoch == present!.Current.Epoch : session.HasConfirmed;

        // After a failure, clients send all fields, and expect the assignment.
        var hasSubscription = beat.Topics is not null || beat.Pattern is not null;
        var isFull = hasSubscription && (isShare || beat is { RebalanceTimeoutMs: >= 0, Owned: not null });

        // A shorter interval would speed up rebalances, but librdkafka also uses it as the timeout of its heartbeats.
        var intervalMs = group.SettingsIn(table.Cluster).HeartbeatIntervalMs;
        return new GroupReply.Assigned(beat.MemberId, after.Epoch, intervalMs, isConfirmed && !isFull ? null : [.. after.Assigned.Keys]);
    }

    private static bool HasExactly(CurrentAssignment member, IReadOnlyCollection<PartitionId> partitions) =>
        partitions.Count == member.Assigned.Count && partitions.All(member.Assigned.ContainsKey);

    /// <summary>A static member that will return keeps its partitions until its session ends.</summary>
    private GroupReply.Assigned Leave(ModernGroup group, GroupInput.ModernHeartbeat beat, ModernMember member)
    {
        if (beat.MemberEpoch == CurrentAssignment.Away)
        {
            var away = CurrentAssignment.None with { Epoch = CurrentAssignment.Away, Assigned = member.Current.Assigned };
            table.Append(group, new MembershipRecord.Assignment(group.GroupId, group.Type, member.MemberId, away));
            DeadlineQueue.Clear(group.SessionOf(member.MemberId).Rebalance);
        }
        else
        {
            groups.Remove(group, member.MemberId);
            migration.TryDowngrade(group);
        }

        return new(beat.MemberId, beat.MemberEpoch, 0, null);
    }
}

using Broker.Core.Groups.Modern;
using Protocol.Wire;

namespace Broker.Core.Groups;

/// <summary>Committed offsets: who may store and delete them, when they expire (KIP-211, 496), and when groups are removed. Part of the <see cref="GroupMachine"/>.</summary>
internal sealed class OffsetKeeper(GroupTable table, ModernGroups modern)
{
    private long _lastDeletion;

    private GroupLedger Ledger => table.Ledger;

    /// <summary>Returns false if the input is not about offsets.</summary>
    public bool TryHandle(GroupInput input)
    {
        switch (input)
        {
            case GroupInput.CommitOffsets i:
                Commit(i);
                break;
            case GroupInput.EndTransaction i:
                EndTransaction(i);
                break;
            case GroupInput.ImportOffsets i:
                Import(i);
                break;
            case GroupInput.ReadPending i:
                table.AnswerAfter(table.Appended, i.Request, new GroupReply.Pending(Ledger.DescribePending(i.ProducerId)));
                break;
            case GroupInput.FetchOffsets i:
                Fetch(i);
                break;
            case GroupInput.DeleteOffsets i:
                Delete(i);
                break;
            case GroupInput.DeleteGroup i:
                DeleteGroup(i);
                break;
            case GroupInput.RemoveTopics i:
                table.Execute(null, new GroupCommand.RemoveTopics(i.Topics));
                break;
            case GroupInput.LowerOffsets i:
                table.Execute(null, new GroupCommand.LowerOffsets(i.Topic, i.Ends));
                table.AnswerAfter(table.Appended, i.Request, GroupReply.Plain.Ok);
                break;
            default:
                return false;
        }

        return true;
    }

    /// <summary>
    /// Removes expired offsets (KIP-211). In an empty group, the retention time counts from when the last member left. In a group that
    /// never had members, and in a stable consumer group for topics that it no longer subscribes to, it counts from the commit. Also
    /// removes empty groups without committed or pending offsets. As in Kafka, the start offsets of share groups never expire.
    /// </summary>
    public void Expire(long expiryMs)
    {
        List<Group>? ended = null;
        foreach (var group in table.Groups.Values)
        {
            if (ExpiryOf(group) is { } command)
            {
                table.Append(group, Ledger.Decide(command, table.Now with { WallMs = expiryMs }).Records);
            }

            if (group is { IsEmpty: true } and not ClassicGroup { PendingCount: > 0 } && Ledger.OffsetsOf(group.GroupId).Count == 0 && !Ledger.Pending.Contains(group.GroupId))
            {
                (ended ??= []).Add(group);
            }
        }

        foreach (var group in ended ?? [])
        {
            EndGroup(group);
        }
    }

    private static ErrorCode CheckCommit(ClassicGroup group, GroupInput.CommitOffsets input)
    {
        if (input.Generation >= 0 || input.MemberId.Length > 0 || input.InstanceId is not null)
        {
            var error = group.Validate(input.MemberId, input.InstanceId);
            if (error != ErrorCode.None)
            {
                return error;
            }

            if (input.Generation != group.Generation)
            {
                return ErrorCode.IllegalGeneration;
            }
        }
        else if (input.Producer is null)
        {
            // A producer need not name a member: before KIP-447 it could not.
            return ErrorCode.UnknownMemberId;
        }

        return group.State == GroupState.CompletingRebalance && input.Producer is null ? ErrorCode.RebalanceInProgress : ErrorCode.None;
    }

    private void Commit(GroupInput.CommitOffsets input)
    {
        var group = table.Find(input.GroupId);
        var error = group switch
        {
            null => input.Generation < 0 ? ErrorCode.None : ErrorCode.GroupIdNotFound,
            { Type: GroupType.Share } => ErrorCode.GroupIdNotFound,
            { IsEmpty: true } when input.Generation < 0 => ErrorCode.None,
            ClassicGroup classic => CheckCommit(classic, input),
            _ => ((ModernGroup)group).CheckCommit(input, table.Settings.Bug),
        };
        if (error != ErrorCode.None)
        {
            table.Answer(input.Request, new GroupReply.Offsets(error, []));
            return;
        }

        // A commit by a client that is not a member creates the group. It has only committed offsets.
        group ??= table.Groups[input.GroupId] = new ClassicGroup(input.GroupId);
        if ((group as ClassicGroup)?.Find(input.MemberId) is { } member)
        {
            ClassicGroups.Touch(table, member);
        }

        var commit = new GroupCommand.CommitOffsets(input.GroupId, input.Offsets, input.RetentionMs, input.Producer);
        var decision = table.Execute(group, commit with { AfterMs = group.RefusedMs });
        table.AnswerAfter(decision.Records.Count == 0 ? 0 : group.LastAppend, input.Request, new GroupReply.Offsets(decision.Reply.Error, decision.Reply.Partitions));
    }

    private void EndTransaction(GroupInput.EndTransaction input)
    {
        var sequence = table.CountAppend();
        foreach (var pending in Ledger.Pending.OfProducer(input.Marker.ProducerId))
        {
            // OffsetFetch shows the outcome only when the marker is committed.
            table.Groups[pending.GroupId].LastAppend = sequence;
        }

        Ledger.Apply(new GroupRecord.TransactionEnded(input.Marker.ProducerId, input.Marker.IsCommit));
        table.AnswerAfter(sequence, input.Request, GroupReply.Plain.Ok);
    }

    private void Import(GroupInput.ImportOffsets input)
    {
        // Regions may use one id for a share group and a consumer group. Their offsets have nothing to do with each other.
        var group = table.Find(input.GroupId);
        var isShare = input.Offsets.Count > 0 && input.Offsets[^1].IsShare;
        if (group is not null && input.Offsets.Count > 0 && isShare != (group.Type == GroupType.Share))
        {
            table.Answer(input.Request, new GroupReply.Offsets(ErrorCode.NonEmptyGroup, []));
            return;
        }

        var decision = Ledger.Decide(
            input.Replaces ? new GroupCommand.ReplaceOffsets(input.GroupId, input.Offsets) : new GroupCommand.ImportOffsets(input.GroupId, input.Offsets), table.Now);
        List<GroupRecord> records = [.. decision.Records.Where(record => record is not GroupRecord.OffsetStored stored || isShare == stored.Value.Share is not null)];
        if (!input.Replaces && group is not null && ConsumesHere(group) && records.FindAll(ReplacesOwn) is [_, ..] refused)
        {
            // The link offers these again when the members have left. They must not win then, because their clock is ahead.
            group.RefusedMs = Math.Max(group.RefusedMs, refused.Max(static one => ((GroupRecord.OffsetStored)one).Value.CommitTimestampMs));
            records.RemoveAll(ReplacesOwn);
            table.Append(group, records);
            table.Answer(input.Request, new GroupReply.Offsets(ErrorCode.NonEmptyGroup, []));
            return;
        }

        var reply = new GroupReply.Offsets(decision.Reply.Error, decision.Reply.Partitions);
        if (group is null && records.Count == 0)
        {
            table.Answer(input.Request, reply);
            return;
        }

        group ??= isShare ? modern.Create(input.GroupId, GroupType.Share) : table.Groups[input.GroupId] = new ClassicGroup(input.GroupId);
        table.Append(group, records);
        group.HasRunElsewhere |= group.IsEmpty && records.Count > 0 && !input.Replaces;

        // A group without a protocol type has no members in the other region, or they were not reported yet. Then each offset expires by its own commit time.
        if (group.IsEmpty && (input.Offsets.Count == 0 || (records.Count > 0 && group is not ClassicGroup { ProtocolType: null })))
        {
            RestartRetention(group);
        }

        table.AnswerAfter(group.LastAppend, input.Request, reply);
    }

    /// <summary>A partition without an offset takes any, and so does one whose members still wait for their offsets.</summary>
    private bool ReplacesOwn(GroupRecord record) => record is GroupRecord.OffsetStored { GroupId: var group } stored
        && !table.Cluster.AwaitsOffsets(stored.Topic)
        && (Ledger.FindOffset(group, stored.Topic, stored.Partition) is not null
            || Ledger.Pending.Contains(group, new(stored.Topic, stored.Partition)));

    /// <summary>
    /// Such a group keeps its own offsets. Members that have gone to another region do not count: new ones can join before their sessions
    /// end, and have to continue at the last commit (rule N9). The groups of a bundle consume only in its home.
    /// </summary>
    private bool ConsumesHere(Group group) =>
        group.IsConsuming(table.Now.Monotonic) && table.Cluster.CommitLogs.WithPrefixOf(group.GroupId)?.Mirror is null;

    /// <summary>
    /// The empty group is active in another region, so this restarts the retention of all its offsets. In Kafka, offsets stay while their group has members, and for
    /// offsets.retention.minutes after the last one left (KIP-211). The time of the original commit does not tell when that is: a group that reads a quiet topic may
    /// commit nothing for weeks. Therefore the other region reports its groups with members, and the retention time starts at the last report.
    /// </summary>
    private void RestartRetention(Group group)
    {
        // Each restart writes a record. Offsets expire only at the retention checks, so one restart in each check interval is enough.
        bool IsDue(long sinceMs) => table.Now.WallMs - sinceMs >= table.Settings.OffsetsRetentionCheckInterval.TotalMilliseconds;

        if (group is ClassicGroup classic && IsDue(classic.StateTimestampMs))
        {
            classic.RestartRetention(table.Now);
            table.Execute(group, new GroupCommand.StoreGroup(group.GroupId, classic.ToImage(null)));
        }
        else if (group is ModernGroup { Type: GroupType.Consumer } consumers && IsDue(consumers.Target.TimeMs))
        {
            modern.RestartRetention(consumers);
        }
    }

    private void Fetch(GroupInput.FetchOffsets input)
    {
        var group = table.Find(input.GroupId);
        if (group is ModernGroup { Type: GroupType.Consumer } consumers && consumers.CheckFetch(input.Member.Id, input.Member.Epoch) is var error and not ErrorCode.None)
        {
            table.Answer(input.Request, new GroupReply.Fetched(error, []));
            return;
        }

        // Consumers name their partitions, and every client asks again after this error.
        if (input.Keys?.Any(key => table.Cluster.AwaitsOffsets(key.Topic)) == true && !input.IsShare)
        {
            table.Answer(input.Request, new GroupReply.Fetched(ErrorCode.CoordinatorLoadInProgress, []));
            return;
        }

        var stored = Ledger.OffsetsOf(input.GroupId);
        List<KeyValuePair<OffsetKey, CommittedOffset?>> found = new(input.Keys?.Count ?? stored.Count);
        foreach (var key in input.Keys ?? stored.Keys)
        {
            var value = stored.GetValueOrDefault(key) is { } offset && input.IsShare == offset.Share is not null ? offset : null;
            if (value is not null || input.Keys is not null)
            {
                found.Add(new(key, value));
            }
        }

        // Wait until the offsets are committed. Otherwise a client could read offsets that are lost in a crash.
        var unstable = Ledger.Pending.Contains(input.GroupId) ? found.Select(static pair => pair.Key).Where(key => Ledger.Pending.Contains(input.GroupId, key)).ToHashSet() : null;
        table.AnswerAfter(group?.LastAppend ?? _lastDeletion, input.Request, new GroupReply.Fetched(ErrorCode.None, found) { Unstable = unstable });
    }

    private void Delete(GroupInput.DeleteOffsets input)
    {
        var group = table.Find(input.GroupId);
        var error = input.GroupId.Length == 0 ? ErrorCode.InvalidGroupId
            : group is null or { Type: GroupType.Share } ? ErrorCode.GroupIdNotFound
            : group is ClassicGroup { IsEmpty: false, IsConsumerGroup: false } ? ErrorCode.NonEmptyGroup
            : ErrorCode.None;
        if (error != ErrorCode.None)
        {
            table.Answer(input.Request, new GroupReply.Offsets(error, []));
            return;
        }

        ErrorCode[] errors = [.. input.Keys.Select(key => group!.IsSubscribedTo(key.Topic) ? ErrorCode.GroupSubscribedToTopic : ErrorCode.None)];
        var decision = table.Execute(group, new GroupCommand.DeleteOffsets(input.GroupId, [.. input.Keys.Where((_, i) => errors[i] == ErrorCode.None)]));
        table.AnswerAfter(decision.Records.Count == 0 ? 0 : group!.LastAppend, input.Request, new GroupReply.Offsets(ErrorCode.None, errors));
    }

    private void DeleteGroup(GroupInput.DeleteGroup input)
    {
        if (table.Find(input.GroupId) is not { } group)
        {
            table.Answer(input.Request, new GroupReply.Plain(ErrorCode.GroupIdNotFound));
        }
        else if (!group.IsEmpty)
        {
            table.Answer(input.Request, new GroupReply.Plain(ErrorCode.NonEmptyGroup));
        }
        else
        {
            table.AnswerAfter(EndGroup(group), input.Request, GroupReply.Plain.Ok);
        }
    }

    /// <summary>Removes a group and its offsets. Returns the sequence of the append to wait for; 0 if there was nothing to write.</summary>
    private long EndGroup(Group group)
    {
        var isWritten = table.Execute(group, new GroupCommand.DeleteGroup(group.GroupId)).Records.Count > 0;
        (group as ClassicGroup)?.RemoveAllPending();
        table.Groups.Remove(group.GroupId);
        _lastDeletion = isWritten ? table.Appended : _lastDeletion;
        return isWritten ? table.Appended : 0;
    }

    private GroupCommand.ExpireOffsets? ExpiryOf(Group group) => group switch
    {
        _ when InternalGroups.Contains(group.GroupId) || group.Type == GroupType.Share => null,
        ClassicGroup { ProtocolType: null } => new(group.GroupId, null, null),
        ClassicGroup { IsEmpty: true, StateTimestampMs: var sinceMs } => new(group.GroupId, sinceMs < 0 ? null : sinceMs, null),
        ClassicGroup { State: GroupState.Stable, IsConsumerGroup: true, Topics: { } topics } => new(group.GroupId, null, topics),
        ModernGroup { IsEmpty: true, Target.TimeMs: var sinceMs } => new(group.GroupId, sinceMs <= 0 ? null : sinceMs, null),
        ModernGroup consumers => new(group.GroupId, null, consumers.Topics.In(table.Cluster.Image).Keys.ToHashSet(StringComparer.Ordinal)),
        _ => null,
    };
}

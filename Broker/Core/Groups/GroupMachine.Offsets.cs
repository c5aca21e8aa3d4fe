using Protocol.Wire;

namespace Broker.Core.Groups;

/// <content>Committed offsets: who may store and delete them, when they expire, and when groups are removed.</content>
public sealed partial class GroupMachine
{
    private void CommitOffsets(GroupInput.CommitOffsets input)
    {
        var error = CheckCommit(input, out var group);
        if (error != ErrorCode.None)
        {
            Answer(input.Request, new GroupReply.Offsets(error, []));
            return;
        }

        // A commit by a client that is not a member creates the group. It has only committed offsets.
        if (group is null)
        {
            group = new ClassicGroup(input.GroupId);
            _groups.Add(input.GroupId, group);
        }

        if (group.Find(input.MemberId) is { } member)
        {
            Touch(member);
        }

        var decision = _ledger.Decide(new GroupCommand.CommitOffsets(input.GroupId, input.Offsets, input.RetentionMs, input.Producer), _now);
        Append(group, decision.Records);
        var reply = new GroupReply.Offsets(decision.Reply.Error, decision.Reply.Partitions);
        AnswerAfter(decision.Records.Count == 0 ? 0 : group.LastAppend, input.Request, reply);
    }

    private void EndTransaction(GroupInput.EndTransaction input)
    {
        _appended++;
        foreach (var pending in _ledger.Pending.OfProducer(input.Marker.ProducerId))
        {
            // OffsetFetch shows the outcome only when the marker is committed.
            _groups[pending.GroupId].LastAppend = _appended;
        }

        _ledger.Apply(new GroupRecord.TransactionEnded(input.Marker.ProducerId, input.Marker.IsCommit));
        AnswerAfter(_appended, input.Request, GroupReply.Plain.Ok);
    }

    private void ImportOffsets(GroupInput.ImportOffsets input)
    {
        if (_groups.TryGetValue(input.GroupId, out var group) && group.State != GroupState.Empty && !input.Replaces)
        {
            Answer(input.Request, new GroupReply.Offsets(ErrorCode.NonEmptyGroup, []));
            return;
        }

        var decision = _ledger.Decide(
            input.Replaces ? new GroupCommand.ReplaceOffsets(input.GroupId, input.Offsets) : new GroupCommand.ImportOffsets(input.GroupId, input.Offsets), _now);
        var records = decision.Records;
        var reply = new GroupReply.Offsets(ErrorCode.None, decision.Reply.Partitions);
        if (group is null)
        {
            if (records.Count == 0)
            {
                Answer(input.Request, reply);
                return;
            }

            group = new ClassicGroup(input.GroupId);
            _groups.Add(input.GroupId, group);
        }

        Append(group, records);

        // A group without a protocol type has no members in the other region, or they were not reported yet. Then each offset expires by its own commit time.
        if (group.State == GroupState.Empty && (input.Offsets.Count == 0 || (records.Count > 0 && group.ProtocolType is not null)))
        {
            RestartRetention(group);
        }

        AnswerAfter(group.LastAppend, input.Request, reply);
    }

    /// <summary>
    /// The empty group is active in another region, so this restarts the retention of all its offsets. In Kafka, offsets stay while their group has members, and for
    /// offsets.retention.minutes after the last one left (KIP-211). The time of the original commit does not tell when that is: a group that reads a quiet topic may
    /// commit nothing for weeks. Therefore the other region reports its groups with members, and the retention time starts at the last report.
    /// </summary>
    private void RestartRetention(ClassicGroup group)
    {
        // Each restart writes a record. Offsets expire only at the retention checks, so one restart in each check interval is enough.
        if (_now.WallMs - group.StateTimestampMs >= _settings.OffsetsRetentionCheckInterval.TotalMilliseconds)
        {
            group.RestartRetention(_now);
            Append(group, _ledger.Decide(new GroupCommand.StoreGroup(group.GroupId, group.ToImage(null)), _now).Records);
        }
    }

    private ErrorCode CheckCommit(GroupInput.CommitOffsets input, out ClassicGroup? group)
    {
        if (!_groups.TryGetValue(input.GroupId, out group))
        {
            return input.Generation < 0 ? ErrorCode.None : ErrorCode.GroupIdNotFound;
        }

        if (input.Generation < 0 && group.State == GroupState.Empty)
        {
            return ErrorCode.None;
        }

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
        else if (group.State != GroupState.Empty && input.Producer is null)
        {
            // A producer need not name a member: before KIP-447 it could not.
            return ErrorCode.UnknownMemberId;
        }

        return group.State == GroupState.CompletingRebalance && input.Producer is null ? ErrorCode.RebalanceInProgress : ErrorCode.None;
    }

    private void FetchOffsets(GroupInput.FetchOffsets input)
    {
        var stored = _ledger.OffsetsOf(input.GroupId);
        List<KeyValuePair<OffsetKey, CommittedOffset?>> found;
        if (input.Keys is { } keys)
        {
            found = new(keys.Count);
            foreach (var key in keys)
            {
                found.Add(new(key, stored.GetValueOrDefault(key)));
            }
        }
        else
        {
            found = new(stored.Count);
            foreach (var (key, value) in stored)
            {
                found.Add(new(key, value));
            }
        }

        // Wait until the offsets are committed. Otherwise a client could read offsets that are lost in a crash.
        var shown = _groups.TryGetValue(input.GroupId, out var group) ? group.LastAppend : _lastDeletion;
        var unstable = _ledger.Pending.Contains(input.GroupId) ? found.Select(static pair => pair.Key).Where(key => _ledger.Pending.Contains(input.GroupId, key)).ToHashSet() : null;
        AnswerAfter(shown, input.Request, new GroupReply.Fetched(ErrorCode.None, found) { Unstable = unstable });
    }

    private void DeleteOffsets(GroupInput.DeleteOffsets input)
    {
        var error = input.GroupId.Length == 0 ? ErrorCode.InvalidGroupId
            : !_groups.TryGetValue(input.GroupId, out var group) ? ErrorCode.GroupIdNotFound
            : group.State != GroupState.Empty && !group.IsConsumerGroup ? ErrorCode.NonEmptyGroup
            : ErrorCode.None;
        if (error != ErrorCode.None)
        {
            Answer(input.Request, new GroupReply.Offsets(error, []));
            return;
        }

        group = _groups[input.GroupId];
        var errors = new ErrorCode[input.Keys.Count];
        var toDelete = new List<OffsetKey>(errors.Length);
        for (var i = 0; i < errors.Length; i++)
        {
            if (group.IsSubscribedTo(input.Keys[i].Topic))
            {
                errors[i] = ErrorCode.GroupSubscribedToTopic;
            }
            else
            {
                toDelete.Add(input.Keys[i]);
            }
        }

        var decision = _ledger.Decide(new GroupCommand.DeleteOffsets(input.GroupId, toDelete), _now);
        Append(group, decision.Records);
        AnswerAfter(decision.Records.Count == 0 ? 0 : group.LastAppend, input.Request, new GroupReply.Offsets(ErrorCode.None, errors));
    }

    private void DeleteGroup(GroupInput.DeleteGroup input)
    {
        if (!_groups.TryGetValue(input.GroupId, out var group))
        {
            Answer(input.Request, new GroupReply.Plain(ErrorCode.GroupIdNotFound));
        }
        else if (group.State != GroupState.Empty)
        {
            Answer(input.Request, new GroupReply.Plain(ErrorCode.NonEmptyGroup));
        }
        else
        {
            AnswerAfter(EndGroup(group), input.Request, GroupReply.Plain.Ok);
        }
    }

    /// <summary>Removes a group and its offsets. Returns the sequence of the append to wait for; 0 if there was nothing to write.</summary>
    private long EndGroup(ClassicGroup group)
    {
        var decision = _ledger.Decide(new GroupCommand.DeleteGroup(group.GroupId), _now);
        Append(group, decision.Records);
        group.RemoveAllPending();
        _groups.Remove(group.GroupId);
        _lastDeletion = decision.Records.Count == 0 ? _lastDeletion : _appended;
        return decision.Records.Count == 0 ? 0 : _appended;
    }

    /// <summary>
    /// Removes expired offsets (KIP-211). In an empty group, the retention time counts from when the last member left. In a group that
    /// never had members, and in a stable consumer group for topics that it no longer subscribes to, it counts from the commit. Also
    /// removes empty groups without committed or pending offsets.
    /// </summary>
    private void ExpireOffsets(long expiryMs)
    {
        List<ClassicGroup>? ended = null;
        foreach (var group in _groups.Values)
        {
            if (ExpiryOf(group) is { } command)
            {
                Append(group, _ledger.Decide(command, _now with { WallMs = expiryMs }).Records);
            }

            if (group.State == GroupState.Empty && group.PendingCount == 0 && _ledger.OffsetsOf(group.GroupId).Count == 0 && !_ledger.Pending.Contains(group.GroupId))
            {
                (ended ??= []).Add(group);
            }
        }

        foreach (var group in ended ?? [])
        {
            EndGroup(group);
        }
    }

    private static GroupCommand.ExpireOffsets? ExpiryOf(ClassicGroup group)
    {
        if (InternalGroups.Contains(group.GroupId))
        {
            return null;
        }

        if (group.ProtocolType is null)
        {
            return new GroupCommand.ExpireOffsets(group.GroupId, null, null);
        }

        if (group.State == GroupState.Empty)
        {
            return new GroupCommand.ExpireOffsets(group.GroupId, group.StateTimestampMs < 0 ? null : group.StateTimestampMs, null);
        }

        return group is { State: GroupState.Stable, IsConsumerGroup: true, Topics: { } topics }
            ? new GroupCommand.ExpireOffsets(group.GroupId, null, topics)
            : null;
    }
}

using Broker.Core.Groups.Modern;
using Broker.Core.Sharing;
using Protocol.Wire;

namespace Broker.Core.Groups;

/// <summary>
/// The durable state of share groups. A partition's start offset is stored as the group's committed offset, with a <see cref="ShareState"/>. Only the leader that read it last may
/// write it. Part of the <see cref="GroupMachine"/>.
/// </summary>
internal sealed class ShareOffsets(GroupTable table, ModernGroups modern)
{
    /// <summary>Reads or writes for a partition's leader.</summary>
    public void Access(GroupInput.AccessShareState input)
    {
        var (call, bug) = (input.Call, table.Settings.Bug);
        var present = table.Ledger.FindOffset(input.GroupId, input.Topic.Name, input.Partition) is { Share: not null } found && found.TopicId == input.Topic.Id ? found : null;
        if (table.Find(input.GroupId) is not ModernGroup { Type: GroupType.Share } group)
        {
            Refuse(call.IsRead ? ErrorCode.GroupIdNotFound : ErrorCode.FencedStateEpoch);
        }
        else if (call.IsRead)
        {
            var initial = present?.Share!.InitialPartitions ?? InitialPartitionsOf(input.GroupId, input.Topic.Id);
            var state = ShareState.After(present?.Share, table.Now) with { Runs = present?.Share!.Runs ?? [], InitialPartitions = initial };

            // All records of a partition that was added later are new to the group, whatever share.auto.offset.reset says.
            var isAdded = initial > 0 && input.Partition >= initial;
            var start = present?.Offset ?? (isAdded ? 0 : call.StartOffset);
            Store(group, input.Topic, input.Partition, start, state);
            table.AnswerAfter(table.Appended, input.Request, new GroupReply.Shared(new(ErrorCode.None, start, state)));
        }
        else if (present is null || (present.Share!.Epoch != call.State.Epoch && bug != GroupBug.StateEpochIgnored))
        {
            Refuse(ErrorCode.FencedStateEpoch);
        }
        else
        {
            if (call.State.Revision > present.Share!.Revision || bug is GroupBug.RevisionIgnored or GroupBug.StateEpochIgnored)
            {
                var state = call.State with { InitialPartitions = present.Share.InitialPartitions };
                Store(group, input.Topic, input.Partition, call.StartOffset, state);
            }

            var hasTurn = TakeTurn(group, new(input.Topic.Id, input.Partition), call.WantsTurn) || bug == GroupBug.TurnForAll;
            table.AnswerAfter(group.LastAppend, input.Request, new GroupReply.Shared(new(ErrorCode.None) { HasTurn = hasTurn && call.WantsTurn }));
        }

        // The refusal may rest on a deletion that is not committed yet.
        void Refuse(ErrorCode error) => table.AnswerAfter(table.Appended, input.Request, new GroupReply.Shared(new(error)));
    }

    /// <summary>Sets start offsets. As in Kafka, this creates a group that does not exist.</summary>
    public void Set(GroupInput.SetStartOffsets input)
    {
        if ((table.Find(input.GroupId) is null ? null : Refusal(input.GroupId)) is { } refusal)
        {
            table.Answer(input.Request, refusal);
            return;
        }

        var group = table.Find(input.GroupId) ?? modern.Create(input.GroupId, GroupType.Share);
        var initial = input.Offsets.Select(static offset => offset.TopicId).Distinct()
            .ToDictionary(static id => id, id => InitialPartitionsOf(input.GroupId, id));
        foreach (var offset in input.Offsets)
        {
            var present = table.Ledger.FindOffset(input.GroupId, offset.Topic, offset.Partition);
            var value = table.Ledger.NextCommit(
                    input.GroupId, offset with { LeaderEpoch = -1, Metadata = null }, table.Now, afterMs: group.RefusedMs)
                with { Share = ShareState.After(present?.Share, table.Now) with { InitialPartitions = initial[offset.TopicId] } };
            table.Append(group, new GroupRecord.OffsetStored(input.GroupId, offset.Topic, offset.Partition, value));
        }

        table.AnswerAfter(group.LastAppend, input.Request, GroupReply.Plain.Ok);
    }

    /// <summary>Removes the start offsets of topics. A topic without any gets UNKNOWN_TOPIC_OR_PARTITION.</summary>
    public void Delete(GroupInput.DeleteStartOffsets input)
    {
        if (Refusal(input.GroupId) is { } refusal)
        {
            table.Answer(input.Request, refusal);
            return;
        }

        var (group, keys) = (table.Groups[input.GroupId], table.Ledger.OffsetsOf(input.GroupId).Keys.ToLookup(static key => key.Topic, StringComparer.Ordinal));
        table.Execute(group, new GroupCommand.DeleteOffsets(input.GroupId, [.. input.Topics.Distinct(StringComparer.Ordinal).SelectMany(topic => keys[topic])]));
        table.AnswerAfter(
            group.LastAppend, input.Request, new GroupReply.Offsets(ErrorCode.None, [.. input.Topics.Select(topic => keys.Contains(topic) ? ErrorCode.None : ErrorCode.UnknownTopicOrPartition)]));
    }

    /// <summary>How many partitions a topic had when the group began to read it; 0 if this broker does not know the topic yet.</summary>
    private int InitialPartitionsOf(string groupId, Guid topicId)
    {
        var withOffsets = 0;
        foreach (var (key, offset) in table.Ledger.OffsetsOf(groupId).Where(stored => stored.Value.TopicId == topicId))
        {
            if (offset.Share is { InitialPartitions: > 0 and var count })
            {
                return count;
            }

            // Start offsets from another cluster or an earlier version lack the number. Members have read all partitions that existed.
            withOffsets = Math.Max(withOffsets, key.Partition + 1);
        }

        return withOffsets > 0 ? withOffsets : table.Cluster.Image.TopicsById.GetValueOrDefault(topicId)?.PartitionCount ?? 0;
    }

    private GroupReply.Denied? Refusal(string groupId) => modern.WhyMissing(groupId, GroupType.Share)
        ?? (table.Groups[groupId].IsEmpty ? null : new(ErrorCode.NonEmptyGroup, $"Group {groupId} has members. Stop its consumers first."));

    /// <summary>The time changes only with the offset, because other regions keep the offset with the latest time.</summary>
    private void Store(ModernGroup group, TopicKey topic, int partition, long offset, ShareState state)
    {
        var present = table.Ledger.FindOffset(group.GroupId, topic.Name, partition);
        var value = present?.Offset == offset && present.TopicId == topic.Id
            ? present
            : table.Ledger.NextCommit(
                group.GroupId, new(topic.Name, topic.Id, partition, offset, -1, null), table.Now, afterMs: group.RefusedMs);
        table.Append(group, new GroupRecord.OffsetStored(group.GroupId, topic.Name, partition, value with { Share = state }));
    }

    /// <summary>Gives the group's turn to a partition, extends it or takes it back. See <see cref="ShareCall.WantsTurn"/>.</summary>
    private bool TakeTurn(ModernGroup group, PartitionId partition, bool isWanted)
    {
        if (group.Turn is { } turn && turn.Partition != partition && table.Now.Monotonic < turn.Until)
        {
            return false;
        }

        group.Turn = isWanted ? (partition, table.Now.Monotonic + SharePartition.TurnDuration) : null;
        return isWanted;
    }
}

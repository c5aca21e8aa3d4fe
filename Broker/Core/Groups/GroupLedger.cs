using Broker.Core.Groups.Modern;
using Broker.Core.Sharing;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Core.Groups;

/// <summary>
/// What one partition of __consumer_offsets says: groups as last stored, and committed and pending offsets. Owned by the shard of that partition.
/// Between calls it holds exactly what the applied records say, so that replaying the log gives the same state again.
/// </summary>
public sealed class GroupLedger(GroupSettings settings) : ILedger<GroupCommand, GroupRecord, LedgerReply>
{
    private static readonly IReadOnlyDictionary<OffsetKey, CommittedOffset> NoOffsets = new Dictionary<OffsetKey, CommittedOffset>();

    private readonly Dictionary<string, StoredGroup> _groups = new(StringComparer.Ordinal);

    /// <summary>All groups of which there is a record, in no order.</summary>
    public IEnumerable<string> GroupIds => _groups.Keys.Union(Pending.GroupIds, StringComparer.Ordinal).Union(Memberships.GroupIds, StringComparer.Ordinal);

    /// <summary>The members of consumer groups and share groups.</summary>
    internal Memberships Memberships { get; } = new();

    /// <summary>Shows the fencing epochs and the bundles that commits record.</summary>
    internal GroupCluster Cluster { get; set; } = GroupCluster.Empty;

    /// <summary>The offsets of transactions that have not ended yet.</summary>
    public PendingOffsets Pending { get; } = new();

    /// <summary>Committed positions, over all groups.</summary>
    public int OffsetCount { get; private set; }

    /// <summary>Whether anything is stored of the group.</summary>
    public bool Contains(string groupId) => _groups.ContainsKey(groupId) || Pending.Contains(groupId) || Memberships.Find(groupId) is not null;

    /// <summary>The classic group as last stored; null when only positions, or nothing, are known of it.</summary>
    public GroupImage? FindGroup(string groupId) => _groups.GetValueOrDefault(groupId)?.Image;

    /// <summary>A group's positions; empty when there are none.</summary>
    public IReadOnlyDictionary<OffsetKey, CommittedOffset> OffsetsOf(string groupId) => _groups.GetValueOrDefault(groupId)?.Offsets ?? NoOffsets;

    /// <summary>One position, or null.</summary>
    public CommittedOffset? FindOffset(string groupId, string topic, int partition)
        => _groups.TryGetValue(groupId, out var group) ? group.Offsets.GetValueOrDefault(new OffsetKey(topic, partition)) : null;

    /// <summary>The offsets of a producer's open transaction, with those that they replace.</summary>
    public List<CommitLogValue.GroupOffset> DescribePending(long producerId) =>
    [
        .. Pending.OfProducer(producerId).Select(pending => (Pending: pending, Previous: FindOffset(pending.GroupId, pending.Topic, pending.Partition)))
            .Select(static both => new CommitLogValue.GroupOffset
            {
                Group = both.Pending.GroupId,
                Topic = both.Pending.Topic,
                TopicId = both.Pending.Value.TopicId,
                Index = both.Pending.Partition,
                Offset = both.Pending.Value.Offset,
                LeaderEpoch = both.Pending.Value.LeaderEpoch,
                Metadata = both.Pending.Value.Metadata,
                CommittedMs = both.Pending.Value.CommitTimestampMs,
                PreviousOffset = both.Previous?.Offset ?? -1,
                PreviousMs = both.Previous?.CommitTimestampMs ?? 0,
            }),
    ];

    /// <summary>The topics of the committed offsets.</summary>
    public IReadOnlySet<TopicKey> Topics()
    {
        var topics = new HashSet<TopicKey>();
        foreach (var group in _groups.Values)
        {
            foreach (var (key, value) in group.Offsets)
            {
                topics.Add(new TopicKey(key.Topic, value.TopicId));
            }
        }

        return topics;
    }

    /// <summary>The records that rebuild the groups and their committed offsets.</summary>
    public IEnumerable<GroupRecord> Snapshot()
    {
        foreach (var (groupId, group) in _groups)
        {
            if (group.Image is { } image)
            {
                yield return new GroupRecord.GroupStored(groupId, image);
            }

            foreach (var (key, value) in group.Offsets)
            {
                yield return new GroupRecord.OffsetStored(groupId, key.Topic, key.Partition, value);
            }
        }

        foreach (var record in Memberships.GroupIds.SelectMany(Memberships.RecordsOf))
        {
            yield return record;
        }
    }

    /// <summary>Decides a command. Never changes anything.</summary>
    public Decision<GroupRecord, LedgerReply> Decide(GroupCommand command, Now now) => command switch
    {
        GroupCommand.StoreGroup c => DecideStore(c),
        GroupCommand.CommitOffsets c => DecideCommit(c, now),
        GroupCommand.ImportOffsets c => DecideImport(c, now),
        GroupCommand.ReplaceOffsets c => DecideReplace(c, now),
        GroupCommand.DeleteOffsets c => DecideDeleteOffsets(c),
        GroupCommand.DeleteGroup c => DecideDeleteGroup(c),
        GroupCommand.ExpireOffsets c => DecideExpire(c, now),
        GroupCommand.RemoveTopics c => DecideRemoveTopics(c),
        GroupCommand.LowerOffsets c => DecideLower(c, now),
        _ => throw new InvariantBrokenException($"a command of no known kind: {command}"),
    };

    /// <summary>Applies a record of the log. Never refuses.</summary>
    public void Apply(GroupRecord record)
    {
        switch (record)
        {
            case GroupRecord.GroupStored stored:
                Touch(stored.GroupId).Image = stored.Image;
                break;
            case GroupRecord.GroupRemoved removed when _groups.TryGetValue(removed.GroupId, out var group):
                group.Image = null;
                DropWhenNothingIsLeft(removed.GroupId, group);
                break;
            case GroupRecord.OffsetStored { Producer: { } producer } pending:
                Pending.Add(producer.Id, pending);
                break;
            case GroupRecord.OffsetStored stored:
                Pending.Replace(stored.GroupId, new OffsetKey(stored.Topic, stored.Partition));
                Store(stored);
                break;
            case GroupRecord.OffsetRemoved removed:
                Remove(removed.GroupId, new OffsetKey(removed.Topic, removed.Partition));
                break;
            case GroupRecord.TransactionEnded ended:
                Pending.End(ended.ProducerId, ended.IsCommit).ForEach(Store);
                break;
            case MembershipRecord membership:
                Memberships.Apply(membership);
                break;
        }
    }

    private static Decision<GroupRecord, LedgerReply> DecideStore(GroupCommand.StoreGroup command)
    {
        var record = new GroupRecord.GroupStored(command.GroupId, command.Image);
        return !GroupRecordCodec.CanHold(record) || GroupRecordCodec.SizeOf(record) > Limits.MaxGroupRecordBytes
            ? new([], new LedgerReply(ErrorCode.UnknownServerError, []))
            : new([record], LedgerReply.Done);
    }

    private Decision<GroupRecord, LedgerReply> DecideCommit(GroupCommand.CommitOffsets command, Now now)
    {
        var records = new List<GroupRecord>(command.Offsets.Count);
        var errors = new ErrorCode[command.Offsets.Count];
        if (!GroupStrings.Fits(command.GroupId))
        {
            Array.Fill(errors, ErrorCode.InvalidGroupId);
            return new([], new LedgerReply(ErrorCode.None, errors));
        }

        if (command.Producer is { } producer && Limits.MaxPendingOffsetsPerTransaction
            < Pending.CountWith(producer.Id, command.GroupId, command.Offsets.Select(static offset => new OffsetKey(offset.Topic, offset.Partition))))
        {
            Array.Fill(errors, ErrorCode.InvalidCommitOffsetSize);
            return new([], new LedgerReply(ErrorCode.None, errors));
        }

        var expires = command.RetentionMs < 0 ? -1 : now.WallMs + Math.Min(command.RetentionMs, long.MaxValue - now.WallMs);
        for (var i = 0; i < errors.Length; i++)
        {
            var offset = command.Offsets[i];
            if (offset.Metadata is { } metadata && metadata.Length > settings.OffsetMetadataMaxUnits)
            {
                errors[i] = ErrorCode.OffsetMetadataTooLarge;
                continue;
            }

            var value = NextCommit(command.GroupId, offset, now, isLogged: command.Producer is not null, expires, command.AfterMs);
            records.Add(new GroupRecord.OffsetStored(command.GroupId, offset.Topic, offset.Partition, value) { Producer = command.Producer });
        }

        return new(records, new LedgerReply(ErrorCode.None, errors));
    }

    /// <summary>
    /// A commit of this cluster. In the <see cref="CommitOrder"/>, it comes after the offset that it replaces, even if that one was
    /// committed while a clock was ahead.
    /// </summary>
    /// <param name="isLogged">If the group belongs to a bundle, its commit log gets the offset.</param>
    /// <param name="afterMs">The time of an earlier commit that is not stored here, such as <see cref="Group.RefusedMs"/>.</param>
    internal CommittedOffset NextCommit(
        string groupId, OffsetToCommit offset, Now now, bool isLogged = false, long expiresMs = -1, long afterMs = 0)
    {
        var replaced = Newest(groupId, new OffsetKey(offset.Topic, offset.Partition));
        var knownMs = Math.Max(replaced?.CommitTimestampMs ?? -1, afterMs > 0 ? afterMs : -1);
        var timeMs = Math.Max(now.WallMs, Math.Min(knownMs, long.MaxValue - 1) + 1);

        // A topic's first home has the fencing epoch 1, although it was never told so.
        var epoch = Cluster.Image.Find(offset.Topic) is { } topic ? Math.Max(1, topic.FencingEpoch) : 0;
        return new(offset.Offset, offset.LeaderEpoch, offset.Metadata ?? "", timeMs, expiresMs, offset.TopicId)
        {
            FencingEpoch = Math.Max(epoch, replaced?.TopicId == offset.TopicId ? replaced.FencingEpoch : 0),
            CommitLogId = isLogged && Cluster.CommitLogs.WithPrefixOf(groupId) is { } log ? log.Id : Guid.Empty,
        };
    }

    /// <summary>
    /// The newest commit wins, whichever region it was made in. If the local log is shorter than the committed offset, the log's end is stored; the caller
    /// sends the same commit again when the log has grown.
    /// </summary>
    private Decision<GroupRecord, LedgerReply> DecideImport(GroupCommand.ImportOffsets command, Now now)
    {
        var records = new List<GroupRecord>();
        var errors = new ErrorCode[command.Offsets.Count];
        var isUnstable = false;
        for (var i = 0; i < errors.Length; i++)
        {
            var (offset, committedMs, isStored) = command.Offsets[i];
            var present = Newest(command.GroupId, new OffsetKey(offset.Topic, offset.Partition));
            if (present is null && isStored)
            {
                errors[i] = ErrorCode.GroupIdNotFound;
                continue;
            }

            // Apache Kafka does not say when a start offset was stored. Then the higher one wins.
            var isShare = command.Offsets[i].IsShare;
            committedMs = isShare && committedMs < 0 ? present?.CommitTimestampMs ?? 0 : committedMs;
            var order = new CommitOrder(command.Offsets[i].FencingEpoch, committedMs, offset.Offset);
            bool IsAfter(CommittedOffset? one) => one is null || order.IsAfter(new(one.FencingEpoch, one.CommitTimestampMs, one.Offset));
            var isNewer = IsAfter(present);

            // If only an open transaction has a newer offset, it may still abort. So the caller has to send the commit again.
            isUnstable |= !isNewer && IsAfter(FindOffset(command.GroupId, offset.Topic, offset.Partition));
            if (isNewer && GroupStrings.Fits(command.GroupId) && (offset.Metadata?.Length ?? 0) <= settings.OffsetMetadataMaxUnits)
            {
                records.Add(new GroupRecord.OffsetStored(
                    command.GroupId, offset.Topic, offset.Partition,
                    new CommittedOffset(offset.Offset, offset.LeaderEpoch, offset.Metadata ?? "", order.LatestMs, -1, offset.TopicId)
                    {
                        Share = isShare ? ShareState.After(present?.Share, now) : null, FencingEpoch = order.FencingEpoch,
                    }));
            }
        }

        return new(records, new LedgerReply(isUnstable ? ErrorCode.UnstableOffsetCommit : ErrorCode.None, errors));
    }

    private Decision<GroupRecord, LedgerReply> DecideReplace(GroupCommand.ReplaceOffsets command, Now now)
    {
        var records = new List<GroupRecord>();
        foreach (var (offset, committedMs, _) in GroupStrings.Fits(command.GroupId) ? command.Offsets : [])
        {
            var present = Newest(command.GroupId, new OffsetKey(offset.Topic, offset.Partition));
            if (offset.Offset >= 0)
            {
                // An offset that is restored with its earlier time must not replace what the next home has committed since.
                var value = NextCommit(command.GroupId, offset, now, isLogged: true, afterMs: -Math.Clamp(committedMs, -long.MaxValue, 0));
                value = committedMs < 0 ? value : value with { CommitTimestampMs = committedMs, FencingEpoch = 1, CommitLogId = default };
                records.Add(new GroupRecord.OffsetStored(command.GroupId, offset.Topic, offset.Partition, value));
            }
            else if (present is not null)
            {
                records.Add(new GroupRecord.OffsetRemoved(command.GroupId, offset.Topic, offset.Partition));
            }
        }

        return new(records, new LedgerReply(ErrorCode.None, new ErrorCode[command.Offsets.Count]));
    }

    private Decision<GroupRecord, LedgerReply> DecideDeleteOffsets(GroupCommand.DeleteOffsets command)
    {
        var stored = OffsetsOf(command.GroupId);
        var records = new List<GroupRecord>();
        foreach (var key in command.Offsets)
        {
            if (stored.ContainsKey(key) || Pending.Contains(command.GroupId, key))
            {
                records.Add(new GroupRecord.OffsetRemoved(command.GroupId, key.Topic, key.Partition));
            }
        }

        return new(records, new LedgerReply(ErrorCode.None, new ErrorCode[command.Offsets.Count]));
    }

    private Decision<GroupRecord, LedgerReply> DecideDeleteGroup(GroupCommand.DeleteGroup command)
    {
        var records = new List<GroupRecord>();
        foreach (var key in KeysOf(command.GroupId))
        {
            records.Add(new GroupRecord.OffsetRemoved(command.GroupId, key.Topic, key.Partition));
        }

        if (FindGroup(command.GroupId) is not null)
        {
            records.Add(new GroupRecord.GroupRemoved(command.GroupId));
        }

        records.AddRange(Memberships.TombstonesOf(command.GroupId));
        return new(records, LedgerReply.Done);
    }

    private Decision<GroupRecord, LedgerReply> DecideExpire(GroupCommand.ExpireOffsets command, Now now)
    {
        List<GroupRecord>? records = null;
        var retentionMs = (long)settings.OffsetsRetention.TotalMilliseconds;
        foreach (var (key, value) in OffsetsOf(command.GroupId))
        {
            if (command.Subscribed?.Contains(key.Topic) == true || Pending.Contains(command.GroupId, key))
            {
                continue;
            }

            var isExpired = value.ExpireTimestampMs >= 0
                ? now.WallMs >= value.ExpireTimestampMs
                : now.WallMs - (command.EmptySinceMs ?? value.CommitTimestampMs) >= retentionMs;
            if (isExpired)
            {
                (records ??= []).Add(new GroupRecord.OffsetRemoved(command.GroupId, key.Topic, key.Partition));
            }
        }

        return new(records ?? [], LedgerReply.Done);
    }

    private Decision<GroupRecord, LedgerReply> DecideRemoveTopics(GroupCommand.RemoveTopics command)
    {
        var byName = command.Topics.ToLookup(topic => topic.Name, topic => topic.Id, StringComparer.Ordinal);

        // An offset without a topic id belongs to the deleted topic. One with another id belongs to a newer topic with the same name.
        bool IsGone(OffsetKey key, CommittedOffset? value) => value is null || value.TopicId == Guid.Empty || byName[key.Topic].Contains(value.TopicId);

        List<GroupRecord>? records = null;
        foreach (var groupId in GroupIds)
        {
            foreach (var key in KeysOf(groupId))
            {
                // A tombstone would also remove a pending offset of the newer topic. Then the old offset stays until a later check.
                if (byName.Contains(key.Topic) && IsGone(key, FindOffset(groupId, key.Topic, key.Partition)) && Pending.Of(groupId, key).All(pending => IsGone(key, pending.Value)))
                {
                    (records ??= []).Add(new GroupRecord.OffsetRemoved(groupId, key.Topic, key.Partition));
                }
            }
        }

        return new(records ?? [], LedgerReply.Done);
    }

    /// <summary>
    /// Records at the end of partitions are removed, and new records will get their offsets. Lowers the committed offsets that are above the new end, so that
    /// groups read the new records. The commit timestamp rises by one millisecond: other regions keep the offset with the latest timestamp, so they take the
    /// lower offset, unless the group has committed again since.
    /// </summary>
    private Decision<GroupRecord, LedgerReply> DecideLower(GroupCommand.LowerOffsets command, Now now)
    {
        var records = new List<GroupRecord>();
        foreach (var groupId in GroupIds)
        {
            foreach (var key in KeysOf(groupId))
            {
                if (key.Topic != command.Topic.Name || !command.Ends.TryGetValue(key.Partition, out var end))
                {
                    continue;
                }

                CommittedOffset? Lowered(CommittedOffset? value) => value?.Offset > end && (value.TopicId == command.Topic.Id || value.TopicId == Guid.Empty)
                    ? value with { Offset = end, LeaderEpoch = -1, CommitTimestampMs = value.CommitTimestampMs + 1 }
                    : null;

                // The leader of a share partition may have delivered records beyond the new end, so it must read its state again.
                var present = FindOffset(groupId, key.Topic, key.Partition);
                var lower = present?.Share is { } share ? (Lowered(present) ?? present) with { Share = share.Before(end, now) } : Lowered(present);
                if (lower is not null)
                {
                    records.Add(new GroupRecord.OffsetStored(groupId, key.Topic, key.Partition, lower));
                }

                // The last record of a partition counts. So all its pending offsets are written again, each in its transaction.
                var pending = Pending.Of(groupId, key).ToList();
                if (lower is not null || pending.Exists(record => Lowered(record.Value) is not null))
                {
                    records.AddRange(pending.Select(record => record with { Value = Lowered(record.Value) ?? record.Value }));
                }
            }
        }

        return new(records, LedgerReply.Done);
    }

    /// <summary>The partitions in which a group has committed or pending offsets.</summary>
    private IEnumerable<OffsetKey> KeysOf(string groupId) => Pending.Contains(groupId) ? OffsetsOf(groupId).Keys.Union(Pending.KeysOf(groupId)) : OffsetsOf(groupId).Keys;

    /// <summary>The partition's offset if all open transactions commit.</summary>
    private CommittedOffset? Newest(string groupId, OffsetKey key) => Pending.Of(groupId, key).LastOrDefault()?.Value ?? FindOffset(groupId, key.Topic, key.Partition);

    private void Store(GroupRecord.OffsetStored stored)
    {
        var offsets = Touch(stored.GroupId).Offsets;
        OffsetCount -= offsets.Count;
        offsets[new OffsetKey(stored.Topic, stored.Partition)] = stored.Value;
        OffsetCount += offsets.Count;
    }

    private void Remove(string groupId, OffsetKey key)
    {
        Pending.Remove(groupId, key);
        if (_groups.TryGetValue(groupId, out var group) && group.Offsets.Remove(key))
        {
            OffsetCount--;
            DropWhenNothingIsLeft(groupId, group);
        }
    }

    private StoredGroup Touch(string groupId)
    {
        if (!_groups.TryGetValue(groupId, out var group))
        {
            group = new StoredGroup();
            _groups.Add(groupId, group);
        }

        return group;
    }

    private void DropWhenNothingIsLeft(string groupId, StoredGroup group)
    {
        if (group.Image is null && group.Offsets.Count == 0)
        {
            _groups.Remove(groupId);
        }
    }

    private sealed class StoredGroup
    {
        public GroupImage? Image;

        public readonly Dictionary<OffsetKey, CommittedOffset> Offsets = [];
    }
}

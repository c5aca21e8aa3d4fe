using Broker.Core.Groups.Modern;
using Kernel;
using Kernel.Machines;

namespace Broker.Core.Groups;

/// <summary>
/// All groups of one partition of __consumer_offsets. Owned by that partition's shard. It passes each input to the part for the group's protocol, or to the part for
/// offsets. The <see cref="GroupLedger"/> has what is stored. The parts keep only what is not: waiting requests and deadlines. After a restart, groups are as they were last
/// stored, and their members' sessions start again.
/// </summary>
public sealed class GroupMachine : IReactor<GroupInput, GroupEffect>
{
    private readonly GroupTable _table;
    private readonly ClassicGroups _classic;
    private readonly ModernGroups _modern;
    private readonly GroupMigration _migration;
    private readonly ModernHeartbeats _heartbeats;
    private readonly ClassicGuests _guests;
    private readonly OffsetKeeper _offsets;
    private readonly ShareOffsets _shares;
    private Instant _nextExpiry;

    // The cluster when its topics last changed.
    private GroupCluster _known = GroupCluster.Empty;

    /// <param name="ledger">The content of the log. From now on, only the machine may apply records to it.</param>
    /// <param name="now">The start of the stored members' sessions.</param>
    public GroupMachine(GroupLedger ledger, GroupSettings settings, Now now)
        : this(ledger, settings, GroupCluster.Empty, now)
    {
    }

    /// <param name="ledger">The content of the log. From now on, only the machine may apply records to it.</param>
    /// <param name="cluster">Until a <see cref="GroupInput.ClusterChanged"/> replaces it.</param>
    /// <param name="now">The start of the stored members' sessions.</param>
    public GroupMachine(GroupLedger ledger, GroupSettings settings, GroupCluster cluster, Now now)
    {
        _table = new(ledger, settings, now) { Cluster = cluster };
        (_classic, _modern) = (new(_table), new(_table));
        _migration = new(_table, _classic, _modern);
        (_heartbeats, _guests) = (new(_table, _modern, _migration), new(_table, _modern, _migration));
        (_offsets, _shares) = (new(_table, _modern), new(_table, _modern));
        _nextExpiry = now.Monotonic + settings.OffsetsRetentionCheckInterval;
        foreach (var groupId in ledger.GroupIds)
        {
            if (ledger.Memberships.Find(groupId) is { Epoch: not null } stored)
            {
                _modern.Restore(groupId, stored);
            }
            else
            {
                _classic.Restore(groupId, ledger.FindGroup(groupId));
            }
        }
    }

    /// <summary>The stored groups and offsets, including those whose records are not committed yet.</summary>
    public GroupLedger Ledger => _table.Ledger;

    /// <summary>When the next session, rebalance or retention check may be over.</summary>
    public Instant? Deadline => _table.Deadlines.Next is { } next && next < _nextExpiry ? next : _nextExpiry;

    /// <summary>The sequence of the next append.</summary>
    public long NextSequence => _table.Appended + 1;

    /// <summary>Groups that exist.</summary>
    public int GroupCount => _table.Groups.Count;

    /// <summary>Handles one input, then all deadlines that have passed.</summary>
    public void Step(GroupInput input, Now now, Outbox<GroupEffect> outbox)
    {
        (_table.Now, _table.Outbox) = (now, outbox);
        Handle(input);
        if (!ReferenceEquals(_known.Image.Topics, _table.Cluster.Image.Topics))
        {
            RemoveMembersOfMovedBundles();
            _known = _table.Cluster;
        }

        while (_table.Deadlines.TakeDue(now.Monotonic) is { } deadline)
        {
            OnOver(deadline);
        }

        // Only a tick has the time by which offsets expire. One comes soon, because the deadline has passed.
        if (input is GroupInput.Tick tick && now.Monotonic >= _nextExpiry)
        {
            _nextExpiry = now.Monotonic + _table.Settings.OffsetsRetentionCheckInterval;
            _offsets.Expire(tick.ExpiryMs ?? now.WallMs);
        }
    }

    private void Handle(GroupInput input)
    {
        switch (input)
        {
            case GroupInput.Join or GroupInput.Sync or GroupInput.Heartbeat or GroupInput.Leave:
                if (!_guests.TryHandle(input))
                {
                    _classic.Handle(input);
                }

                break;
            case GroupInput.Describe i:
                _classic.Describe(i);
                break;
            case GroupInput.ModernHeartbeat i:
                _heartbeats.Handle(i);
                break;
            case GroupInput.DescribeModern i:
                _modern.Describe(i);
                break;
            case GroupInput.AccessShareState i:
                _shares.Access(i);
                break;
            case GroupInput.SetStartOffsets i:
                _shares.Set(i);
                break;
            case GroupInput.DeleteStartOffsets i:
                _shares.Delete(i);
                break;
            case GroupInput.List i:
                var listings = _table.Groups.Values.Select(static group => group.Listing with { ExpiredMembers = group.ExpiredMembers });
                _table.Answer(i.Request, new GroupReply.Listed(Protocol.Wire.ErrorCode.None, [.. listings]));
                break;
            case GroupInput.ClusterChanged i:
                _table.Cluster = i.Cluster;
                break;
            case GroupInput.Committed i:
                _table.Commit(i.Sequence);
                break;
            case GroupInput.LowerOffsets { RemovesMembers: true } i:
                RemoveMembers(group => group.Type != GroupType.Share && group.IsSubscribedTo(i.Topic.Name));
                _offsets.TryHandle(i);
                break;
            case GroupInput.RolledBack:
                RemoveMembers(static group => group.Type != GroupType.Share);
                break;
            case GroupInput.Tick:
                break;
            default:
                Ensure.That(_offsets.TryHandle(input), "an input is of a known kind");
                break;
        }
    }

    /// <summary>
    /// The members follow their bundle to its new home without leaving here. If it came back before their sessions end, the group would
    /// wait for them.
    /// </summary>
    private void RemoveMembersOfMovedBundles()
    {
        static bool IsAway(Group group, GroupCluster cluster) => cluster.CommitLogs.WithPrefixOf(group.GroupId)?.HasAnotherHome == true;

        RemoveMembers(group => IsAway(group, _table.Cluster) && !IsAway(group, _known));
    }

    private void RemoveMembers(Func<Group, bool> isConcerned)
    {
        foreach (var group in _table.Groups.Values.Where(one => !one.IsEmpty && isConcerned(one)))
        {
            if (group is ModernGroup modern)
            {
                modern.Members.Subscriptions.Keys.ToList().ForEach(member => _modern.Remove(modern, member));
            }
            else
            {
                _classic.RemoveAll((ClassicGroup)group);
            }
        }
    }

    private void OnOver(GroupDeadline deadline)
    {
        // The group may have been deleted, or converted to another type.
        switch (_table.Find(deadline.Group.GroupId))
        {
            case ClassicGroup group when group == deadline.Group:
                var members = group.MemberCount;
                _classic.OnOver(group, deadline);
                group.ExpiredMembers += members - group.MemberCount;
                break;
            case ModernGroup group when group == deadline.Group:
                group.ExpiredMembers++;
                _modern.Remove(group, deadline.MemberId!);
                _migration.TryDowngrade(group);
                break;
        }
    }
}

using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Clients;

namespace Tests.Simulation.Federated.Following;

/// <summary>What the group that follows has read. A partition has one reader (F1), and a record is read once (F2).</summary>
internal sealed class Readings(World world, Followers followers)
{
    private readonly Dictionary<int, Ownership> _newest = [];
    private readonly Dictionary<Stored, Ownership> _readers = [];
    private readonly HashSet<Stored> _excused = [];

    public void Add(Ownership reader, GatewayView leader, List<Stored> records)
    {
        if (records.Count == 0)
        {
            return;
        }

        Story.Detail($"{reader} reads {records[0].Offset} to {records[^1].Offset} from {leader.Machine.Name}");
        followers.RequireServing(leader);
        if (reader.FirstReadMs is null)
        {
            (reader.FirstReadMs, _newest[reader.Partition]) = (World.NowMs, reader);
        }

        if (_newest[reader.Partition] is var other && other != reader && other.FirstReadMs < leader.SentMs)
        {
            var isExcused = IsOrphan(reader) || IsOrphan(other) || followers.MayBeginAgain;
            Rules.Require("F1", isExcused, $"{reader} reads {records[0]}, although {other} reads too");
            Excuse.SecondReaderWithoutHandOver.Use();
        }
        else
        {
            Rules.Count("F1");
        }

        foreach (var record in records)
        {
            if (_readers.TryGetValue(record, out var first))
            {
                Rules.Require("F2", MayRepeat(record, first) || IsOrphan(reader), $"{reader} repeats {record} after {first}");
                Excuse.RepeatedByFollowers.Use();
            }

            _readers[record] = reader;
        }
    }

    /// <summary>
    /// An audit has seen that this is the only owner of its partition. It may be older than one in a region that the group has left again
    /// without a hand-over.
    /// </summary>
    public void Settle(Ownership owner) => _newest[owner.Partition] = owner;

    /// <summary>A record that the group still has to read; null if there is none.</summary>
    public Stored? FirstUnread(TopicLogs logs)
    {
        var unread = logs.Records[followers.Topic].FindAll(one => !_readers.ContainsKey(one) && !logs.Replaces(WriteOf(one)));

        // A home that has lost a disk may use the offsets and the leader epoch of its lost records again.
        var lost = _readers.Keys.Where(one => followers.MayBeginAgain && !logs[WriteOf(one)].Contains(one)).ToList();
        _excused.UnionWith([.. unread.Except(_excused).Where(one =>
            Excuse.SkippedByFollowers.If(lost.Exists(other => other.Partition == one.Partition && other.Offset >= one.Offset)))]);
        return unread.Except(_excused).FirstOrDefault();
    }

    private Write WriteOf(Stored record) => world.History.Writes[record.Id];

    /// <summary>Whether the group has gone on without its coordinator, so that nothing has asked the member to commit and leave.</summary>
    private bool IsOrphan(Ownership owner) => followers.LossAfter(owner.Coordinator) is not null || owner.Coordinator.HasTenantMoved;

    private bool MayRepeat(Stored record, Ownership first)
    {
        var wasCommitted = record.Offset < first.Committed;
        return followers.MayBeginAgain || followers.MayLoseCommits
            || (!wasCommitted && (!world.IsCalm || IsOrphan(first)));
    }
}

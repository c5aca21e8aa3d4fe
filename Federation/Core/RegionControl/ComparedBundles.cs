using Federation.Core.Homes;

namespace Federation.Core.RegionControl;

/// <summary>
/// The bundles of which all replicas have agreed with a restored ledger. The ledger knows all their moves, so cancelling one needs no
/// failover, which would abort their transactions. A process that has restarted compares them again.
/// </summary>
internal sealed class ComparedBundles
{
    private readonly Dictionary<Guid, (long Reserved, long HomeSince)> _logs = [];

    /// <summary>Notes that all replicas of a topic have answered, and need no repair.</summary>
    public void Note(FederatedTopic topic)
    {
        // An epoch from after the restore may be equal to one that the ledger has forgotten.
        if (topic is { IsCommitLog: true, Move: null, HomeId: { } id } && topic.FencingEpoch <= topic.ReservedEpoch)
        {
            _logs[id] = (topic.ReservedEpoch, topic.HomeSince);
        }
    }

    /// <summary>Whether this is such a commit log. Forgets one that has moved: the same backup may be restored again.</summary>
    public bool Has(FederatedTopic topic)
    {
        var id = topic.HomeId.GetValueOrDefault();
        if (_logs.GetValueOrDefault(id) != (topic.ReservedEpoch, topic.HomeSince))
        {
            _logs.Remove(id);
        }

        return _logs.ContainsKey(id);
    }
}

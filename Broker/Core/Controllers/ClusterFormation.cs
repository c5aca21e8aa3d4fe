namespace Broker.Core.Controllers;

/// <summary>What a node does that has no metadata of its cluster's quorum.</summary>
public enum FormationStep
{
    /// <summary>It asks the other controllers again.</summary>
    Wait,

    /// <summary>It forms the quorum of a new cluster.</summary>
    Form,

    /// <summary>It follows the quorum that another node has formed, or will form.</summary>
    Join,

    /// <summary>It cannot start: it has the metadata of a single broker, and another node has metadata too.</summary>
    Refuse,
}

/// <summary>
/// Decides which node forms a cluster's quorum: the one that was a single broker before, else the controller with the lowest id. It first waits until every other
/// controller has answered that it has no metadata. Otherwise a node that lost its disk could form the cluster a second time. The other nodes wait for one answer, so
/// that a node with wrong settings learns at once that it is refused.
/// </summary>
public static class ClusterFormation
{
    /// <summary>2020-01-01 UTC, in seconds since the Unix epoch.</summary>
    private const long StartSeconds = 1_577_836_800;

    /// <summary>A clock that is wrong by decades must not use up the epochs.</summary>
    private const int MaxEpochFromClock = 2_000_000_000;

    /// <summary>
    /// The lowest epoch of the quorum in which a controller that starts again is a candidate. It follows the clock, at one epoch per second, so that controllers with old
    /// disks repeat no epoch.
    /// </summary>
    public static int MinEpochAt(long wallMs) => (int)Math.Clamp((wallMs / 1000) - StartSeconds, 0, MaxEpochFromClock);

    /// <summary>The next step of a node.</summary>
    /// <param name="wasSingle">Whether it has the metadata of a single broker.</param>
    /// <param name="hasMetadata">The answers of the other controllers that have answered, by node id.</param>
    public static FormationStep Next(int nodeId, bool wasSingle, IReadOnlyCollection<int> controllers, IReadOnlyDictionary<int, bool> hasMetadata)
    {
        if (hasMetadata.Values.Contains(true))
        {
            return wasSingle ? FormationStep.Refuse : FormationStep.Join;
        }

        var haveAllAnswered = controllers.All(id => id == nodeId || hasMetadata.ContainsKey(id));
        return wasSingle || controllers.Min() == nodeId
            ? haveAllAnswered ? FormationStep.Form : FormationStep.Wait
            : hasMetadata.Count > 0 ? FormationStep.Join : FormationStep.Wait;
    }
}

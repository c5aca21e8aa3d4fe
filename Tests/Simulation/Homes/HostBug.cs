namespace Tests.Simulation.Homes;

/// <summary>Bugs that the simulation plants where it calls the production code.</summary>
internal enum HostBug
{
    None,

    /// <summary>Producer ids do not follow the clock, so a cluster with an empty disk counts from zero again.</summary>
    ProducerIdsFromZero,

    /// <summary>The schema registry is not told of failovers, so it leaves out no ids.</summary>
    SchemaIdsWithoutGap,

    /// <summary>A mirror removes records without beginning a leader epoch.</summary>
    CutWithoutEpoch,

    /// <summary>A region compacts records that other regions lack.</summary>
    CompactsBeyondMirrors,
}

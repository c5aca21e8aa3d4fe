namespace Federation.Core.Routing;

/// <summary>Bugs that tests switch on, to show that the simulator finds them. Production code never sets one.</summary>
internal enum PlantedBug
{
    None,

    /// <summary>The gateway forwards a batch although it has refused the batch before it.</summary>
    RefusalForgotten,

    /// <summary>The client gets OUT_OF_ORDER_SEQUENCE_NUMBER for a gap that a refused batch has left.</summary>
    GapErrorPassedOn,
}

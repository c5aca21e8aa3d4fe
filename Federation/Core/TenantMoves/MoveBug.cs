namespace Federation.Core.TenantMoves;

/// <summary>Mistakes that tests switch on, to show that the simulation finds them.</summary>
internal enum MoveBug
{
    None,

    /// <summary>The move continues although a gateway has not confirmed the hold.</summary>
    GatewaysNotAwaited,

    /// <summary>The move continues while transactions are open.</summary>
    TransactionsNotAwaited,

    /// <summary>The end offsets of the copies are not compared with the source's.</summary>
    CopyNotAwaited,

    /// <summary>A write that bypasses the gateways is copied like any other.</summary>
    DirectWritesIgnored,

    /// <summary>An old copy is deleted although a client has written to it.</summary>
    OldCopyNotCompared,

    /// <summary>The copy of a deleted topic stays on the target.</summary>
    DeletedTopicKept,

    /// <summary>The producers of transactional ids get no ids on the target.</summary>
    ProducersNotMoved,

    /// <summary>Gateways show the target's leader epochs as they are.</summary>
    EpochsNotShifted,
}

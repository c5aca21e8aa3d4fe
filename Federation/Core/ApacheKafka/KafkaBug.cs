namespace Federation.Core.ApacheKafka;

/// <summary>Mistakes that tests switch on, to show that the simulation finds them.</summary>
internal enum KafkaBug
{
    None,

    /// <summary>Batches have no producer id, so Kafka accepts a delayed one again.</summary>
    BatchesRepeatable,

    /// <summary>The old home reports its end offsets while gateways still write.</summary>
    GatewaysNotAwaited,

    /// <summary>A mirror that has the old home's end offsets becomes the home, whichever records it has.</summary>
    DrainNotCompared,

    /// <summary>A replica with records that the home lacks is deleted without a fork.</summary>
    ForkDeleted,

    /// <summary>A mirror keeps the topic's own timestamp type.</summary>
    TimestampsReplaced,
}

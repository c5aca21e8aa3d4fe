using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Private API between the brokers of a cluster: carries one message of the metadata quorum. A request without a message only asks whether the node has
/// metadata; that decides which broker forms the quorum of a new cluster. Nodes of other clusters get INCONSISTENT_CLUSTER_ID.
/// </summary>
[KafkaMessage(ApiKey.ClusterPeer, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class ClusterPeerRequest
{
    [Field("0+", Meaning = Meaning.ClusterId)]
    public string ClusterId { get; set; } = "";

    /// <summary>The node id that the sender expects the receiver to have.</summary>
    [Field("0+", Meaning = Meaning.BrokerId)]
    public int NodeId { get; set; }

    [Field("0+", Meaning = Meaning.Opaque)]
    public ReadOnlyMemory<byte> Message { get; set; }

    /// <summary>The ids of the controllers that the sender was started with, in ascending order. All nodes need the same.</summary>
    [Field("0+", Tag = 0, Tagged = "0+")]
    public List<int> Controllers { get; set; } = [];

    /// <summary>The number of the sender's region.</summary>
    [Field("0+", Tag = 1, Tagged = "0+")]
    public int RegionSlot { get; set; } = -1;

    // Release d0d43aa has used tag 2 here, and tags 0 and 1 in the answer.
}

/// <summary>The answer to <see cref="ClusterPeerRequest"/>.</summary>
[KafkaMessage(ApiKey.ClusterPeer, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class ClusterPeerResponse
{
    [Field("0+")]
    public short ErrorCode { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
    public string? ErrorMessage { get; set; }

    /// <summary>Whether the node has metadata: from this cluster's quorum, or from the time when it was a single broker.</summary>
    [Field("0+")]
    public bool HasMetadata { get; set; }

    [Field("0+", Meaning = Meaning.Opaque)]
    public ReadOnlyMemory<byte> Message { get; set; }
}

using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Private API of our broker: from now on, the broker accepts producers' writes for topics with <see cref="AlterHomeRequest.NeedsLease"/> only as this request
/// says. Times are on the broker's own monotonic clock, which the sender reads first, with an empty request. So neither a slow network nor a frozen sender can
/// make a lease longer.
/// </summary>
[KafkaMessage(ApiKey.GrantLease, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class GrantLeaseRequest
{
    /// <summary>From the broker's last response. A request for an earlier start of the broker, or an empty one, changes nothing.</summary>
    [Field("0+", Meaning = Meaning.Opaque)]
    public Guid Incarnation { get; set; }

    /// <summary>When the lease ends: <see cref="GrantLeaseResponse.Clock"/> and the duration.</summary>
    [Field("0+")]
    public long ValidUntil { get; set; }

    /// <summary>The topics that the lease is for.</summary>
    [Field("0+", Meaning = Meaning.TopicId)]
    public List<Guid> Topics { get; set; } = [];

    /// <summary>Proves that the request comes from a machine of the federation (<c>LinkProof</c>).</summary>
    [Field("0+", Tag = 0, Tagged = "0+", Meaning = Meaning.Secret)]
    public ReadOnlyMemory<byte> Proof { get; set; }
}

/// <summary>The answer to <see cref="GrantLeaseRequest"/>.</summary>
[KafkaMessage(ApiKey.GrantLease, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class GrantLeaseResponse
{
    /// <summary>Differs after each start of the broker.</summary>
    [Field("0+", Meaning = Meaning.Opaque)]
    public Guid Incarnation { get; set; }

    /// <summary>The broker's monotonic clock, in units of 100 ns.</summary>
    [Field("0+")]
    public long Clock { get; set; }

    /// <summary>CLUSTER_AUTHORIZATION_FAILED if the lease was not granted, because the request lacks the proof.</summary>
    [Field("0+", Tag = 0, Tagged = "0+")]
    public short ErrorCode { get; set; }
}

using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Private API of our broker: appends a record to a bundle's commit log, and is answered as a produce request with acks=all. PRODUCER_FENCED: the bundle has left this
/// cluster and returned since the sender's <see cref="HomeSince"/>. After all other errors, the record may be in the log, and the request may be repeated.
/// </summary>
[KafkaMessage(ApiKey.AppendCommit, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class AppendCommitRequest
{
    [Field("0+", Meaning = Meaning.TopicId)]
    public Guid TopicId { get; set; }

    /// <summary>See <see cref="CommitLogValue.HomeSince"/>.</summary>
    [Field("0+")]
    public long HomeSince { get; set; }

    /// <summary>An encoded <see cref="CommitLogValue"/>.</summary>
    [Field("0+", Meaning = Meaning.Opaque)]
    public ReadOnlyMemory<byte> Value { get; set; }

    /// <summary>Proves that the request comes from a machine of the federation (<c>LinkProof</c>).</summary>
    [Field("0+", Meaning = Meaning.Secret)]
    public ReadOnlyMemory<byte> Proof { get; set; }
}

/// <summary>The answer to <see cref="AppendCommitRequest"/>.</summary>
[KafkaMessage(ApiKey.AppendCommit, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class AppendCommitResponse
{
    [Field("0+")]
    public short ErrorCode { get; set; }

    /// <summary>The record's offset.</summary>
    [Field("0+")]
    public long Offset { get; set; } = -1;
}

using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Private API of our broker: the empty logs of a topic that this broker leads continue after the records that the bucket has, at their offsets. Other logs stay as they
/// are, so it can be repeated. Send it to every broker.
/// </summary>
[KafkaMessage(ApiKey.RestoreLogs, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class RestoreLogsRequest
{
    /// <summary>Zero for no topic.</summary>
    [Field("0+", Meaning = Meaning.TopicId)]
    public Guid TopicId { get; set; }

    /// <summary>First makes the bucket this cluster's, if it belongs to another one.</summary>
    [Field("0+")]
    public bool TakesOver { get; set; }

    /// <summary>Proves that the request comes from a machine of the federation (<c>LinkProof</c>).</summary>
    [Field("0+", Meaning = Meaning.Secret)]
    public ReadOnlyMemory<byte> Proof { get; set; }
}

/// <summary>The answer to <see cref="RestoreLogsRequest"/>. The broker waits a few seconds for the store before it answers.</summary>
[KafkaMessage(ApiKey.RestoreLogs, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class RestoreLogsResponse
{
    [Field("0+")]
    public short ErrorCode { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
    public string? ErrorMessage { get; set; }

    /// <summary>The log end offset of each partition, by number; -1 if this broker does not lead it, or has not read its manifest yet.</summary>
    [Field("0+")]
    public List<long> LogEndOffsets { get; set; } = [];
}

using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Commits or aborts a transaction. From version 5, each end raises the epoch of the producer (KIP-890).</summary>
[KafkaMessage(ApiKey.EndTxn, MessageKind.Request, Versions = "0-5", Flexible = "3+")]
public sealed partial class EndTxnRequest
{
    [Field("0+", Meaning = Meaning.TransactionalId)]
    public string TransactionalId { get; set; } = "";

    [Field("0+", Meaning = Meaning.ProducerId)]
    public long ProducerId { get; set; }

    [Field("0+")]
    public short ProducerEpoch { get; set; }

    [Field("0+")]
    public bool Committed { get; set; }
}

/// <summary>The answer to <see cref="EndTxnRequest"/>.</summary>
[KafkaMessage(ApiKey.EndTxn, MessageKind.Response, Versions = "0-5", Flexible = "3+")]
public sealed partial class EndTxnResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("0+")]
    public short ErrorCode { get; set; }

    [Field("5+", Meaning = Meaning.ProducerId)]
    public long ProducerId { get; set; } = -1;

    [Field("5+")]
    public short ProducerEpoch { get; set; } = -1;
}

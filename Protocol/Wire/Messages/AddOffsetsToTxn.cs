using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Adds the partition that stores a group's offsets to a transaction.</summary>
[KafkaMessage(ApiKey.AddOffsetsToTxn, MessageKind.Request, Versions = "0-4", Flexible = "3+")]
public sealed partial class AddOffsetsToTxnRequest
{
    [Field("0+", Meaning = Meaning.TransactionalId)]
    public string TransactionalId { get; set; } = "";

    [Field("0+", Meaning = Meaning.ProducerId)]
    public long ProducerId { get; set; }

    [Field("0+")]
    public short ProducerEpoch { get; set; }

    [Field("0+", Meaning = Meaning.GroupId)]
    public string GroupId { get; set; } = "";
}

/// <summary>The answer to <see cref="AddOffsetsToTxnRequest"/>.</summary>
[KafkaMessage(ApiKey.AddOffsetsToTxn, MessageKind.Response, Versions = "0-4", Flexible = "3+")]
public sealed partial class AddOffsetsToTxnResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("0+")]
    public short ErrorCode { get; set; }
}

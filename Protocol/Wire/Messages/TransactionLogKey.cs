using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Key of a record in __transaction_state. The record type, 0, comes before it.</summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "none")]
public sealed partial class TransactionLogKey
{
    [Field("0", Meaning = Meaning.Opaque)]
    public string TransactionalId { get; set; } = "";
}

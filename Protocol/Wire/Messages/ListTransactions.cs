using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Lists the transactional ids of one broker (KIP-664).</summary>
[KafkaMessage(ApiKey.ListTransactions, MessageKind.Request, Versions = "0-2", Flexible = "0+")]
public sealed partial class ListTransactionsRequest
{
    [Field("0+", Meaning = Meaning.Opaque)]
    public List<string> StateFilters { get; set; } = [];

    [Field("0+", Meaning = Meaning.ProducerId)]
    public List<long> ProducerIdFilters { get; set; } = [];

    [Field("1+")]
    public long DurationFilter { get; set; } = -1;

    [Field("2+", Nullable = "2+", Meaning = Meaning.Opaque)]
    public string? TransactionalIdPattern { get; set; }
}

/// <summary>The answer to <see cref="ListTransactionsRequest"/>.</summary>
[KafkaMessage(ApiKey.ListTransactions, MessageKind.Response, Versions = "0-2", Flexible = "0+")]
public sealed partial class ListTransactionsResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("0+")]
    public short ErrorCode { get; set; }

    [Field("0+", Meaning = Meaning.Opaque)]
    public List<string> UnknownStateFilters { get; set; } = [];

    [Field("0+")]
    public List<ListedTransaction> TransactionStates { get; set; } = [];

    [KafkaStruct]
    public sealed partial class ListedTransaction
    {
        [Field("0+", Meaning = Meaning.TransactionalId)]
        public string TransactionalId { get; set; } = "";

        [Field("0+", Meaning = Meaning.ProducerId)]
        public long ProducerId { get; set; }

        [Field("0+", Meaning = Meaning.Opaque)]
        public string TransactionState { get; set; } = "";
    }
}

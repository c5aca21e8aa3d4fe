using Federation.Core.Connections;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Federation.Core.TenantMoves;

/// <summary>
/// Decides a gateway's answers to transactional producers that still have their id from before a move. The new cluster would answer with an error that ends them. They get their
/// new id where the protocol has a place for one: from EndTxn (KIP-890), or from InitProducerId after an error that makes them abort (KIP-360). The coordinator fences that id as
/// usual if another instance starts. No transaction was open at the switch, so a commit can only be a repetition. Pure.
/// </summary>
public static class MovedProducers
{
    private const short FirstEndWithId = 5;
    private const short FirstAbortableProduce = 11;
    private const short FirstAbortableCommit = 4;

    /// <summary>The answer to a request with the tenant's names: a message, or an error for all its parts. Null if the cluster has to answer.</summary>
    public static (IWireMessage? Answer, ErrorCode Error)? Decide(Arrival arrival, IWireMessage request, short version) => arrival.Ids.IsEmpty ? null : request switch
    {
        ProduceRequest { TransactionalId: { } name, TopicData: [{ PartitionData: [{ Records.Memory: { Length: >= RecordBatchHeader.SizeBytes } batch }, ..] }, ..] }
            when Find(arrival, name, new RecordBatchHeader(batch.Span).ProducerId, new RecordBatchHeader(batch.Span).ProducerEpoch) is not null =>
            (null, version >= FirstAbortableProduce ? ErrorCode.TransactionAbortable : ErrorCode.InvalidTxnState),
        AddPartitionsToTxnRequest add when Find(arrival, add.V3AndBelowTransactionalId, add.V3AndBelowProducerId, add.V3AndBelowProducerEpoch) is not null =>
            (null, ErrorCode.UnknownProducerId),
        AddOffsetsToTxnRequest add when Find(arrival, add.TransactionalId, add.ProducerId, add.ProducerEpoch) is not null => (null, ErrorCode.UnknownProducerId),
        TxnOffsetCommitRequest commit when version >= FirstAbortableCommit && Find(arrival, commit.TransactionalId, commit.ProducerId, commit.ProducerEpoch) is not null =>
            (null, ErrorCode.TransactionAbortable),
        InitProducerIdRequest { TransactionalId: { } name } init when Find(arrival, name, init.ProducerId, init.ProducerEpoch) is not null =>
            (new InitProducerIdResponse { ProducerId = arrival.Ids[name].ProducerId, ProducerEpoch = arrival.Ids[name].Epoch }, ErrorCode.None),
        EndTxnRequest end => Decide(arrival, end, version),
        _ => null,
    };

    /// <summary>
    /// The same for a known client. After an error from AddOffsetsToTxn, librdkafka neither asks for a new id nor sends EndTxn. So it gets
    /// the error one request later. It then sends an abort, and asks for a new id if that fails too. Other clients would end there.
    /// </summary>
    public static (IWireMessage? Answer, ErrorCode Error)? Decide(
        Arrival arrival, IWireMessage request, short version, ClientSoftware client) => request switch
    {
        _ when arrival.Ids.IsEmpty || !client.IsLibrdkafka() => Decide(arrival, request, version),
        AddOffsetsToTxnRequest add when Find(arrival, add.TransactionalId, add.ProducerId, add.ProducerEpoch) is not null =>
            (new AddOffsetsToTxnResponse(), ErrorCode.None),
        TxnOffsetCommitRequest commit when version < FirstAbortableCommit
            && Find(arrival, commit.TransactionalId, commit.ProducerId, commit.ProducerEpoch) is not null =>
            (null, ErrorCode.UnknownProducerId),
        EndTxnRequest { Committed: false } abort when version < FirstEndWithId
            && Find(arrival, abort.TransactionalId, abort.ProducerId, abort.ProducerEpoch) is not null =>
            (null, ErrorCode.UnknownProducerId),
        _ => Decide(arrival, request, version),
    };

    private static (IWireMessage? Answer, ErrorCode Error)? Decide(Arrival arrival, EndTxnRequest end, short version)
    {
        // From this version on, the end of a transaction has raised the epoch.
        var (getsId, same) = (version >= FirstEndWithId, Find(arrival, end.TransactionalId, end.ProducerId, end.ProducerEpoch));
        var isRepeated = (getsId ? Find(arrival, end.TransactionalId, end.ProducerId, end.ProducerEpoch + 1) : same)?.HasCommitted == end.Committed;
        if (!isRepeated && (same is null || end.Committed))
        {
            return same is null ? null : (null, getsId ? ErrorCode.TransactionAbortable : ErrorCode.UnknownProducerId);
        }

        var next = arrival.Ids[end.TransactionalId];
        return (getsId ? new EndTxnResponse { ProducerId = next.ProducerId, ProducerEpoch = next.Epoch } : new EndTxnResponse(), ErrorCode.None);
    }

    private static FormerProducer? Find(Arrival arrival, string name, long producerId, int epoch) =>
        arrival.Ids.GetValueOrDefault(name)?.Formers.FirstOrDefault(former => former.ProducerId == producerId && former.Epoch == epoch);
}

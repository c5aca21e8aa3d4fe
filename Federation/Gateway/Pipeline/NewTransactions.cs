using Federation.Core.Homes;
using Federation.Gateway.Apis;
using Federation.Gateway.Connections;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Pipeline;

/// <summary>
/// Holds the requests that would begin a transaction in a topic or a bundle during its planned move, and lets those of open transactions
/// pass. So an application whose transactions overlap comes to a point where it has none. See <see cref="TransactionWait"/>.
/// </summary>
internal static class NewTransactions
{
    // From these versions on, the requests add their partitions to the transaction themselves (KIP-890).
    private const short FirstAddingProduce = 12;
    private const short FirstAddingOffsetCommit = 5;

    /// <summary>Whether a request can add something that is moving to a transaction.</summary>
    public static bool MayWait(GatewayRequest r) => r.Connection.Homes.AreMoving && IdOf(r) is { } id && IsMoving(r, id, TopicsOf(r));

    /// <summary>Returns false if the request still has to wait after the longest hold.</summary>
    public static async ValueTask<bool> WaitAsync(GatewayRequest r)
    {
        if (!MayWait(r) || await MayBeOpenAsync(r, IdOf(r)!).ConfigureAwait(false))
        {
            return true;
        }

        var (id, topics) = (IdOf(r)!, TopicsOf(r).ToList());
        await r.Connection.Moves.WhileAsync(_ => IsMoving(r, id, topics), MoveStep.LongestHold, r.Closed).ConfigureAwait(false);
        return !IsMoving(r, id, topics);
    }

    private static bool IsMoving(GatewayRequest r, string id, IEnumerable<string> topics) =>
        r.Connection.Image is { } image && TransactionWait.MovesOf(image, id, topics).Any();

    /// <summary>Whether a move may be waiting for this transaction. Only its coordinator knows that.</summary>
    private static async ValueTask<bool> MayBeOpenAsync(GatewayRequest r, string id) =>
        await CoordinatorCalls.DescribeTransactionAsync(r, id).ConfigureAwait(false) is not { ErrorCode: 0 } state
        || (state.TransactionState == "Ongoing" && IsMoving(r, id, state.Topics.Select(static topic => topic.Topic)));

    /// <summary>The cluster's name for the transactional id; null if the request cannot begin a transaction.</summary>
    private static string? IdOf(GatewayRequest r)
    {
        var id = r.Message switch
        {
            AddPartitionsToTxnRequest add => add.V3AndBelowTransactionalId,
            AddOffsetsToTxnRequest add => add.TransactionalId,
            ProduceRequest produce when r.Version >= FirstAddingProduce => produce.TransactionalId,
            TxnOffsetCommitRequest commit when r.Version >= FirstAddingOffsetCommit => commit.TransactionalId,
            _ => null,
        };
        return string.IsNullOrEmpty(id) ? null : r.Tenant.Names.TransactionalIdToCluster(id);
    }

    private static IEnumerable<string> TopicsOf(GatewayRequest r) => r.Message switch
    {
        AddPartitionsToTxnRequest add => add.V3AndBelowTopics.Select(topic => r.Connection.View.Names.TopicToCluster(topic.Name)),
        ProduceRequest produce => produce.TopicData.Select(topic => topic.TopicId == Guid.Empty
            ? r.Connection.View.Names.TopicToCluster(topic.Name)
            : r.Connection.Homes.NameOfMoving(r.Translation.IdToCluster(topic.TopicId))),
        _ => [],
    };
}

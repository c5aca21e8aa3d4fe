using System.Runtime.CompilerServices;
using Federation.Core.TenantMoves;
using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;

namespace Federation.Gateway.Pipeline;

/// <summary>
/// Counts the requests that change something on a cluster, so that moves can wait for them (<see cref="Clusters.WriteFence"/>), and does what the phases of a tenant's move
/// ask of gateways (<see cref="TenantMovePhase"/>). A request that cannot be served closes its connection: all clients retry after that, and find their leaders and coordinators again.
/// </summary>
internal sealed class MoveStep(IRequestStep next) : IRequestStep
{
    // Below the clients' default for request.timeout.ms.
    public static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan EmptyFetch = TimeSpan.FromMilliseconds(200);

    /// <summary>Whether a request has to wait for the switch. Fetches of share groups wait at the brokers, so a move does not wait for those in flight.</summary>
    public static bool IsHeld(GatewayRequest r) => IsHoldable(r.Key) && r.Connection.Moves.IsHeld;

    /// <summary>Lets a request wait for the switch. Later requests of the connection must wait behind it.</summary>
    public static ValueTask WhileHeldAsync(GatewayRequest r) => IsHoldable(r.Key) ? r.Connection.Moves.WhileAsync(static moves => moves.IsHeld, LongestHold, r.Closed) : default;

    public ValueTask<Answer> RunAsync(GatewayRequest r) => IsChange(r.Key) ? ChangeAsync(r)
        : r.Key == ApiKey.Fetch && r.Connection.Moves.AreReadsPaused ? FetchNothingAsync(r)
        : IsHeld(r) ? new(Answer.Close)
        : next.RunAsync(r);

    private static bool IsHoldable(ApiKey api) => IsChange(api) || api is ApiKey.ShareFetch or ApiKey.ShareAcknowledge;

    private static bool IsChange(ApiKey api) => api is ApiKey.Produce or ApiKey.OffsetCommit or ApiKey.OffsetDelete or ApiKey.DeleteGroups or ApiKey.AlterShareGroupOffsets
        or ApiKey.DeleteShareGroupOffsets or ApiKey.InitProducerId or ApiKey.AddPartitionsToTxn or ApiKey.AddOffsetsToTxn or ApiKey.TxnOffsetCommit or ApiKey.EndTxn
        or ApiKey.WriteTxnMarkers or ApiKey.CreateTopics or ApiKey.DeleteTopics or ApiKey.CreatePartitions or ApiKey.DeleteRecords or ApiKey.AlterConfigs
        or ApiKey.IncrementalAlterConfigs or ApiKey.AlterPartitionReassignments;

    private static async ValueTask<Answer> FetchNothingAsync(GatewayRequest r)
    {
        await r.Connection.Moves.WhileAsync(static moves => moves.AreReadsPaused, EmptyFetch, r.Closed).ConfigureAwait(false);
        return r.Write(Apis.FetchApi.Nothing());
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<Answer> ChangeAsync(GatewayRequest r)
    {
        var (connection, answer) = (r.Connection, Answer.Close);
        using (connection.Homes.Fence?.Enter(connection.TenantName) ?? default)
        {
            // In this order: the record that ends the hold also changes the cluster.
            if (!connection.Moves.IsHeld && !connection.HasMoved())
            {
                var decided = MovedProducers.Decide(connection.Moves.Arrival, r.Message!, r.Version, connection.Software);
                if (!connection.Moves.Arrival.Ids.IsEmpty && r.Key != ApiKey.Produce && connection.Software.IsLibrdkafka())
                {
                    _ = connection.Producer.WatchAsync(r.Key, isFormer: decided is not null, r.Closed);
                }

                answer = decided is not (var own, var error) ? await next.RunAsync(r).ConfigureAwait(false)
                    : own is null ? r.Api.Refuse(r, error, "the tenant has moved to another cluster: abort the transaction, and continue")
                    : r.Write(own);
            }
        }

        // The producer would begin its next transaction. If its connection is closed meanwhile, it repeats the request, and MovedProducers answers.
        if (r.HasEndedTransaction && connection.Moves.IsDraining)
        {
            await connection.Moves.WhileAsync(static moves => moves.IsDraining, LongestHold, r.Closed).ConfigureAwait(false);
            if (connection.HasMoved())
            {
                answer.Frame?.Dispose();
                return Answer.Close;
            }
        }

        return answer;
    }
}

using Federation.Core.Clients;
using Federation.Core.Fetching;
using Federation.Gateway.Connections;
using Federation.Gateway.Pipeline;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Steering;

/// <summary>
/// Lets a client whose region is another one see this gateway as a broker that leads and coordinates nothing. What any broker answers, such
/// as Metadata, comes from that region's cluster. So all gateways give the client the same answer.
/// </summary>
internal sealed class AwayStep(IRequestStep next) : IRequestStep
{
    /// <summary>Onboarding checks each region's own cluster.</summary>
    public const string OnboardingId = "federation-onboarding";

    /// <summary>How long a question waits for a failover if its region does not answer. It is below tuned request timeouts.</summary>
    private static readonly TimeSpan FailoverWait = TimeSpan.FromSeconds(3);

    /// <summary>The first version of Metadata with an error for the whole answer.</summary>
    private const short FirstWithError = 13;

    /// <summary>Whether the routes apply to a request. HTTP and gRPC clients choose their region, but must not split a group.</summary>
    public static bool IsRouted(TenantConnection connection, RequestHeader header) => header.ClientId != OnboardingId
        && (!connection.Software.IsOwn() || (ApiKey)header.ApiKey is ApiKey.ShareGroupHeartbeat or ApiKey.ShareFetch);

    public ValueTask<Answer> RunAsync(GatewayRequest r)
    {
        var route = r.Connection.Route;
        if (route.Place is not { } place || !IsRouted(r.Connection, r.Header))
        {
            return next.RunAsync(r);
        }

        if (!place.IsAway)
        {
            // Clients try their other brokers only if this one closes the connection.
            return route.IsCutOff ? new(Answer.Close) : next.RunAsync(r);
        }

        return r.Key switch
        {
            ApiKey.Produce or ApiKey.Fetch or ApiKey.ListOffsets or ApiKey.OffsetForLeaderEpoch or ApiKey.DeleteRecords
                or ApiKey.DescribeProducers or ApiKey.WriteTxnMarkers => new(RefuseAsLeader(r, place.Region)),
            ApiKey.JoinGroup or ApiKey.SyncGroup or ApiKey.Heartbeat or ApiKey.LeaveGroup or ApiKey.OffsetCommit
                or ApiKey.ConsumerGroupHeartbeat or ApiKey.ShareGroupHeartbeat or ApiKey.AddPartitionsToTxn or ApiKey.AddOffsetsToTxn
                or ApiKey.TxnOffsetCommit or ApiKey.EndTxn => new(r.Api.Refuse(r, ErrorCode.NotCoordinator, reason: null)),
            ApiKey.ShareFetch or ApiKey.ShareAcknowledge => new(Answer.Close),
            _ => AskElsewhereAsync(r, place),
        };
    }

    /// <summary>A fetch within a session names only the partitions that have changed, so the client has to send all again.</summary>
    private static Answer RefuseAsLeader(GatewayRequest r, string region) =>
        r.Key == ApiKey.Fetch && !ClientFetches.IsFull(r.Read<FetchRequest>())
            ? r.Write(new FetchResponse { ErrorCode = (short)ErrorCode.FetchSessionIdNotFound })
            : r.Api.Refuse(r, ErrorCode.NotLeaderOrFollower, $"region {region} serves this client");

    private async ValueTask<Answer> AskElsewhereAsync(GatewayRequest r, ClientPlace place)
    {
        var (route, isQuestion) = (r.Connection.Route, r.Key is ApiKey.Metadata or ApiKey.FindCoordinator);
        try
        {
            if (route.Elsewhere(place) is { } other && await ForwardAsync(r, other).ConfigureAwait(false) is { Frame: not null } answer)
            {
                return answer;
            }
        }
        catch (IOException) when (isQuestion || RetriableErrorOf(r) is not null)
        {
            // After a closed connection, the client would first try the gateways of the region that is lost.
        }

        bool IsUnchanged() => route.Place?.Region == place.Region;
        await r.Connection.Moves.WhileAsync(_ => isQuestion && IsUnchanged(), FailoverWait, r.Closed).ConfigureAwait(false);
        if (isQuestion && !IsUnchanged())
        {
            return await RunAsync(r).ConfigureAwait(false);
        }

        return RetriableErrorOf(r) is { } error
            ? r.Api.Refuse(r, error, $"region {place.Region} serves this client, and does not answer")
            : Answer.Close;
    }

    /// <summary>
    /// librdkafka forgets the brokers that it has learned when its last connection closes, so it gets an error. Null for other libraries:
    /// they would take a failed Metadata answer for the state of their topics, although their region may still serve them.
    /// </summary>
    private static ErrorCode? RetriableErrorOf(GatewayRequest r) => r.Key switch
    {
        _ when !r.Connection.Software.IsLibrdkafka() => null,
        ApiKey.Metadata when r.Version >= FirstWithError => ErrorCode.RequestTimedOut,
        ApiKey.FindCoordinator => ErrorCode.CoordinatorNotAvailable,
        ApiKey.InitProducerId => ErrorCode.CoordinatorLoadInProgress,
        _ => null,
    };

    private async ValueTask<Answer> ForwardAsync(GatewayRequest r, TenantConnection other)
    {
        await other.Cluster.ReachAsync(r.Closed).ConfigureAwait(false);
        using var forwarded = r.For(other);

        // Without a gateway of that region, the answer would name this one.
        var canAnswer = other.Cluster.Apis?.Serves((short)r.Key, forwarded.UpstreamVersion) == true
            && !forwarded.Brokers.Has(other.View.NodeId) && !other.HasMoved();
        return canAnswer ? await next.RunAsync(forwarded).ConfigureAwait(false) : Answer.Close;
    }
}

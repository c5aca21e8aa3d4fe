using System.Security.Cryptography;
using Federation.Core.Fetching;
using Federation.Core.Terms;
using Federation.Gateway.Connections;
using Federation.Gateway.Grants;
using Federation.Gateway.Upstream;
using Federation.Gateway.Zones;
using Kernel;
using Kernel.Machines;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Reply = Federation.Gateway.Connections.UpstreamReply<Protocol.Wire.Messages.FetchResponse>;

namespace Federation.Gateway.Apis;

/// <summary>
/// Sends a connection's fetches to the brokers. The gateway answers as soon as one broker has records, and does not wait for the others, which hold their answers for
/// up to MaxWaitMs. Their requests stay open, and the client's next fetch takes them over. Serves one fetch at a time.
/// </summary>
internal sealed class FetchGather(ClientFetches fetches, Translation translation) : IDisposable
{
    /// <summary>
    /// A broker answers in order, so after a seek the next request waits for the open one. Longer waits are therefore divided. This is the default of fetch.max.wait.ms.
    /// </summary>
    private const int MaxOpenMs = 500;

    private readonly Dictionary<BrokerFetches, OpenRequest> _open = [];
    private FetchZones _zones;

    public ClientFetches Fetches => fetches;

    /// <summary>How the session's partitions were translated.</summary>
    public Translation Translation => translation;

    /// <summary>The leader epochs with which the session's partitions were translated; null before its first fetch.</summary>
    public TenantEpochs? Epochs { get; set; }

    /// <summary>Serves a fetch. The request and the response have the cluster's names. After an exception, this can only be disposed.</summary>
    /// <param name="replies">Gets the brokers' answers, which the caller disposes when the response was sent.</param>
    public async ValueTask<FetchResponse> RunAsync(GatewayRequest r, FetchRequest request, List<Reply> replies)
    {
        Begin(r, request);
        var response = new FetchResponse();
        var (hasNews, answered, refused, bytes) = (fetches.HasRedirects, 0, 0, 0L);

        // Only the first batch of a response may exceed MaxBytes (KIP-74), but each broker returns one. An answer that does not fit waits for the next fetch.
        while (Arrived(room: bytes == 0 ? long.MaxValue : request.MaxBytes - bytes) is var arrived && (arrived is not null || (!hasNews && IsWaiting())))
        {
            if (arrived is null)
            {
                await Task.WhenAny(_open.Values.Select(static open => open.Answer)).ConfigureAwait(false);
                continue;
            }

            _open.Remove(arrived, out var open);
            var (outcome, reply) = await TakeAsync(arrived, open).ConfigureAwait(false);

            // A broker that throttles answers at once (KIP-219), and the client has to learn that.
            var hasWaitLeft = open.IsTakenOver || (open.IsDivided && (r.Connection.Clock.Monotonic - open.Sent).TotalMilliseconds >= MaxOpenMs / 2);
            if (outcome == FetchOutcome.AskAgain || (outcome == FetchOutcome.Nothing && hasWaitLeft && reply?.Message.ThrottleTimeMs is null or 0))
            {
                reply?.Dispose();
                Ask(r, arrived, request);
                continue;
            }

            hasNews |= outcome == FetchOutcome.News;
            answered++;
            if (reply is not null)
            {
                replies.Add(reply);
                bytes += outcome == FetchOutcome.News ? RecordBytes(reply) : 0;
                refused += reply.Message.ErrorCode == 0 ? 0 : 1;
                response.ThrottleTimeMs = Math.Max(response.ThrottleTimeMs, reply.Message.ThrottleTimeMs);
                response.NodeEndpoints.AddRange(reply.Message.NodeEndpoints);
            }
        }

        var topics = fetches.Respond();
        if (refused > 0 && refused == answered && !IsWaiting())
        {
            return new() { ErrorCode = replies[0].Message.ErrorCode, ThrottleTimeMs = response.ThrottleTimeMs };
        }

        (response.Responses, response.SessionId) = (topics, fetches.SessionId);
        return response;
    }

    /// <summary>Ends the sessions with the brokers, and disposes this.</summary>
    public void End(GatewayRequest r)
    {
        foreach (var broker in fetches.Brokers)
        {
            End(r, broker);
        }
    }

    /// <summary>Lets the open requests run out. Their answers are released when they arrive.</summary>
    public void Dispose()
    {
        foreach (var open in _open.Values)
        {
            _ = DropAsync(open.Answer);
        }

        _open.Clear();
    }

    private static UpstreamBroker? Find(GatewayRequest r, BrokerFetches broker) => r.Cluster.Broker(broker.Address.NodeId) is { } found && found.Address == broker.Address ? found : null;

    private static long RecordBytes(Reply? reply) => RecordPaths.BytesOf(reply?.Message);

    private static async Task DropAsync(Task<Reply?> answer)
    {
        try
        {
            (await answer.ConfigureAwait(false))?.Dispose();
        }
        catch (Exception e) when (e is IOException or WireFormatException)
        {
            // No client waits for it.
        }
    }

    // When it returns, all requests are in the queues to their brokers.
    private void Begin(GatewayRequest r, FetchRequest request)
    {
        _zones = ZoneReads.Of(r, request);
        fetches.Update(request, request.SessionEpoch == 0 ? RandomNumberGenerator.GetInt32(1, int.MaxValue) : 0);
        foreach (var ended in fetches.Route(r.Cluster.Routes, r.Connection.AnyBroker()?.Address ?? new(-1, "", 0), _zones))
        {
            End(r, ended);
        }

        foreach (var broker in fetches.Brokers)
        {
            if (_open.TryGetValue(broker, out var open))
            {
                _open[broker] = open with { IsTakenOver = true };
            }
            else
            {
                Ask(r, broker, request);
            }
        }
    }

    private void Ask(GatewayRequest r, BrokerFetches broker, FetchRequest request)
    {
        if (broker.IsEmpty)
        {
            return;
        }

        // Each broker that is asked gets a share of the limits, but always returns at least one whole batch. The shares of all brokers of the cluster together fit
        // into the bytes that a connection may hold. Otherwise, a broker that still waits for data for an earlier fetch would block the others.
        var asked = fetches.Brokers.Count(static other => !other.IsEmpty);
        var part = fetches.NextRequest(broker, request);
        part.MaxBytes = Math.Min(request.MaxBytes / asked, Limits.MaxHeldAnswerBytes / Math.Max(asked, r.Cluster.Routes.Brokers.Count));
        part.MinBytes = request.MinBytes <= 0 ? request.MinBytes : Math.Max(1, request.MinBytes / asked);

        // Our followers serve only fetches with a rack. A leader in another zone could answer one with a redirect.
        part.RackId = _zones.Zone is { } zone && r.Cluster.Routes.ZoneOf(broker.Address.NodeId) == zone ? zone : "";
        var now = r.Connection.Clock.Monotonic;
        var leftMs = (int)Math.Max(0, request.MaxWaitMs - Math.Floor((now - _zones.Now).TotalMilliseconds));

        // After a shorter wait, a broker would return fewer than MinBytes.
        var isDivided = leftMs > MaxOpenMs && request.MinBytes == 1 && asked > 1;
        part.MaxWaitMs = isDivided ? MaxOpenMs : leftMs;
        var answer = Find(r, broker) is { } upstream ? r.FetchAsync(upstream, part) : default;
        _open.Add(broker, new(answer.AsTask(), now, isDivided));
    }

    private async ValueTask<(FetchOutcome Outcome, Reply? Reply)> TakeAsync(BrokerFetches broker, OpenRequest open)
    {
        try
        {
            var reply = await open.Answer.ConfigureAwait(false);
            return (fetches.Take(broker, reply?.Message), reply);
        }
        catch (IOException) when (open.IsTakenOver)
        {
            // The fetch for which it was sent has been answered, so the client has no request whose outcome is unknown.
            ClientFetches.Lose(broker);
            return (FetchOutcome.AskAgain, null);
        }
    }

    private void End(GatewayRequest r, BrokerFetches broker)
    {
        if (_open.Remove(broker, out var open))
        {
            _ = DropAsync(open.Answer);
        }

        if (broker.ClosingRequest() is { } closing && Find(r, broker) is { } upstream)
        {
            _ = DropAsync(r.AskAsync<FetchResponse>(upstream, closing).AsTask());
        }
    }

    /// <summary>The broker with the oldest request whose answer has arrived and fits. So all brokers get their turn.</summary>
    private BrokerFetches? Arrived(long room)
    {
        (BrokerFetches? Broker, Instant Sent) oldest = default;
        foreach (var (broker, open) in _open)
        {
            if (open.Answer.IsCompleted && (oldest.Broker is null || open.Sent < oldest.Sent)
                && (room == long.MaxValue || !open.Answer.IsCompletedSuccessfully || RecordBytes(open.Answer.Result) <= room))
            {
                oldest = (broker, open.Sent);
            }
        }

        return oldest.Broker;
    }

    private bool IsWaiting() => _open.Keys.Any(static broker => !broker.IsEmpty);

    /// <param name="IsDivided">It has only a part of the client's wait. It is repeated, unless the broker answers long before that part is over.</param>
    /// <param name="IsTakenOver">It was sent for an earlier fetch of the client, and has used that fetch's wait.</param>
    private readonly record struct OpenRequest(Task<Reply?> Answer, Instant Sent, bool IsDivided, bool IsTakenOver = false);
}

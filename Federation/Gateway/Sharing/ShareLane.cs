using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Federation.Gateway.Grants;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Sharing;

/// <summary>
/// The gateway's share session with one broker, for one client's session. Its requests run one after the other, and may outlast the client's request. After a failure, the
/// next one opens a new session. Only the request that holds the client's session calls it.
/// </summary>
/// <param name="group">The tenant's name of the group.</param>
internal sealed class ShareLane(int nodeId, string group, string member, FetchedRecords fetched)
{
    // Clients get no errors about leaders, because the gateway stays their leader. So the gateway waits before it asks again.
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    private HashSet<SharedPartition> _partitions = [];
    private Translation? _translation;
    private int _epoch;

    public int NodeId => nodeId;

    /// <summary>Completes when all requests have ended. Never fails.</summary>
    public Task Work { get; private set; } = Task.CompletedTask;

    /// <summary>Whether the broker may have a session.</summary>
    public bool IsOpen => !Work.IsCompleted || _epoch > 0;

    /// <summary>Fetches into the session's <see cref="FetchedRecords"/>.</summary>
    /// <param name="request">Has the limits, and no partitions.</param>
    public Task Fetch(GatewayRequest r, ShareFetchRequest request, HashSet<SharedPartition> partitions) => Work = FetchAsync(Work, r, request, partitions);

    /// <summary>Returns the answer with the tenant's names; null if it is unknown whether the broker has got the request. Never fails.</summary>
    public Task<ShareAcknowledgeResponse?> AcknowledgeAsync(GatewayRequest r, List<ShareAcknowledgeRequest.AcknowledgeTopic> topics, bool isRenewal, bool isLast)
    {
        var acknowledging = AcknowledgeAsync(Work, r, new() { GroupId = group, MemberId = member, Topics = topics, IsRenewAck = isRenewal }, isLast);
        Work = acknowledging;
        return acknowledging;
    }

    private static bool IsElsewhere(short error) => (ErrorCode)error is ErrorCode.NotLeaderOrFollower or ErrorCode.LeaderNotAvailable or ErrorCode.FencedLeaderEpoch;

    private static bool IsSessionLost(short error) => (ErrorCode)error is ErrorCode.ShareSessionNotFound or ErrorCode.InvalidShareSessionEpoch;

    private async Task FetchAsync(Task earlier, GatewayRequest r, ShareFetchRequest request, HashSet<SharedPartition> partitions)
    {
        await earlier.ConfigureAwait(false);
        var reply = await SendFetchAsync(r, request, partitions).ConfigureAwait(false);
        var answers = reply?.Message.Responses ?? [];
        var moved = reply is null ? [.. partitions.Select(static p => p.TopicId).Distinct()] : answers.Where(static topic => topic.Partitions.Exists(
            static p => IsElsewhere(p.ErrorCode) || (ErrorCode)p.ErrorCode is ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition)).Select(static topic => topic.TopicId).ToList();
        moved.ForEach(topic => ShareSession.ForgetLeaders(r, topic));
        answers.ForEach(static topic => topic.Partitions.RemoveAll(static p => p.AcquiredRecords.Count == 0 && (p.ErrorCode == 0 || IsElsewhere(p.ErrorCode))));
        var hasRecords = answers.Exists(static topic => topic.Partitions.Exists(static p => p.AcquiredRecords.Count > 0));
        if (reply is not null && !IsSessionLost(reply.Message.ErrorCode))
        {
            r.Connection.Quota?.Stored(r.Header.ClientId, reply.Message.DeadLetterBytes);
            fetched.Add(new(nodeId, reply, r.Connection.Clock.Monotonic, r.Granted));
        }
        else
        {
            reply?.Dispose();
        }

        if (!hasRecords && (moved.Count > 0 || _epoch == 0))
        {
            await Task.Delay(RetryPause, r.Connection.Clock.Provider).ConfigureAwait(false);
        }
    }

    private async Task<ShareAcknowledgeResponse?> AcknowledgeAsync(Task earlier, GatewayRequest r, ShareAcknowledgeRequest request, bool isLast)
    {
        await earlier.ConfigureAwait(false);
        if (_epoch == 0 && request.Topics.Count > 0)
        {
            // The broker has no locks of this member. It still knows best which error each partition gets.
            (await SendFetchAsync(r, new() { MaxBytes = 0 }, []).ConfigureAwait(false))?.Dispose();
        }

        request.ShareSessionEpoch = isLast ? ShareSessions.LastEpoch : _epoch;
        using var reply = _epoch == 0 ? null : await SendAsync<ShareAcknowledgeResponse>(r, request, static response => response.ErrorCode).ConfigureAwait(false);
        _epoch = isLast ? 0 : _epoch;
        return reply?.Message;
    }

    private Task<UpstreamReply<ShareFetchResponse>?> SendFetchAsync(GatewayRequest r, ShareFetchRequest request, HashSet<SharedPartition> partitions)
    {
        // The broker's session must not keep a topic that is no longer shared, or the id of a replica that was created again.
        (_epoch, _translation) = (_translation?.Topics == r.Translation.Topics ? _epoch : 0, r.Translation);
        var known = _epoch == 0 ? [] : _partitions;
        (request.GroupId, request.MemberId, request.ShareSessionEpoch, request.TenantPrefix, _partitions) = (group, member, _epoch, r.Tenant.Names.Prefix, partitions);
        request.HoldsDeadLetters = r.Connection.Quota?.MayStore(r.Header.ClientId) == false;
        request.Topics = [.. partitions.Except(known).GroupBy(static p => p.TopicId).Select(topic => new ShareFetchRequest.FetchTopic
        {
            TopicId = topic.Key,
            Alias = r.Attached.ByClusterId(r.Translation.IdToCluster(topic.Key))?.Alias ?? "",
            Partitions = [.. topic.Select(static p => new ShareFetchRequest.FetchPartition { PartitionIndex = p.Index })],
        })];
        request.ForgottenTopicsData = [.. known.Except(partitions).GroupBy(static p => p.TopicId, static p => p.Index)
            .Select(static topic => new ShareFetchRequest.ForgottenTopic { TopicId = topic.Key, Partitions = [.. topic] })];
        return SendAsync<ShareFetchResponse>(r, request, static response => response.ErrorCode);
    }

    /// <summary>A broker that fails does not close the client's connection: that would end the client's deliveries from the other brokers too.</summary>
    private async Task<UpstreamReply<TResponse>?> SendAsync<TResponse>(GatewayRequest r, IWireMessage request, Func<TResponse, short> errorOf)
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        UpstreamReply<TResponse>? reply = null;
        try
        {
            r.ToCluster(request);
            reply = r.Cluster.Broker(nodeId) is { } broker ? await r.AskFirstAsync<TResponse>(broker, request, r.Version).ConfigureAwait(false) : null;
            if (reply is not null)
            {
                r.ToTenant(reply.Message);
            }
        }
        catch (Exception e) when (e is IOException or WireFormatException or OverflowException or ForeignNameException or ObjectDisposedException)
        {
            reply?.Dispose();
            reply = null;
        }

        _epoch = reply is null || errorOf(reply.Message) != 0 ? 0 : _epoch == int.MaxValue ? 1 : _epoch + 1;
        return reply;
    }
}

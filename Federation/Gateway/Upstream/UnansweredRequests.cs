using Kernel.Machines;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Upstream;

/// <summary>
/// The requests of one connection that its broker has not answered. Decides whether the oldest one has waited for so long that the connection must be dead. A
/// broker answers in the order of the requests, so the time of a request starts when the one before it was answered. Not thread-safe.
/// </summary>
internal sealed class UnansweredRequests
{
    /// <summary>A fetch may take this much longer, because its answer may have 55 MiB.</summary>
    private const int LargeAnswerMs = 10_000;

    /// <summary>The time for a request without an answer (acks=0). The broker may throttle the client because of it, but cannot say for how long.</summary>
    private const int OneWayMs = 60_000;

    /// <summary>How much longer an answer may take than its request says. Less than the 30 s after which Java clients give up.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(20);

    /// <summary>How long a request waits for a region that is probably lost. The client can then send it to the new home.</summary>
    public static readonly TimeSpan LostAfter = TimeSpan.FromSeconds(1);

    private readonly Queue<(Instant SentAt, TimeSpan MayTake)> _requests = new();

    /// <summary>When the broker reads the next request: at its last answer, or later if it throttles the client.</summary>
    private Instant _readsAt;

    /// <summary>The rebalance timeout in the last JoinGroup, because SyncGroup does not have it. At first, the default of Kafka's consumers.</summary>
    private int _rebalanceMs = 300_000;

    /// <summary>Adds a request that is sent now.</summary>
    public void Sent(UpstreamRequest request, Instant now)
    {
        if (request.Body is JoinGroupRequest join)
        {
            _rebalanceMs = Math.Max(join.RebalanceTimeoutMs, join.SessionTimeoutMs);
        }

        _requests.Enqueue((now, TimeSpan.FromMilliseconds(Math.Max(0, MayTakeMs(request)))));
    }

    /// <summary>Removes the oldest request, which the broker has answered.</summary>
    /// <param name="throttleMs">How long the broker reads no further request, as the answer says.</param>
    public void Answered(int throttleMs, Instant now)
    {
        _requests.TryDequeue(out _);
        var readsAt = now + TimeSpan.FromMilliseconds(throttleMs);
        _readsAt = readsAt > _readsAt ? readsAt : _readsAt;
    }

    /// <summary>Removes all requests, because a new connection replaces the one on which they were sent.</summary>
    public void Clear() => _requests.Clear();

    /// <summary>Whether the broker should have answered the oldest request long ago.</summary>
    /// <param name="isLost">The broker's region is probably lost, so a short time is enough.</param>
    public bool IsOverdue(Instant now, bool isLost = false) =>
        _requests.TryPeek(out var oldest) && now - (oldest.SentAt > _readsAt ? oldest.SentAt : _readsAt) > (isLost ? LostAfter : oldest.MayTake + Grace);

    /// <summary>How long the broker may wait before it answers, as the request says.</summary>
    private long MayTakeMs(UpstreamRequest request) => request.OneWay ? OneWayMs : request.Body switch
    {
        ProduceRequest produce => produce.TimeoutMs,
        FetchRequest fetch => (long)fetch.MaxWaitMs + LargeAnswerMs,
        ShareFetchRequest fetch => (long)fetch.MaxWaitMs + LargeAnswerMs,
        JoinGroupRequest or SyncGroupRequest => _rebalanceMs,
        ListOffsetsRequest list => list.TimeoutMs,
        CreateTopicsRequest create => create.TimeoutMs,
        DeleteTopicsRequest delete => delete.TimeoutMs,
        CreatePartitionsRequest extend => extend.TimeoutMs,
        AlterPartitionReassignmentsRequest reassign => reassign.TimeoutMs,
        DeleteRecordsRequest cut => cut.TimeoutMs,
        _ => 0,
    };
}

using Federation.Gateway.Connections;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Sharing;

/// <summary>
/// Gets the records for one share fetch of a client. All leaders are asked at once, as a consumer asks the brokers of a cluster. The client is answered as soon as one has
/// records, and gets those of the others with its next fetch. A client that limits its records strictly (KIP-1206) must not have more locked for it, so its leaders take turns.
/// </summary>
/// <param name="partitions">Those of the session that the client may read.</param>
internal sealed class ShareGather(GatewayRequest r, ShareSession session, ShareFetchRequest request, HashSet<SharedPartition> partitions)
{
    private const sbyte RecordLimitMode = 1;
    private const long MinFetchBytes = 1024 * 1024;

    // Acknowledgements wait for the fetch before them, so no fetch waits longer at a broker.
    private const int LongestWaitMs = 500;

    // How long a leader waits for records when it is its turn. Records of the others are late by that much.
    private const int TurnWaitMs = 25;

    // A broker that does not answer in this time must not delay the records of the others.
    private static readonly TimeSpan Slack = TimeSpan.FromSeconds(1);

    private readonly bool _isStrict = request.ShareAcquireMode == RecordLimitMode;
    private readonly List<Task> _own = [];
    private int _turns;

    /// <summary>The answers that have records or errors. The caller disposes them.</summary>
    public async Task<List<FetchedPart>> RunAsync()
    {
        var clock = r.Connection.Clock;
        var end = clock.Monotonic + TimeSpan.FromMilliseconds(Math.Max(0, request.MaxWaitMs));
        for (var isFirst = true; !r.Closed.IsCancellationRequested && !r.HaveGrantsChanged; isFirst = false)
        {
            // Lanes that end after this are waited for below, so no answer is missed.
            var busy = session.Lanes.Select(static lane => lane.Work).Where(static work => !work.IsCompleted).ToList();
            if (TakeFetched() is { Count: > 0 } parts)
            {
                return parts;
            }

            await (isFirst ? default : ShareSession.LookUpAsync(r, partitions)).ConfigureAwait(false);
            var started = Start((int)Math.Max(0, (end - clock.Monotonic).TotalMilliseconds), isFirst, busy);
            busy.AddRange(started);
            _own.RemoveAll(static work => work.IsCompleted);
            _own.AddRange(started);
            var limit = end + (_own.Count > 0 ? Slack : TimeSpan.Zero) - clock.Monotonic;
            if (busy.Count == 0 || limit <= TimeSpan.Zero)
            {
                break;
            }

            await ((Task)Task.WhenAny(busy)).WaitAsync(limit, clock.Provider, r.Closed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return TakeFetched();
    }

    /// <summary>Asks leaders that were idle when the fetched answers were taken.</summary>
    private List<Task> Start(int leftMs, bool isFirst, List<Task> busy)
    {
        var leaders = partitions.GroupBy(partition => ShareSession.LeaderOf(r, partition)).OrderBy(static led => led.Key).ToList();
        var idle = leaders.FindAll(led => !busy.Contains(session.LaneTo(led.Key).Work));
        var (waitMs, isDue) = (Math.Min(leftMs, LongestWaitMs), isFirst || leftMs > 0);
        if (_isStrict && leaders.Count > 1)
        {
            // First each leader is asked without waiting.
            var isFirstRound = _turns < leaders.Count;
            (waitMs, isDue) = (isFirstRound ? 0 : Math.Min(waitMs, TurnWaitMs), (isDue || isFirstRound) && idle.Count > 0 && !_own.Exists(busy.Contains));
            idle = isDue ? [idle[(session.Turn++ & int.MaxValue) % idle.Count]] : [];
            _turns += idle.Count;
        }

        // Many clients that read slowly would otherwise fill the gateway's memory. Brokers always return at least one batch.
        var bytes = Math.Min(Math.Min(request.MaxBytes, r.MaxAnswerBytes ?? long.MaxValue), Math.Clamp(r.Tenant.Answers.Left / 4, MinFetchBytes, Limits.MaxHeldAnswerBytes / 2));
        return !isDue ? [] : idle.ConvertAll(led => session.LaneTo(led.Key).Fetch(
            r,
            new()
            {
                MaxWaitMs = waitMs,
                MinBytes = Math.Min(request.MinBytes, 1),
                MaxBytes = (int)Math.Max(1, bytes / leaders.Count),
                MaxRecords = request.MaxRecords,
                BatchSize = request.BatchSize,
                ShareAcquireMode = request.ShareAcquireMode,
            },
            [.. led]));
    }

    /// <summary>A fetch that has waited at the broker can have records from after the sharing of its topic has ended.</summary>
    private bool IsRevoked(FetchedPart part, Guid topicId) => !part.Granted.IsEmpty && r.Tenant.TopicIds.Decrypt(topicId) is var id
        && part.Granted.ByAliasId(id) is not null && r.Tenant.Attachments.Granted.ByAliasId(id) is null;

    /// <summary>Leaves out answers without content, and those whose locks have expired while the client did not fetch.</summary>
    private List<FetchedPart> TakeFetched()
    {
        var parts = new List<FetchedPart>();
        while (!(_isStrict && parts.Count > 0) && session.Fetched.Take() is { } part)
        {
            var response = part.Reply.Message;
            response.Responses.RemoveAll(topic => IsRevoked(part, topic.TopicId));
            session.LockTimeoutMs = response.AcquisitionLockTimeoutMs > 0 ? response.AcquisitionLockTimeoutMs : session.LockTimeoutMs;
            if ((r.Connection.Clock.Monotonic - part.At).TotalMilliseconds < session.LockTimeoutMs
                && (response.ErrorCode != (short)ErrorCode.None || response.Responses.Exists(static topic => topic.Partitions.Count > 0)))
            {
                parts.Add(part);
            }
            else
            {
                part.Reply.Dispose();
            }
        }

        return parts;
    }
}

using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Threading.Channels;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Partitions;
using Broker.Node.Replication;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;
using Tests.Unit.Storage;
using Tests.Unit.Transport;

namespace Tests.Unit.Partitions;

/// <summary>The fetch requests of a follower. The test answers them as the leader.</summary>
public sealed class ReplicaFetcherTests : IAsyncDisposable
{
    private const int Leader = 1;
    private const int Follower = 2;

    private readonly Channel<Asked> _requests = Channel.CreateUnbounded<Asked>();
    private readonly Pauses _pauses = new();
    private readonly FaultyStorage _disk = new();
    private readonly TestServer _leader;
    private readonly PartitionTable _table;
    private readonly Topic _topic;
    private readonly FetcherSettings _settings;
    private readonly ReplicaFetcher _fetcher;
    private long _brokerEpoch;

    public ReplicaFetcherTests()
    {
        _leader = new TestServer(Handle);
        _table = new PartitionTable(new PartitionTableOptions(
            PartitionWorld.LogDirectory, FlushMode.Batch, new Clock(new ManualTime()), NullLogger.Instance, Storage: _disk)
        {
            NodeId = Follower,
        });
        var partition = new PartitionImage { Replicas = [Leader, Follower], InSync = [Leader, Follower], Leader = Leader };
        _topic = _table.Put(
            new TopicImage(PartitionWorld.TopicId, "t", [partition, partition], ImmutableSortedDictionary<string, string>.Empty), new LogSettings(), leaderEpoch: 0);
        var address = new BrokerEndPoint("PLAIN", "127.0.0.1", _leader.Server.EndPoint.Port);
        _settings = new FetcherSettings(Follower, () => Volatile.Read(ref _brokerEpoch), _ => address, new Clock(_pauses), NullLogger.Instance)
        {
            AnswerWithin = Frames.Patience,
        };
        _fetcher = new ReplicaFetcher(Leader, _settings);
    }

    [Fact]
    public async Task A_partition_with_an_error_is_not_in_the_fetch_session_until_the_pause_is_over()
    {
        _fetcher.Add(_topic.Find(0)!);
        var first = await NextAsync();
        Assert.Equal("fetch 0, forget ", first.Text);
        first.Answer(0, ErrorCode.NotLeaderOrFollower);
        var endPause = await _pauses.NextAsync();

        // During the pause, the fetcher sends no request until it has another partition.
        _fetcher.Add(_topic.Find(1)!);
        Assert.Equal("fetch 1, forget 0", (await NextAsync()).Text);

        endPause();
        Assert.Equal("fetch 0, forget ", (await NextAsync()).Text);
    }

    /// <summary>A leader first adds a request's partitions to the session, and then removes the forgotten ones. It would remove a partition that is in both lists.</summary>
    [Fact]
    public async Task No_request_forgets_a_partition_that_it_fetches()
    {
        _fetcher.Add(_topic.Find(0)!);
        (await NextAsync()).Answer(0, ErrorCode.NotLeaderOrFollower);
        var endPause = await _pauses.NextAsync();
        endPause();
        Assert.Equal("fetch 0, forget ", (await NextAsync()).Text);
    }

    [Fact]
    public async Task A_change_waits_until_the_leader_has_opened_a_fetch_session()
    {
        _fetcher.Add(_topic.Find(0)!);
        var first = await NextAsync();
        _fetcher.Add(_topic.Find(1)!);
        first.Answer(0, ErrorCode.NotLeaderOrFollower);
        Assert.Equal((0, 7), (first.SessionId, (await NextAsync()).SessionId));
    }

    /// <summary>
    /// A broker that restarts fetches before it is registered. The controller accepts no ISR change with its old broker epoch, so each leader must learn the new
    /// one for each partition.
    /// </summary>
    [Fact]
    public async Task A_new_broker_epoch_reaches_the_leader_of_every_partition()
    {
        _fetcher.Add(_topic.Find(0)!);
        (await NextAsync()).Answer(0, ErrorCode.None);
        var held = await NextAsync();
        Volatile.Write(ref _brokerEpoch, 9);
        held.Answer(0, ErrorCode.None);
        var next = await NextAsync();
        Assert.Equal((0, 9L, "fetch 0, forget "), (next.SessionId, next.BrokerEpoch, next.Text));
    }

    [Fact]
    public async Task A_throttled_replica_leaves_the_fetch_session_until_it_may_have_more()
    {
        var image = ReplicationThrottleTests.WithRate(Follower, "follower.replication.throttled.rate", "1");
        var late = new PartitionImage { Replicas = [Leader, Follower], InSync = [Leader], Leader = Leader, PartitionEpoch = 1 };
        _table.Put(
            new TopicImage(PartitionWorld.TopicId, "t", [late, late], ImmutableSortedDictionary<string, string>.Empty),
            new LogSettings { ThrottledFollowers = ThrottledReplicas.Parse("*") },
            leaderEpoch: 0);
        var clock = new Clock(_pauses);
        await using var fetcher = new ReplicaFetcher(
            Leader, _settings with { Throttle = ReplicationThrottle.OfFollower(ReplicationThrottleTests.ConfigsOf(Follower), () => image, clock) });
        fetcher.Add(_topic.Find(0)!);
        (await NextAsync()).Answer(0, ErrorCode.None, PartitionWorld.Batch(leaderEpoch: 0));
        Assert.Equal("fetch , forget 0", (await NextAsync()).Text);

        // The operator removes the limit while the replica waits.
        image = ClusterImage.Empty;
        (await _pauses.NextAsync())();
        Assert.Equal("fetch 0, forget ", (await NextAsync()).Text);
    }

    [Fact]
    public async Task A_slow_disk_does_not_look_like_a_silent_leader()
    {
        var time = new FakeTimeProvider();
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var mayEnd = new ManualResetEventSlim();
        await using var fetcher = new ReplicaFetcher(Leader, _settings with { Clock = new Clock(time) });
        _disk.OnSync = _ =>
        {
            begun.TrySetResult();
            mayEnd.Wait();
        };
        try
        {
            fetcher.Add(_topic.Find(0)!);
            (await NextAsync()).Answer(0, ErrorCode.None, PartitionWorld.Batch(leaderEpoch: 0));
            await begun.Task.WaitAsync(Frames.Patience);
            time.Advance(_settings.MaxWait + _settings.AnswerWithin);
        }
        finally
        {
            _disk.OnSync = null;
            mayEnd.Set();
        }

        // On a new connection, the fetch session would begin again.
        Assert.Equal(7, (await NextAsync()).SessionId);
    }

    [Fact]
    public async Task A_silent_leader_is_given_up_although_its_partitions_change_again_and_again()
    {
        var time = new FakeTimeProvider();
        await using var fetcher = new ReplicaFetcher(Leader, _settings with { Clock = new Clock(time) });
        fetcher.Add(_topic.Find(0)!);
        (await NextAsync()).Answer(0, ErrorCode.None);
        var sessions = new List<int> { (await NextAsync()).SessionId };
        for (var i = 0; i < 10 && sessions[^1] != 0; i++)
        {
            time.Advance((_settings.MaxWait + _settings.AnswerWithin) * 0.6);
            fetcher.Add(_topic.Find(0)!);
            var next = NextAsync();
            await Wait.UntilAsync(
                () =>
                {
                    // After a failure, the fetcher pauses for a moment.
                    time.Advance(TimeSpan.FromMilliseconds(10));
                    return next.IsCompleted;
                },
                "the fetcher sends no request");
            sessions.Add((await next).SessionId);
        }

        Assert.Equal(0, sessions[^1]);
    }

    [Fact]
    public async Task No_shared_event_loop_waits_for_the_syncs_of_a_new_log_or_a_truncation()
    {
        var onLoop = new ConcurrentBag<bool>();
        _disk.OnSync = _ => onLoop.Add(Thread.CurrentThread.Name?.StartsWith("transport", StringComparison.Ordinal) == true);
        _fetcher.Add(_topic.Find(0)!);
        (await NextAsync()).Answer(0, ErrorCode.None, PartitionWorld.Batch(leaderEpoch: 0));
        var second = await NextAsync();
        Assert.NotEqual(0, _topic.Find(0)!.LogEndOffset);
        second.Answer(new() { DivergingEpoch = new() { Epoch = 0, EndOffset = 0 } });
        await NextAsync();
        Assert.Equal(0, _topic.Find(0)!.LogEndOffset);
        Assert.Equal([false], onLoop.Distinct());
    }

    [Fact]
    public async Task A_small_append_takes_one_sync_and_wakes_no_thread_of_the_journal()
    {
        _fetcher.Add(_topic.Find(0)!);
        var first = await NextAsync();
        first.Answer(0, ErrorCode.None, PartitionWorld.Batch(leaderEpoch: 0));

        // The first append syncs the new segment, and the second one creates the journal.
        (await NextAsync()).Answer(0, ErrorCode.None, PartitionWorld.Batch(baseOffset: 1, leaderEpoch: 0));
        var third = await NextAsync();
        var threads = new ConcurrentQueue<string?>();
        _disk.OnSync = _ => threads.Enqueue(Thread.CurrentThread.Name);
        third.Answer(0, ErrorCode.None, PartitionWorld.Batch(baseOffset: 2, leaderEpoch: 0));
        await NextAsync();
        Assert.Equal(3, _topic.Find(0)!.LogEndOffset);
        Assert.DoesNotContain("journal", Assert.Single(threads) ?? "", StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        await _fetcher.DisposeAsync();
        await _leader.DisposeAsync();
        await _table.CloseAsync();
    }

    private async Task<Asked> NextAsync() => await _requests.Reader.ReadAsync().AsTask().WaitAsync(Frames.Patience);

    private ValueTask<Answer> Handle(ReceivedFrame frame, CancellationToken closed)
    {
        var reader = new WireReader(frame.Bytes.ToArray());
        frame.Dispose();
        var header = RequestHeader.Read(ref reader);
        var request = new FetchRequest();
        request.Read(ref reader, header.ApiVersion);
        var asked = new Asked(header, request);
        Assert.True(_requests.Writer.TryWrite(asked));
        return new(asked.Answered);
    }

    /// <summary>A fetch request, which waits until the test answers it.</summary>
    private sealed class Asked(RequestHeader header, FetchRequest request)
    {
        private readonly TaskCompletionSource<Answer> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<Answer> Answered => _answer.Task;

        public int SessionId => request.SessionId;

        public long BrokerEpoch => request.ReplicaState.ReplicaEpoch;

        /// <summary>The partitions that the request adds to the fetch session, and those that it removes.</summary>
        public string Text =>
            $"fetch {string.Join(' ', request.Topics.SelectMany(topic => topic.Partitions).Select(partition => partition.Partition))}, " +
            $"forget {string.Join(' ', request.ForgottenTopicsData.SelectMany(topic => topic.Partitions))}";

        public void Answer(int partition, ErrorCode error, byte[]? records = null) =>
            Answer(new() { PartitionIndex = partition, ErrorCode = (short)error, Records = new(records ?? []) });

        public void Answer(FetchResponse.FetchableTopicResponse.PartitionData answer)
        {
            var response = new FetchResponse
            {
                SessionId = 7,
                Responses = [new() { TopicId = PartitionWorld.TopicId, Partitions = [answer] }],
            };
            var writer = new FrameWriter();
            writer.BeginFrame();
            ResponseHeader.Write(writer, ApiKey.Fetch, header.ApiVersion, header.CorrelationId);
            response.Write(writer, header.ApiVersion);
            writer.EndFrame();
            _answer.SetResult(new Answer(writer));
        }
    }

    /// <summary>A clock whose timers fire only when the test ends them.</summary>
    private sealed class Pauses : TimeProvider
    {
        private readonly Channel<Action> _begun = Channel.CreateUnbounded<Action>();
        private readonly ManualTime _silent = new();

        /// <summary>Waits until a pause begins. The result ends it.</summary>
        public async Task<Action> NextAsync() => await _begun.Reader.ReadAsync().AsTask().WaitAsync(Frames.Patience);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            // A timer without a due time is a time limit that has not started, not a pause.
            if (dueTime != Timeout.InfiniteTimeSpan)
            {
                _begun.Writer.TryWrite(() => callback(state));
            }

            return _silent.CreateTimer(callback, state, dueTime, period);
        }
    }
}

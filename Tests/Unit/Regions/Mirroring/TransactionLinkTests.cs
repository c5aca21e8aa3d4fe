using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using Federation.Control.Moves;
using Federation.Control.Verification;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Mirror.Destination;
using Federation.Mirror.Groups;
using Federation.Mirror.Source;
using Hosting;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Control;
using Tests.Unit.Gateway;

namespace Tests.Unit.Mirroring;

/// <summary>Transactions at a home in eu, with a mirror in us: real brokers, the real link, and the calls that control makes in moves and failovers.</summary>
public sealed class TransactionLinkTests : IAsyncLifetime
{
    private const string Topic = "demo.orders";

    private readonly TestView _view = new();
    private readonly ConcurrentDictionary<string, Uri> _links = new();
    private readonly CancellationTokenSource _limit = new(TimeSpan.FromSeconds(60));
    private TestRegion _eu = null!;
    private TestRegion _us = null!;
    private FederatedTopic _topic = null!;
    private Guid _id;

    public async ValueTask InitializeAsync()
    {
        _eu = await TestRegion.StartAsync("eu", _view, _links);
        _us = await TestRegion.StartAsync("us", _view, _links);
        await _eu.CreateTopicAsync(Topic, 1);
        _id = await _eu.TopicIdAsync(Topic);
        _topic = new FederatedTopic(new TenantId("demo"), "orders", 1, _eu.Id, [_us.Id], 1, ImmutableSortedDictionary<string, string>.Empty) { HomeId = _id };
    }

    public async ValueTask DisposeAsync()
    {
        await _us.DisposeAsync();
        await _eu.DisposeAsync();
        _limit.Dispose();
    }

    [Fact]
    public async Task Readers_see_the_same_records_in_both_regions_and_the_logs_are_verified_as_equal()
    {
        await MirrorAsync();
        var (first, second) = (await BeginAsync("first"), await BeginAsync("second"));
        await first.WriteAsync("a");
        await second.WriteAsync("x");
        await first.EndAsync(commit: true);
        await CopiedAsync(3);
        Assert.Equal(["a"], await ReadAsync(_us));

        await first.WriteAsync("b");
        await second.EndAsync(commit: false);
        await first.EndAsync(commit: true);
        await second.WriteAsync("open");
        await CopiedAsync(7);
        Assert.Equal(["a", "b"], await ReadAsync(_eu));
        Assert.Equal(["a", "b"], await ReadAsync(_us));
        Assert.Equal((await _eu.ReadAllAsync(_id, Topic, 0)).Bytes, (await _us.ReadAllAsync(_id, Topic, 0)).Bytes);

        await using LogDigester home = new(new([_eu.Address]), Clock.System), mirror = new(new([_us.Address]), Clock.System);
        var digests = await Task.WhenAll(new[] { home, mirror }.Select(log => log.ReadAsync(new(Topic, 0, 0, long.MaxValue, 1 << 20, ListsBatches: true), _limit.Token)));
        Assert.Equal(digests[0].Batches, digests[1].Batches);
        Assert.Equal(5, digests[1].Batches.Count());
    }

    [Fact]
    public async Task With_an_rpo_of_zero_a_transaction_ends_and_its_marker_waits_for_the_mirror()
    {
        await SetRpoAsync();
        _topic = _topic with { Configs = _topic.Configs.Add("rpo.max", "0") };
        await MirrorAsync();
        var producer = await BeginAsync("first");
        for (var i = 1; i <= 5; i++)
        {
            await producer.WriteAsync("a");
            await producer.EndAsync(commit: true);
            Assert.Equal(2 * i, _us.Broker.Partitions.Find(Topic, 0)!.LastStableOffset);
        }
    }

    [Fact]
    public async Task With_an_rpo_of_zero_a_commit_whose_marker_has_missed_the_failover_is_not_acknowledged()
    {
        var producer = await BeginAsync("first");
        await producer.WriteAsync("a");
        await SetRpoAsync();
        var commit = producer.TryEndAsync(commit: true);
        await UntilAsync(() => ReadAsync(_eu), static values => values.Count > 0);
        await AlterAsync(_eu, new(_us.Id, 2, HomeStep.None, []));
        Assert.Equal(ErrorCode.ProducerFenced, await commit);
    }

    [Fact]
    public async Task A_mirror_on_Apache_Kafka_gets_no_records_of_open_or_aborted_transactions()
    {
        var producer = await BeginAsync("first");
        await producer.WriteAsync("x");
        await producer.EndAsync(commit: false);
        await producer.WriteAsync("open");
        await using var fetches = new BrokerFetches(new([_eu.Address]), _eu.Address, "test", TimeSpan.Zero, 1 << 20, hasTransactions: false);
        var fetched = Assert.IsType<SourceInput.Fetched>(await fetches.FetchAsync(new(1, 1, IsNewSession: true, Set: [new(_id, 0, 0)], Forget: [], MaxBytes: 1 << 20)));
        using var payload = Assert.Single(fetched.Partitions).Payload!;
        Assert.Equal((1, 2), (payload.Range.BaseOffset, payload.Range.NextOffset));

        TransactionSupport unknown = new(new([new("127.0.0.1", Ports.Free())]), "test", Clock.System);
        TransactionSupport own = new(new([_us.Address]), "test", Clock.System);
        Assert.Equal((false, true), (await unknown.AskAsync(_limit.Token), await own.AskAsync(_limit.Token)));
    }

    [Fact]
    public async Task A_move_takes_commits_through_the_fence_and_waits_for_what_stays_open()
    {
        await MirrorAsync();
        var (quick, silent) = (await BeginAsync("quick"), await BeginAsync("silent"));
        await quick.WriteAsync("a");
        await silent.WriteAsync("x");
        var fence = new AlterHomeRequest { TopicId = _id, HomeRegion = "us", FencingEpoch = 1 };
        var waiting = await _eu.AskAsync<AlterHomeRequest, AlterHomeResponse>(fence);
        Assert.Equal((short)ErrorCode.ConcurrentTransactions, waiting.ErrorCode);
        Assert.Equal([quick.Id, silent.Id], waiting.OpenProducerIds);
        await quick.EndAsync(commit: true);
        var cluster = new KafkaHomeCluster([_eu.Address], Clock.System);
        var refused = await cluster.AlterHomeAsync(_id, new(_us.Id, 1, HomeStep.Fenced, []), [], _limit.Token);
        Assert.Equal(ErrorCode.ConcurrentTransactions, refused.Error);
        await silent.EndAsync(commit: true);

        Assert.Equal([4L], (await AlterAsync(_eu, new(_us.Id, 1, HomeStep.Fenced, []))).Ends);

        // The end offsets are final, also if a coordinator repeats a marker.
        var home = _eu.Broker.Partitions.Find(Topic, 0)!;
        Assert.Equal(ErrorCode.None, await home.AppendMarkerAsync(new(quick.Id, 1, IsCommit: true, 0, 2)));
        Assert.Equal(4, home.LogEndOffset);

        await CopiedAsync(4);
        var promoted = await AlterAsync(_us, new(null, 2, HomeStep.Promoted, []));
        Assert.Equal([4L], promoted.Ends);
        Assert.Equal(["a", "x"], await ReadAsync(_us));
    }

    [Fact]
    public async Task A_transaction_that_a_failover_has_aborted_cannot_commit_when_the_home_is_back()
    {
        var producer = await BeginAsync("first");
        await producer.WriteAsync("aborted");
        await AlterAsync(_eu, new(_us.Id, 2, HomeStep.None, []));
        await AlterAsync(_eu, new(null, 3, HomeStep.Promoted, []) { LastFailover = 2 });
        Assert.Equal(ErrorCode.ProducerFenced, await producer.TryEndAsync(commit: true));

        var next = await BeginAsync("first");
        await next.WriteAsync("a");
        await next.EndAsync(commit: true);
        await next.WriteAsync("open");
        Assert.Equal(["a"], await ReadAsync(_eu));
    }

    [Fact]
    public async Task A_transaction_continues_after_a_cancelled_move()
    {
        var producer = await BeginAsync("first");
        await producer.WriteAsync("a");
        await _eu.AskAsync<AlterHomeRequest, AlterHomeResponse>(new() { TopicId = _id, HomeRegion = "us", FencingEpoch = 1 });
        await AlterAsync(_eu, new(null, 2, HomeStep.Promoted, []));
        await producer.WriteAsync("b");
        await producer.EndAsync(commit: true);
        await producer.WriteAsync("open");
        Assert.Equal(["a", "b"], await ReadAsync(_eu));
    }

    [Fact]
    public async Task A_failover_aborts_open_transactions_and_the_fork_brings_back_those_that_were_committed()
    {
        await MirrorAsync();
        var (first, second) = (await BeginAsync("first"), await BeginAsync("second"));
        await first.WriteAsync("a");
        await first.EndAsync(commit: true);
        await first.WriteAsync("b1");
        await second.WriteAsync("x1");
        await CopiedAsync(4);
        Assert.Equal([4L], (await AlterAsync(_us, new(_us.Id, 2, HomeStep.Fenced, []))).Ends);

        // The old home is cut off, and continues.
        await first.WriteAsync("b2");
        await second.WriteAsync("x2");
        await first.EndAsync(commit: true);
        await second.EndAsync(commit: false);
        await first.WriteAsync("c");
        await first.EndAsync(commit: true);
        await first.WriteAsync("open");
        await second.WriteAsync("open");

        var promotion = new HomeTask(null, 2, HomeStep.Promoted, []) { LastFailover = 2 };
        for (var i = 0; i < 2; i++)
        {
            var promoted = await AlterAsync(_us, promotion);
            Assert.Equal([6L], promoted.Ends);
            Assert.Equal([new SkippedRecords(0, 0) { Aborted = new(Transactions: 2, FirstOffset: 2) }], promoted.Skipped);
        }

        Assert.Equal(["a"], await ReadAsync(_us));
        Assert.Equal([2, 1], _us.Broker.Partitions.Find(Topic, 0)!.DescribeProducers().Producers.OrderBy(static p => p.ProducerId).Select(static p => (int)p.Epoch));

        // Back as a mirror, the old home does not wait for its transactions, and its coordinator can forget them.
        Assert.Equal([12L], (await AlterAsync(_eu, new(_us.Id, 2, HomeStep.None, []))).Ends);
        Assert.Equal(ErrorCode.ProducerFenced, await first.TryEndAsync(commit: true));
        await second.EndAsync(commit: false);
        await BeginAsync("first");
        var old = _eu.Broker.Partitions.Find(Topic, 0)!;
        Assert.Equal(12, old.LogEndOffset);

        var kept = new List<byte>();
        old.ReadCommitted(4, batches => kept.AddRange(batches));
        var (range, topic) = (new OffsetRange(0, 4, 12), _topic with { Home = _us.Id, Mirrors = [_eu.Id], FencingEpoch = 2 });
        var fork = new TopicFork(_eu.Id, 2, "orders.fork-2", [range]);
        var cluster = new KafkaHomeCluster([_us.Address], Clock.System);
        Assert.Equal(new(0, Appended: 3, Present: 0), await cluster.ReconcileAsync(topic, fork, range, new FakeRegion("eu") { Fork = [.. kept] }, _limit.Token));
        Assert.Equal(new(0, Appended: 0, Present: 3), await cluster.ReconcileAsync(topic, fork, range, new FakeRegion("eu") { Fork = [.. kept] }, _limit.Token));
        Assert.Equal(["a", "b1", "b2", "c"], await ReadAsync(_us));
    }

    [Theory]
    [InlineData("CreateTime")]
    [InlineData("LogAppendTime")]
    public async Task A_home_on_Kafka_gets_the_records_of_a_fork_once(string timestamps)
    {
        var settings = new IncrementalAlterConfigsRequest { Resources = [new() { ResourceType = 2, ResourceName = Topic }] };
        settings.Resources[0].Configs.Add(new() { Name = "message.timestamp.type", Value = timestamps });
        await _eu.AskAsync<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(settings);
        var batch = new RecordBatchBuilder { ProducerId = 7, ProducerEpoch = 0, BaseSequence = 0 };
        batch.Append(Clock.System.WallMs - 2_000, (byte[]?)null, "a"u8.ToArray());
        batch.Append(Clock.System.WallMs - 1_000, (byte[]?)null, "b"u8.ToArray());

        var (range, topic) = (new OffsetRange(0, 0, 2), _topic with { KafkaReplicas = [new(_eu.Id, _id, IsFilling: false)] });
        var (fork, keeper) = (new TopicFork(_us.Id, 2, "orders.fork-2", [range]), new FakeRegion("us") { Fork = batch.Build() });
        var cluster = new KafkaHomeCluster([_eu.Address], Clock.System);
        Assert.Equal(new(0, Appended: 2, Present: 0), await cluster.ReconcileAsync(topic, fork, range, keeper, _limit.Token));
        Assert.Equal(new(0, Appended: 0, Present: 2), await cluster.ReconcileAsync(topic, fork, range, keeper, _limit.Token));
    }

    [Fact]
    public async Task Only_offsets_of_committed_transactions_follow_to_other_regions()
    {
        var producer = await BeginAsync("first");
        await producer.CommitOffsetAsync(5);
        await using var log = new OffsetsLog(new([_eu.Address]), "test");
        Assert.True(await log.FindAsync());
        Assert.Empty((await log.ReadAsync()).Commits);

        await producer.EndAsync(commit: false);
        await producer.CommitOffsetAsync(7);
        await producer.EndAsync(commit: true);
        var commits = await UntilAsync(async () => (await log.ReadAsync()).Commits, static read => read.Count > 0);
        Assert.Equal(7, Assert.Single(commits).Offset);
    }

    [Fact]
    public async Task Offsets_pass_an_open_transaction_and_the_next_reader_gets_that_one()
    {
        var (slow, fast) = (await BeginAsync("slow"), await BeginAsync("fast"));
        await slow.CommitOffsetAsync(5);
        await fast.CommitOffsetAsync(7);
        await fast.EndAsync(commit: true);
        await using var log = new OffsetsLog(new([_eu.Address]), "test");
        Assert.Equal(7, await NextOffsetAsync(log));

        await slow.CommitOffsetAsync(9);
        Assert.Empty((await log.ReadAsync()).Commits);
        await using var next = new OffsetsLog(new([_eu.Address]), "test");
        log.Positions.ToList().ForEach(position => next.Seek(position.Key, position.Value));
        await slow.EndAsync(commit: true);
        Assert.Equal((9, 9), (await NextOffsetAsync(log), await NextOffsetAsync(next)));
    }

    [Fact]
    public async Task A_prepared_commit_ends_when_its_bundle_has_another_home()
    {
        var create = new CreateTopicsRequest { TimeoutMs = 60_000 };
        create.Topics.Add(new() { Name = $"demo.{CommitLog.NamePrefix}app-", NumPartitions = 1, ReplicationFactor = 1 });
        var log = (await _eu.AskAsync<CreateTopicsRequest, CreateTopicsResponse>(create)).Topics[0].TopicId;
        var producer = await BeginAsync("app-job");
        await producer.CommitOffsetAsync(5);
        var cluster = new KafkaHomeCluster([_eu.Address], Clock.System);
        await cluster.AlterHomeAsync(log, new(_us.Id, 1, HomeStep.Fenced, []), [], _limit.Token);
        var ending = producer.TryEndAsync(commit: true);
        await AwaitStateAsync("PrepareCommit");

        await cluster.AlterHomeAsync(log, new(_us.Id, 2, HomeStep.None, []), [], _limit.Token);
        await AwaitStateAsync("CompleteAbort");
        Assert.NotEqual(ErrorCode.None, await ending);

        Task AwaitStateAsync(string state) => UntilAsync(
            () => _eu.AskAsync<ListTransactionsRequest, ListTransactionsResponse>(new() { StateFilters = [state] }),
            static answer => answer.TransactionStates.Count == 1);
    }

    private async Task<long> NextOffsetAsync(OffsetsLog log)
    {
        Assert.True(await log.FindAsync());
        return (await UntilAsync(async () => (await log.ReadAsync()).Commits, static read => read.Count > 0))[^1].Offset;
    }

    private async Task SetRpoAsync() => await _eu.AskAsync<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(new()
    {
        Resources = [new() { ResourceType = 2, ResourceName = Topic, Configs = [new() { Name = "rpo.max", Value = "0" }] }],
    });

    private async Task MirrorAsync()
    {
        _view.Swap(image => image with { Version = image.Version + 1, Topics = image.Topics.SetItem(_topic.ClusterName, _topic) });
        await _us.Mirror.WaitUntilMirroredAsync(Topic, _limit.Token);
    }

    private async Task CopiedAsync(long end) => await _us.StatusAsync(status => status.Any(partition => partition.CopyLogEnd == end), _limit.Token);

    /// <summary>Repeats a task until the cluster has carried it out, as control does.</summary>
    private Task<HomeAnswer> AlterAsync(TestRegion region, HomeTask task) => UntilAsync(
        () => new KafkaHomeCluster([region.Address], Clock.System).AlterHomeAsync(_id, task, [], _limit.Token), static answer => answer.Error == ErrorCode.None);

    /// <summary>The values that a consumer with read_committed sees.</summary>
    private async Task<List<string>> ReadAsync(TestRegion region)
    {
        var answer = await region.AskAsync<FetchRequest, FetchResponse>(new()
        {
            IsolationLevel = 1, MaxBytes = int.MaxValue, Topics = [new() { TopicId = _id, Partitions = [new() { PartitionMaxBytes = int.MaxValue }] }],
        });
        var partition = answer.Responses[0].Partitions[0];
        Assert.Equal(0, partition.ErrorCode);
        var (aborted, values) = (new AbortedRecords(partition.AbortedTransactions), new List<string>());
        var walk = new RecordBatchReader(partition.Records.Memory.Span);
        while (walk.MoveNext())
        {
            if (!aborted.Contains(walk.Current) && !walk.Header.IsControl)
            {
                using var record = new RecordReader(walk.Current);
                Assert.True(record.MoveNext());
                values.Add(Encoding.UTF8.GetString(record.Value.Span));
            }
        }

        return values;
    }

    private async Task<Producer> BeginAsync(string name)
    {
        var given = await UntilAsync(
            () => _eu.AskAsync<InitProducerIdRequest, InitProducerIdResponse>(new() { TransactionalId = $"demo.{name}", TransactionTimeoutMs = 600_000 }, version: 5),
            static answer => !IsEarly(answer.ErrorCode));
        Assert.Equal(0, given.ErrorCode);
        return new(this, $"demo.{name}", given.ProducerId, given.ProducerEpoch);
    }

    private static bool IsEarly(short error) => (ErrorCode)error
        is ErrorCode.ConcurrentTransactions or ErrorCode.CoordinatorLoadInProgress or ErrorCode.CoordinatorNotAvailable or ErrorCode.NotCoordinator;

    private async Task<T> UntilAsync<T>(Func<Task<T>> ask, Func<T, bool> isDone)
    {
        while (true)
        {
            var answer = await ask();
            if (isDone(answer))
            {
                return answer;
            }

            Assert.False(_limit.IsCancellationRequested, $"the last answer was {answer}");
        }
    }

    /// <summary>A producer in eu, with version 2 of the protocol.</summary>
    private sealed class Producer(TransactionLinkTests test, string name, long id, short epoch)
    {
        private short _epoch = epoch;
        private int _sequence;

        public long Id => id;

        public async Task WriteAsync(string value)
        {
            var builder = new RecordBatchBuilder { ProducerId = id, ProducerEpoch = _epoch, BaseSequence = _sequence++, IsTransactional = true };
            builder.Append(Clock.System.WallMs, NullableBytes.Null, Encoding.UTF8.GetBytes(value));
            var request = new ProduceRequest
            {
                Acks = -1, TimeoutMs = 30_000, TransactionalId = name, TopicData = [new() { TopicId = test._id, PartitionData = [new() { Records = new(builder.Build()) }] }],
            };
            var error = await CallAsync<ProduceRequest, ProduceResponse>(request, 13, static answer => answer.Responses[0].PartitionResponses[0].ErrorCode);
            Assert.Equal(ErrorCode.None, error);
        }

        public async Task CommitOffsetAsync(long offset)
        {
            var request = new TxnOffsetCommitRequest
            {
                TransactionalId = name, GroupId = "demo.group", ProducerId = id, ProducerEpoch = _epoch,
                Topics = [new() { Name = Topic, Partitions = [new() { CommittedOffset = offset }] }],
            };
            Assert.Equal(ErrorCode.None, await CallAsync<TxnOffsetCommitRequest, TxnOffsetCommitResponse>(request, 5, static answer => answer.Topics[0].Partitions[0].ErrorCode));
        }

        public async Task EndAsync(bool commit) => Assert.Equal(ErrorCode.None, await TryEndAsync(commit));

        public Task<ErrorCode> TryEndAsync(bool commit) => CallAsync<EndTxnRequest, EndTxnResponse>(
            new() { TransactionalId = name, ProducerId = id, ProducerEpoch = _epoch, Committed = commit },
            5,
            answer =>
            {
                (_epoch, _sequence) = answer.ErrorCode == 0 ? (answer.ProducerEpoch, 0) : (_epoch, _sequence);
                return answer.ErrorCode;
            });

        private async Task<ErrorCode> CallAsync<TRequest, TResponse>(TRequest request, short version, Func<TResponse, short> errorOf)
            where TRequest : IWireMessage<TRequest>, new()
            where TResponse : IWireMessage<TResponse>, new() =>
            (ErrorCode)await test.UntilAsync(async () => errorOf(await test._eu.AskAsync<TRequest, TResponse>(request, version)), static error => !IsEarly(error));
    }
}

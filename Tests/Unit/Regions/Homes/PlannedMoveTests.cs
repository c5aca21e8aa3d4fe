using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>What a planned move from eu to us waits for: open transactions, and the offsets of groups.</summary>
public sealed class PlannedMoveTests
{
    private readonly RegionMachine _machine = new(Eu, maxCalls: 4);
    private readonly OrdersLedger _ledger = new();
    private readonly List<RegionCall> _calls = [];

    // The topic of each open transaction.
    private readonly Dictionary<string, string> _open = new() { ["demo.job"] = "demo.orders", ["demo.other"] = "demo.local" };
    private readonly Dictionary<RegionId, RegionOffset[]> _offsets = new() { [Eu] = [], [Us] = [] };
    private Instant _now;
    private bool _homeAnswers = true;

    public PlannedMoveTests() => _ = new HomeTasks(_machine, compares: false);

    [Fact]
    public void The_old_home_accepts_writes_until_its_transactions_have_ended()
    {
        Move(seconds: 10);
        Assert.Equal("job", _ledger.Orders.Move!.AwaitedTransaction);
        Assert.Empty(_calls.OfType<RegionCall.AlterHome>());
        Assert.True(_open.Remove("demo.job"));
        Run(seconds: 1);
        Assert.Equal((MovePhase.Draining, null), (_ledger.Orders.Move!.Phase, _ledger.Orders.Move.AwaitedTransaction));
    }

    [Fact]
    public void A_transaction_that_stays_open_is_named_and_holds_back_only_its_own_topic()
    {
        Create("audit");
        var request = Move(seconds: 10);
        Assert.Empty(_calls.OfType<RegionCall.AlterHome>());
        Run(seconds: 11);
        Assert.Contains("the transaction of job stays open", request.Outcomes[1].Refusal, StringComparison.Ordinal);
        Assert.Equal((Eu, null, 2), (_ledger.Orders.Home, _ledger.Orders.Move, _open.Count));
        Assert.Equal(MovePhase.Draining, _ledger.Image.Topics["demo.audit"].Move!.Phase);
    }

    [Fact]
    public void A_second_request_can_tell_a_waiting_move_to_abort()
    {
        Move(seconds: 2);
        Move(seconds: 1, TransactionWait.Aborting);
        Assert.Equal(["demo.other"], _open.Keys);
        Assert.Equal(MovePhase.Draining, _ledger.Orders.Move!.Phase);
        _ledger.Report([5, 5], Us, Us);
        Assert.Equal(["job"], _ledger.Orders.LastMove!.Aborted!);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_failover_waits_for_the_transactions_of_a_home_that_answers(bool acceptsLoss)
    {
        FailOver(seconds: 10, acceptsLoss);
        Assert.Equal((Eu, "job"), (_ledger.Orders.Home, _ledger.Orders.Move?.AwaitedTransaction));
        Assert.True(_open.Remove("demo.job"));
        Run(seconds: 1);
        Assert.Equal((MovePhase.Draining, false), (_ledger.Orders.Move!.Phase, _ledger.Orders.Move.IsFailover));
    }

    [Fact]
    public void A_failover_is_refused_if_the_home_answers_and_a_transaction_stays_open()
    {
        var request = FailOver(seconds: 25);
        Assert.Equal((Eu, null, 2), (_ledger.Orders.Home, _ledger.Orders.Move, _open.Count));
        Assert.Contains("the transaction of job stays open", request.Outcomes[0].Refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void A_failover_stops_waiting_for_transactions_when_the_home_stops_answering()
    {
        FailOver(seconds: 5);
        Assert.Equal(Eu, _ledger.Orders.Home);
        _homeAnswers = false;
        Run(seconds: 2);
        Assert.Equal((Us, true), (_ledger.Orders.Home, _ledger.Orders.Move!.IsFailover));
    }

    [Fact]
    public void Many_moves_share_their_readings()
    {
        _open.Clear();
        Enumerable.Range(0, 50).ToList().ForEach(i => Create($"topic-{i}"));
        Move(seconds: 0);
        Assert.All(_ledger.Image.Topics.Values, static topic => Assert.Equal(MovePhase.Draining, topic.Move!.Phase));
        Assert.Single(_calls.OfType<KafkaCall<ListTransactionsRequest, ListTransactionsResponse>>());
    }

    [Fact]
    public void On_Apache_Kafka_end_offsets_from_before_a_wait_are_not_final()
    {
        _ledger.Do(new FederationCommand.NoteKafkaReplica("demo", "orders", OrdersId, 1, Eu, OrdersId, IsFilling: false));
        _ledger.Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        var late = HomeTask.Of(_ledger.Orders, Eu)!.Report(_ledger.Orders, Eu, [1, 1])!;
        _ledger.Do(new FederationCommand.AwaitTransaction("demo", "orders", 1, Round: 0, "job"));
        Assert.False(_ledger.Orders.IsFencedByGateways());
        _ledger.Do(new FederationCommand.AwaitTransaction("demo", "orders", 1, Round: 1, null));
        _ledger.Do(new FederationCommand.AwaitTransaction("demo", "orders", 1, Round: 0, "job"));
        Assert.True(_ledger.Orders.IsFencedByGateways());
        _ledger.Do(late);
        _ledger.Report([2, 2], Eu);
        Assert.Equal([2L, 2L], _ledger.Orders.Move!.FencedEnds);
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(10, false)]
    [InlineData(200, false)]
    public void A_move_is_complete_when_the_new_home_has_the_last_commit(long stale, bool arrives)
    {
        _open.Clear();
        var last = new RegionOffset("billing", new("demo.orders", 0), 110, HasMembers: false, IsShare: false);
        (_offsets[Eu], _offsets[Us]) = ([last], [last with { Offset = stale, HasMembers = true }]);
        var request = Move(seconds: 1);
        _ledger.Report([5, 5], Us, Us);
        Run(seconds: 10);
        _offsets[Us] = arrives ? [last] : _offsets[Us];
        Run(seconds: 10);
        Assert.Equal(arrives ? 0 : 1, request.MissingOffsets.Count);
        Assert.All(request.MissingOffsets.Values, static why => Assert.Contains("group billing", why, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(10, 1)]
    [InlineData(110, 0)]
    [InlineData(200, 0)]
    public void A_repeated_move_is_not_complete_while_the_new_home_lacks_the_last_commit(long present, int problems)
    {
        _open.Clear();
        var last = new RegionOffset("billing", new("demo.orders", 0), 110, HasMembers: false, IsShare: false);
        (_offsets[Eu], _offsets[Us]) = ([last], [last with { Offset = 10 }]);
        Move(seconds: 1);
        _ledger.Report([5, 5], Us, Us);
        Run(seconds: 20);
        _offsets[Us] = [last with { Offset = present }];
        Assert.Equal(problems, Move(seconds: 20).MissingOffsets.Count);
    }

    [Fact]
    public void A_repeated_move_needs_no_answer_from_the_old_home()
    {
        var driver = new MachineDriver(Us);
        var comparison = new OffsetComparison(driver.Machine, Eu, Us, [_ledger.Orders]) { IsRepeated = true };
        driver.Machine.Start(comparison.Run(TimeSpan.FromSeconds(18)));
        driver.Run(_ledger, seconds: 0, static _ => new RegionFailure("eu is stopped"));
        Assert.True(driver.Machine.IsIdle);
        Assert.Empty(comparison.Problems());
    }

    [Fact]
    public void A_move_waits_for_a_group_with_members_in_both_regions_because_they_may_have_crashed()
    {
        _open.Clear();
        var last = new RegionOffset("billing", new("demo.orders", 0), 110, HasMembers: true, IsShare: false);
        (_offsets[Eu], _offsets[Us]) = ([last], [last with { Offset = 10 }]);
        var request = Move(seconds: 1);
        _ledger.Report([5, 5], Us, Us);
        Run(seconds: 16);
        _calls.Clear();
        Run(seconds: 10);
        Assert.Contains(_calls, static call => call is ReadGroupOffsets);
        Assert.Empty(request.MissingOffsets);
    }

    private void Create(string topic)
    {
        _ledger.Do(new FederationCommand.CreateTopic("demo", topic, 2, "eu", ["us"], new Dictionary<string, string>()));
        _ledger.Do(new FederationCommand.NoteHome("demo", topic, Guid.NewGuid()));
    }

    private MoveRequest Move(int seconds, TransactionWait? wait = null)
    {
        var request = new MoveRequest([.. _ledger.Image.Topics.Values], "us") { AcceptsWait = true, Transactions = wait };
        _machine.Start(request.Run(_machine));
        Run(seconds);
        return request;
    }

    private MoveRequest FailOver(int seconds, bool acceptsLoss = true)
    {
        var request = new MoveRequest([_ledger.Orders], "us") { IsFailover = true, AcceptsLoss = acceptsLoss };
        _machine.Start(request.Run(_machine));
        Run(seconds);
        return request;
    }

    /// <summary>Answers the machine's calls at once, and lets time pass.</summary>
    private void Run(int seconds)
    {
        var (end, calls, outbox) = (_now + TimeSpan.FromSeconds(seconds), new Queue<RegionCall>(), new Outbox<RegionCall>());
        while (true)
        {
            var result = calls.TryDequeue(out var call) ? Answer(call) : null;
            var failure = result as RegionFailure;
            _machine.Step(new(_ledger.Image, null, call, failure is null ? result : null, failure), new(_now, 0), outbox);
            outbox.Effects.ToList().ForEach(calls.Enqueue);
            _calls.AddRange(outbox.Effects);
            outbox.Clear();
            if (calls.Count == 0 && !(_machine.Deadline <= end))
            {
                _now = end;
                return;
            }

            _now = calls.Count == 0 ? _machine.Deadline!.Value : _now;
        }
    }

    private object? Answer(RegionCall call) => call switch
    {
        RegionCall.Execute execute => _ledger.Do(execute.Command),
        RegionCall.AlterHome => new AlterAnswer(ErrorCode.None, null, [5, 5], []),
        RegionCall.CountPartitions => 2,
        RegionCall.ReadReports => new MirrorReports([]),
        RegionCall.ReadReplicas when !_homeAnswers => new RegionFailure("eu is stopped"),
        ReadGroupOffsets read => _offsets[read.Region],
        KafkaCall<MetadataRequest, MetadataResponse> => new MetadataResponse { Brokers = [new() { Host = "broker", Port = 1 }] },
        KafkaCall<ListTransactionsRequest, ListTransactionsResponse> => new ListTransactionsResponse
        {
            TransactionStates = [.. _open.Keys.Select(static id => new ListTransactionsResponse.ListedTransaction { TransactionalId = id })]
        },
        KafkaCall<DescribeTransactionsRequest, DescribeTransactionsResponse> => new DescribeTransactionsResponse
        {
            TransactionStates = [.. _open.Select(static open => new DescribeTransactionsResponse.DescribedTransaction
            {
                TransactionalId = open.Key, TransactionState = "Ongoing", Topics = [new() { Topic = open.Value }],
            })],
        },
        KafkaCall<InitProducerIdRequest, InitProducerIdResponse> init => _open.Remove(init.Request.TransactionalId!),
        _ => null,
    };
}

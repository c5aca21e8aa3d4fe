using Federation.Core.ApacheKafka;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.Homes.FederationCommand;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>The home moves from Apache Kafka in eu to us. All logs end at offset 5, unless a test changes that.</summary>
public sealed class MovesFromKafkaTests
{
    private const string LogName = FederatedBundle.LogPrefix + "app-";

    private readonly OrdersLedger _ledger = new();
    private readonly Dictionary<RegionId, long> _ends = new() { [Eu] = 5, [Us] = 5 };
    private readonly Dictionary<RegionId, long> _committed = new() { [Eu] = 4, [Us] = 4 };
    private readonly List<string?> _fenced = [];
    private readonly DescribeProducersResponse _producers = new();

    public MovesFromKafkaTests() => PutOnKafka(Eu);

    [Theory]
    [InlineData(7, -1_000, true)]
    [InlineData(7, -60_000, false)]
    [InlineData(1L << 61, -1_000, false)]
    public void A_recent_producer_with_an_id_from_the_brokers_cancels_the_move(long id, long lastMs, bool cancels)
    {
        _producers.Topics.Add(new() { Name = "demo.orders", Partitions = [new()] });
        _producers.Topics[0].Partitions[0].ActiveProducers.Add(
            new() { ProducerId = id, LastTimestamp = lastMs, CoordinatorEpoch = -1, CurrentTxnStartOffset = -1 });
        _ledger.Do(new MoveTopic("demo", "orders", "us"));
        Run(Eu, Us);
        Assert.Equal((cancels ? Eu : Us, cancels), (_ledger.Orders.Home, _ledger.Orders.RefusedMove is not null));
    }

    [Theory]
    [InlineData(5)]
    [InlineData(6)]
    public void A_write_after_the_fence_cancels_the_move_and_is_not_taken_for_lost_data(long mirrored)
    {
        _ledger.Do(new MoveTopic("demo", "orders", "us"));
        Run(Eu);
        (_ends[Eu], _ends[Us]) = (6, mirrored);
        Run(Us, Eu);
        Assert.StartsWith("a client writes to demo.orders on eu directly", _ledger.Orders.RefusedMove!.Reason, StringComparison.Ordinal);
        Assert.Equal((Eu, null, 0), (_ledger.Orders.Home, _ledger.Orders.Move, _ledger.Image.ClusterOf(Eu, new("demo")).Incarnation));
    }

    [Fact]
    public void A_home_with_fewer_records_than_its_mirror_is_restored()
    {
        _ends[Us] = 6;
        _ledger.Do(new MoveTopic("demo", "orders", "us"));
        Run(Eu, Us);
        Assert.True(_ledger.Orders.Move!.IsRestore);
    }

    [Theory]
    [InlineData(3, "eu")]
    [InlineData(4, "us")]
    [InlineData(5, "eu")]
    public void A_bundle_moves_only_with_the_exact_offsets_of_its_groups(long copied, string home)
    {
        CreateBundle();
        _committed[Us] = copied;
        _ledger.Do(new MoveTopic("demo", LogName, "us"));
        Run(Eu, Us, Eu);
        Assert.All(_ledger.Image.Topics.Values, topic => Assert.Equal((home, null), (topic.Home.Name, topic.Move)));
    }

    [Fact]
    public void Apache_Kafka_fences_the_earlier_producers_of_a_bundle_that_arrives()
    {
        CreateBundle();
        PutOnKafka(Us);
        _ledger.Do(new MoveTopic("demo", LogName, "us"));
        Run(Eu, Us);
        Assert.Equal("demo.app-job", Assert.Single(_fenced));
    }

    [Theory]
    [InlineData(ErrorCode.None, "us")]
    [InlineData(ErrorCode.NotLeaderOrFollower, "eu")]
    public void Apache_Kafka_becomes_the_home_only_when_the_ledger_has_the_producers_sequences(ErrorCode described, string home)
    {
        PutOnKafka(Us);
        _producers.Topics.Add(new() { Name = "demo.orders", Partitions = [new() { ErrorCode = (short)described }] });
        _producers.Topics[0].Partitions[0].ActiveProducers.AddRange(new[] { 1L << 61, GapMarkers.RecordsProducerId }.Select(static id =>
            new DescribeProducersResponse.TopicResponse.PartitionResponse.ProducerState
            {
                ProducerId = id, LastSequence = 4, CoordinatorEpoch = -1, CurrentTxnStartOffset = -1,
            }));
        _ledger.Do(new MoveTopic("demo", "orders", "us"));
        Run(Eu, Us);
        Assert.Equal(home, _ledger.Orders.Home.Name);
        Assert.Equal(
            home == "us" ? [new LastSequence(0, 1L << 61, 0, 4)] : [],
            _ledger.Image.FormerSequences.Of("demo.orders", nowMs: 0)?.Producers ?? []);
    }

    [Fact]
    public void A_bundle_without_a_cut_gets_no_promise_that_needs_one()
    {
        CreateBundle();
        var strict = new CreateTopic("demo", "app-out", 1, "eu", ["us", "ap"], new Dictionary<string, string> { ["rpo.max"] = "0" });
        FederationCommand[] commands = [strict, new SetFailover("demo", LogName, FailoverMode.Auto)];
        Assert.All(commands, command => Assert.StartsWith(CutRules.NeedsCut, _ledger.Do(command).Message, StringComparison.Ordinal));
    }

    private void CreateBundle()
    {
        Assert.Null(_ledger.Do(new CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us", "ap"])).Message);
        _ledger.Do(new NoteHome("demo", LogName, Guid.NewGuid()));
        PutOnKafka(Eu);
    }

    private void PutOnKafka(RegionId region)
    {
        foreach (var topic in _ledger.Image.Topics.Values)
        {
            _ledger.Do(new NoteKafkaReplica("demo", topic.Name, topic.HomeId!.Value, 1, region, topic.HomeId, IsFilling: false));
        }
    }

    private void Run(params RegionId[] regions)
    {
        foreach (var region in regions)
        {
            var driver = new MachineDriver(region);
            _ = new HomeTasks(driver.Machine, compares: false);
            driver.Run(_ledger, seconds: 9, call => Answer(region, call));
        }
    }

    private object? Answer(RegionId region, RegionCall call) => call switch
    {
        RegionCall.Execute execute => _ledger.Do(execute.Command),
        RegionCall.AlterHome => new AlterAnswer(ErrorCode.None, null, [_ends[region], 5], []),
        RegionCall.CountPartitions => 2,
        RegionCall.Compare compare => compare.Cut,
        RegionCall.ReadReplicas { Region: { } other } => new[] { new ReplicaState(OrdersId, "us", 1, [_ends[other], 5]) },
        ReadGroupOffsets read => new RegionOffset[] { new("app-group", new("demo.orders", 0), _committed[read.Region], true, false) },
        KafkaCall<MetadataRequest, MetadataResponse> => new MetadataResponse
        {
            Brokers = [new() { Host = "broker", Port = 1 }],
            Topics = [new() { Name = "demo.orders", TopicId = OrdersId, Partitions = [new()] }],
        },
        KafkaCall<DescribeProducersRequest, DescribeProducersResponse> => _producers,
        KafkaCall<ListTransactionsRequest, ListTransactionsResponse> => new ListTransactionsResponse
        {
            TransactionStates =
            [
                new() { TransactionalId = "demo.app-job", TransactionState = "Empty" },
                new() { TransactionalId = "demo.other", TransactionState = "Empty" },
            ],
        },
        KafkaCall<DescribeTransactionsRequest, DescribeTransactionsResponse> describe => new DescribeTransactionsResponse
        {
            TransactionStates = describe.Request.TransactionalIds.ConvertAll(
                static id => new DescribeTransactionsResponse.DescribedTransaction { TransactionalId = id, TransactionState = "Empty" }),
        },
        KafkaCall<InitProducerIdRequest, InitProducerIdResponse> init => Fence(init.Request.TransactionalId),
        _ => null,
    };

    private InitProducerIdResponse Fence(string? id)
    {
        _fenced.Add(id);
        return new();
    }
}

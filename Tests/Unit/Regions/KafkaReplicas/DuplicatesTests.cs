using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Protocol.Wire.Messages;
using Tests.Unit.Homes;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.KafkaReplicas;

/// <summary>The mirror of orders in us is on Apache Kafka, which does not know the sequences of its producers.</summary>
public sealed class DuplicatesTests
{
    private static readonly Guid LogId = Guid.NewGuid();

    private readonly OrdersLedger _ledger = new();
    private readonly MachineDriver _driver = new(Ap);
    private readonly KafkaModel _kafka = new();
    private int _producers;

    public DuplicatesTests() =>
        _ledger.Do(new FederationCommand.NoteKafkaReplica("demo", "orders", OrdersId, 1, Us, Guid.NewGuid(), false));

    [Theory]
    [InlineData("us", false, "eu")]
    [InlineData("us", true, "us")]
    [InlineData("ap", false, "ap")]
    public void A_failover_to_it_needs_consent(string to, bool accepts, string home)
    {
        var request = new MoveRequest([_ledger.Orders], to) { IsFailover = true, AcceptsLoss = true, AcceptsDuplicates = accepts };
        Run(request.Run(_driver.Machine));
        Assert.Equal(home, _ledger.Orders.Home.Name);
        if (home != to)
        {
            Assert.True(_ledger.Orders.Move!.IsCancelled);
            Assert.Contains("--accept-duplicates", request.Outcomes[0].Refusal, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(false, "eu")]
    [InlineData(true, "ap")]
    public void A_failover_of_a_bundle_from_it_needs_consent(bool accepts, string home)
    {
        const string Name = "__bundle_commits.app-";
        _ledger.Do(new FederationCommand.CreateBundle("demo", "app", "app-", [], "eu", ["ap"]));
        _ledger.Do(new FederationCommand.NoteHome("demo", Name, LogId));
        _ledger.Do(new FederationCommand.NoteKafkaReplica("demo", Name, LogId, 1, Eu, LogId, false));
        var log = _ledger.Image.Topics[$"demo.{Name}"];
        var request = new MoveRequest([log], "ap") { IsFailover = true, AcceptsLoss = true, AcceptsDuplicates = accepts };
        Run(request.Run(_driver.Machine));
        Assert.Equal(home, _ledger.Image.Topics[log.ClusterName].Home.Name);
        Assert.Equal(!accepts, request.Outcomes[0].Refusal?.Contains("repeat or skip their input", StringComparison.Ordinal) == true);
    }

    [Theory]
    [InlineData(0, Kernel.Limits.MaxMovedSequencesPerTopic, false)]
    [InlineData(0, Kernel.Limits.MaxMovedSequencesPerTopic + 1, true)]
    [InlineData(Kernel.Limits.MaxMovedSequences, 1, true)]
    public void A_planned_move_is_given_up_if_the_ledger_has_no_room_for_them(int stored, int producers, bool isGivenUp)
    {
        _producers = producers;
        _ledger.Image = _ledger.Image with { FormerSequences = FormerSequences.None with { Count = stored } };
        string? reason = null;
        Run(SequenceRules.Store(_driver.Machine, new() { ["demo.orders"] = _kafka.Create("demo.orders", 1).Id }, GiveUp));
        Assert.Equal((isGivenUp, isGivenUp), (reason is not null, _ledger.Image.FormerSequences.Topics.IsEmpty));

        IEnumerable<RegionCall> GiveUp(string why)
        {
            reason = why;
            return [];
        }
    }

    private DescribeProducersResponse Producers()
    {
        var answer = new DescribeProducersResponse { Topics = [new() { Name = "demo.orders", Partitions = [new()] }] };
        for (var id = 0; id < _producers; id++)
        {
            answer.Topics[0].Partitions[0].ActiveProducers.Add(
                new() { ProducerId = id, LastSequence = 3, LastTimestamp = 0, CoordinatorEpoch = -1, CurrentTxnStartOffset = -1 });
        }

        return answer;
    }

    private void Run(IEnumerable<RegionCall> procedure)
    {
        var link = new PartitionMirrorStatus("demo.orders", 0, "eu", "us", MirrorState.Following, 100, 100, 0, null);
        _driver.Machine.Start(procedure);
        _driver.Run(_ledger, seconds: 50, call => call switch
        {
            RegionCall.Execute execute => _ledger.Do(execute.Command),
            KafkaCall<DescribeProducersRequest, DescribeProducersResponse> => Producers(),
            KafkaCall kafka => kafka.SendWith(_kafka),
            RegionCall.ReadReplicas => new ReplicaState[] { new(OrdersId, "eu", 1, [100, 0]) },
            RegionCall.HasTopic => true,
            RegionCall.ReadReports => new MirrorReports([(Us, [link], null), (Ap, [link with { Region = "ap" }], null)]),
            _ => null,
        });
    }
}

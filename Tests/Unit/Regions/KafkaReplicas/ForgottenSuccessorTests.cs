using System.Collections.Immutable;
using Federation.Control;
using Federation.Control.Regions;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Hosting;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using Tests.Unit.Control;
using Replicas = Federation.Core.ApacheKafka.KafkaReplicas;

namespace Tests.Unit.KafkaReplicas;

/// <summary>The ledger is from a backup. Since then, its topic was deleted, and another one was created with that name.</summary>
public sealed class ForgottenSuccessorTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly Guid DeletedId = new(1, 0, 0, new byte[8]);
    private static readonly FederatedTopic Deleted =
        new(new("demo"), "t", 1, Us, [Eu], 1, ImmutableSortedDictionary<string, string>.Empty) { HomeId = DeletedId };

    private readonly KafkaModel _kafka = new();
    private readonly RegionMachine _machine = new(Eu, 4);
    private FederationImage _image = RepairRules.AfterRestore(FederationImage.Empty.WithTopic(Deleted));
    private Instant _now;

    [Fact]
    public void No_mirror_is_created_for_a_topic_that_its_home_lacks()
    {
        var replicas = new Replicas(_machine);
        Run(inHome: []);
        Assert.Empty(_kafka.Topics);
        Assert.Contains("us does not have the control ledger's topic", replicas.Problems[Deleted.ClusterName], StringComparison.Ordinal);
    }

    [Fact]
    public void The_advice_to_delete_a_topic_ends_at_once_with_its_adoption()
    {
        var (successor, replicas) = (_kafka.Create(Deleted.ClusterName, 1), new Replicas(_machine));
        Run(inHome: [new(DeletedId, null, 1, [0])]);
        Assert.Matches("--adopt`.* Otherwise: Save its records, and delete it", replicas.Problems[Deleted.ClusterName]);

        _image = _image.WithTopic(Deleted with { Home = Eu, Mirrors = [Us], HomeId = successor.Id });
        _machine.Step(new(_image, null), new(_now, 0), new());
        Assert.Empty(replicas.Problems);
    }

    [Theory]
    [InlineData("us", true, true)]
    [InlineData("eu", true, true)]
    [InlineData("eu", false, true)]
    [InlineData(null, true, false)]
    public async Task A_deletion_is_refused_if_the_successor_would_stay(string? successorIn, bool homeAnswers, bool isRefused)
    {
        var ledger = new MemoryLedger(Clock.System, _image);
        ledger.Changed += () => ConfirmRemoval(ledger);
        var node = NodeOf(ledger, region => new FakeRegion(region.Name)
        {
            Ids = region == Us && !homeAnswers ? null : [], Existing = region.Name == successorIn ? 1 : 0,
        });
        var outcome = await node.DeleteTopicAsync("demo", "t", CancellationToken.None);
        Assert.Equal(isRefused ? FederationError.Conflict : FederationError.None, outcome.Error);
        Assert.Equal(isRefused, ledger.Image.Topics.ContainsKey(Deleted.ClusterName));
    }

    [Fact]
    public async Task A_node_that_has_yet_to_learn_of_the_restore_reports_that_the_successor_stays()
    {
        var ledger = new MemoryLedger(Clock.System, FederationImage.Empty.WithTopic(Deleted with { HomeId = Guid.NewGuid() }));
        ledger.Fails = _ =>
        {
            ledger.Restore(_image);
            return false;
        };
        var node = NodeOf(ledger, static region => new FakeRegion(region.Name) { Ids = [], Existing = 1 });
        var outcome = await node.DeleteTopicAsync("demo", "t", CancellationToken.None);
        Assert.Equal(FederationError.Conflict, outcome.Error);
        Assert.StartsWith("us has another topic with this name", outcome.Message, StringComparison.Ordinal);
    }

    /// <summary>Apache Kafka does not store the setting, so its report lacks it.</summary>
    [Fact]
    public async Task A_topic_that_is_adopted_on_Kafka_keeps_rpo_max_when_its_home_reports_at_once()
    {
        var ledger = new MemoryLedger(Clock.System);
        Array.ForEach([Eu, Us], region => ledger.Execute(new FederationCommand.JoinRegion(region)));
        var node = NodeOf(ledger, region => region == Eu
            ? new FakeRegion("eu") { Ids = [Guid.NewGuid()], Existing = 1, IsKafka = true }
            : new FakeRegion("us") { Failure = "this ends the wait" });
        var settings = new Dictionary<string, string> { ["rpo.max"] = "0" };
        await node.AdoptTopicAsync(new FederationCommand.CreateTopic("demo", "t", 1, "eu", ["us"], settings), CancellationToken.None);
        ledger.Execute(new FederationCommand.NoteSettings("demo", "t", "eu", new Dictionary<string, string>()));
        Assert.Equal(settings, ledger.Image.Topics[Deleted.ClusterName].Configs.ToDictionary());
    }

    private static ControlNode NodeOf(MemoryLedger ledger, Func<RegionId, IRegionPeer> peerOf) =>
        new(new ControlOptions { Regions = () => [], PeerOf = peerOf, Clock = Clock.System }, ledger);

    private static void ConfirmRemoval(MemoryLedger ledger)
    {
        if (ledger.Image.Leaving.Values.SelectMany(static topic => new[] { Eu, Us }.Except(topic.RemovedFrom)).ToList() is [var next, ..])
        {
            ledger.Execute(new FederationCommand.NoteRemoved("demo", "t", next.Name));
        }
    }

    /// <summary>Lets the region work for four seconds, in which its first attempts fail.</summary>
    private void Run(ReplicaState[] inHome)
    {
        var (outbox, calls) = (new Outbox<RegionCall>(), new Queue<RegionCall>());
        for (var ticks = 0; ticks < 80 || calls.Count > 0;)
        {
            if (!calls.TryDequeue(out var call))
            {
                (ticks, _now) = (ticks + 1, _now + TimeSpan.FromMilliseconds(50));
            }

            var result = call switch
            {
                Federation.Core.ApacheKafka.KafkaCall kafka => kafka.SendWith(_kafka),
                RegionCall.ReadKind => ClusterKind.ApacheKafka,
                RegionCall.ReadReplicas => inHome,
                RegionCall.ReadRecords => (Array.Empty<byte>(), 0L),
                _ => null,
            };
            _machine.Step(new(_image, null, call, result), new(_now, 0), outbox);
            outbox.Effects.ToArray().ToList().ForEach(calls.Enqueue);
            outbox.Clear();
        }
    }
}

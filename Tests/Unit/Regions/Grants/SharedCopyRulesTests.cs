using System.Buffers;
using Federation.Control.Quorum;
using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Clients;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy;
using Federation.Core.TenantMoves;
using Federation.Core.Terms;
using Kernel.Ids;
using Protocol.Wire.Messages;
using Tests.Unit.Homes;
using Tests.Unit.KafkaReplicas;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Grants;

/// <summary>Tenant shop is on eu. Its reader bank is on Apache Kafka, which has a copy of orders.</summary>
public sealed class SharedCopyRulesTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly Guid HomeId = Guid.NewGuid();
    private static readonly Guid KafkaId = Guid.NewGuid();

    private FederationImage _image = FederationImage.Empty;

    public SharedCopyRulesTests() => Accept(
        new JoinRegion(Eu), new CreateTenant("shop", [], null), new CreateTenant("bank", [], null),
        new AddCluster("kafka", "eu", ClusterKind.ApacheKafka, "second", ["broker:9092"], null), new PlaceTenant("bank", "kafka"),
        new CreateTopic("shop", "orders", 1, "eu", [], new Dictionary<string, string>()), new NoteHome("shop", "orders", HomeId),
        new GrantTopic("shop", "orders", "bank"), new AttachTopic("bank", "shop", "orders", "input"),
        Note(new("kafka", "shop.orders", HomeId, IsOnKafka: true)
        {
            KafkaId = KafkaId, State = SharedCopyState.Ready, FencingEpoch = 1, Source = "eu",
        }));

    private FederatedTopic Orders => _image.Topics["shop.orders"];

    private SharedCopy Copy => Assert.Single(_image.SharedCopies.Values);

    private ReplicaEpochs Epochs => new(_image, Orders, "bank", Eu, isUpgraded: true);

    [Fact]
    public void The_fork_of_a_copy_is_not_reported_on_the_cluster_from_which_it_has_moved()
    {
        const string name = "shop.orders.fork-2-458f6313-kafka.of-copy";
        Assert.True(StrayTopics.IsKeptFork(_image, _image.FindCluster("kafka")!, name));

        var topics = ImmutableSortedDictionary<string, MovedTopic>.Empty.Add(name, new(name, HomeId, HomeId, 1, IsMirror: false));
        var old = new OldCopy(1, "kafka", ClusterKind.ApacheKafka, topics, ImmutableSortedDictionary<string, long>.Empty);
        var moved = new MovedTenant(new("shop"), Eu) { OldCopies = [old] };
        _image = _image with { MovedTenants = _image.MovedTenants.Add(MovedTenant.KeyOf(Eu, "shop"), moved) };
        Assert.False(StrayTopics.IsKeptFork(_image, _image.FindCluster("kafka")!, name));
        Assert.True(StrayTopics.IsKeptFork(_image, _image.FindCluster("eu")!, name));
    }

    [Fact]
    public void The_owners_move_does_not_hold_a_copy_that_its_cluster_has_lost()
    {
        var driver = new MachineDriver(Eu);
        driver.Run(new() { Image = _image }, seconds: 0, static _ => null);
        var run = new MoveRun(driver.Machine, new("shop"), new(0, "eu", "kafka", default, ClusterKind.ApacheKafka, new()), default);
        var (copies, target) = (new TopicCopies(run, number: 0), run.Target());
        var entry = new MovedTopic(Copy.Topic, HomeId, HomeId, 1, IsMirror: false);
        Assert.Null(copies.WithSharedCopy(entry, target));

        target.Topics.Add(Copy.Topic, new(Copy.Topic, KafkaId, Replicas: 1, []));
        Assert.Equal(KafkaId, copies.WithSharedCopy(entry, target)?.KafkaId);
    }

    [Fact]
    public void Only_consumers_of_a_replaced_copy_go_back_to_its_first_removed_record()
    {
        var (first, leader) = (Epochs.OfRecord(0), Epochs.OfLeader(0));
        Replace(from: 7);
        var second = Epochs.OfRecord(0);
        Assert.Equal((7, Term.NotTruncated, ReplicaEpochs.Refused), (EndOf(first), EndOf(second), Epochs.ToLeader(leader)));
        Assert.Equal(Term.NotTruncated, Orders.EndOf(partition: 0, epoch: 0));

        Replace(from: 20);
        Assert.Equal((7, 20), (EndOf(first), EndOf(second)));
    }

    [Theory]
    [InlineData("shop", "kafka")]
    [InlineData("bank", "eu")]
    public void Consumers_learn_of_a_replaced_copy_also_after_the_owner_or_the_reader_has_moved(string tenant, string cluster)
    {
        var read = Epochs.OfRecord(0);
        Replace(from: 7);
        Accept(tenant == "shop" ? new TakeOverCopy(tenant, cluster, ClusterKind.ApacheKafka) : new PlaceTenant(tenant, cluster));
        Assert.Null(_image.CopyOn(cluster, "shop.orders"));
        Assert.Equal(7, EndOf(read));
    }

    [Fact]
    public void A_restored_ledger_raises_the_epochs_of_readers_whose_copy_may_have_been_replaced()
    {
        var tenants = EpochShifts.AfterRestore(_image);
        Assert.True(tenants.Find("bank")!.Clients!.ShiftOf("eu") > HomeEpochs.LabelOf(fencingEpoch: 10, slot: 0));
        Assert.Null(tenants.Find("shop")!.Clients);
    }

    [Fact]
    public void A_new_epoch_stops_the_link_and_a_failover_also_the_readers()
    {
        Assert.True(_image.IsCurrent(Copy, Eu));
        Accept(new RaiseEpoch("shop", "orders", 1, "a test"), new RaiseEpoch("shop", "orders", 1, "a repetition"));
        Assert.Equal((2, false, true), (Orders.FencingEpoch, _image.IsCurrent(Copy, Eu), _image.IsReadableOn(Orders, Eu, "kafka")));
        Assert.False(_image.IsReadableOn(Orders with { LastFailover = 2 }, Eu, "kafka"));
        Assert.False(_image.IsReadableOn(Orders with { HomeId = Guid.NewGuid() }, Eu, "kafka"));
    }

    [Fact]
    public void Copy_and_replica_exchange_their_roles_and_a_late_note_cannot_delete_the_replica()
    {
        var late = Note(Copy with { State = SharedCopyState.Deleting });
        Accept(new TakeOverCopy("shop", "kafka", ClusterKind.ApacheKafka));
        Assert.Empty(_image.SharedCopies);
        Assert.Equal(KafkaId, Orders.IdIn(Eu));
        Refuse(late, "has changed");

        Accept(new PlaceTenant("shop", "eu"));
        Assert.Equal((KafkaId, false), (_image.IdOn(Orders, Eu, "kafka"), _image.IsCurrent(Copy, Eu)));
        Refuse(late, "has changed");
    }

    [Fact]
    public void Saved_offsets_stay_until_the_copy_is_ready()
    {
        SavedOffset first = new("bank.a", IsShare: false, 0, 7, null), second = first with { Group = "bank.b" };
        Accept(Note(Copy with { State = SharedCopyState.Filling, Offsets = [first, second] }));
        Accept(Note(Copy with { State = SharedCopyState.Creating, Offsets = [first with { Offset = 5 }] }));
        Assert.Equal([5L, 7L], Copy.Offsets.Select(static saved => saved.Offset));
        Accept(Note(Copy with { State = SharedCopyState.Ready, Offsets = [] }));
        Assert.Empty(Copy.Offsets);
    }

    [Fact]
    public void A_cluster_is_removed_after_its_copies_unless_it_is_lost()
    {
        Accept(new PlaceTenant("bank", "eu"));
        Refuse(new RemoveCluster("kafka"), "copy of the shared topic shop.orders");
        Accept(new RemoveCluster("kafka") { AcceptsLoss = true });
        Assert.Empty(_image.SharedCopies);
    }

    [Fact]
    public void A_reader_cannot_use_its_imported_cluster()
    {
        Accept(new PlaceTenant("bank", "eu"));
        _image = _image with { Clusters = _image.Clusters.SetItem("kafka", _image.Clusters["kafka"] with { Owner = "bank" }) };
        Refuse(new BeginTenantMove("bank", "kafka", default, default, new()), "cannot have the shared topic shop/orders");
        Accept(new DetachTopic("bank", "input"), new PlaceTenant("bank", "kafka"));
        Refuse(new AttachTopic("bank", "shop", "orders", "input"), "cannot have the shared topic shop/orders");
    }

    [Theory]
    [InlineData(null, 1, 2, 3, 4)]
    [InlineData("from offset 2 on", 1, 2)]
    [InlineData("from offset 1 on", 1, 7, 8, 9)]
    [InlineData("--take-over")]
    public void A_copy_without_readers_is_deleted_only_if_the_owner_has_its_records(string? problem, params int[] ofOwner)
    {
        var (source, target) = (ClusterWith(ofOwner), ClusterWith([1, 2, 3]));
        var sourceId = source.Topics.GetValueOrDefault(Copy.Topic)?.Id ?? HomeId;
        Accept(Note(Copy with { KafkaId = target.Topics[Copy.Topic].Id }), new DetachTopic("bank", "input"));
        var ledger = new OrdersLedger { Image = _image.WithTopic(Orders with { KafkaReplicas = [new(Eu, sourceId, IsFilling: false)] }) };
        var driver = new MachineDriver(Eu);
        var keeper = new CopyKeeper(driver.Machine);
        FederationReply Execute(FederationCommand command)
        {
            (var reply, ledger.Image) = FederationLedger.Simulate(ledger.Image, command, default);
            return reply;
        }

        driver.Run(ledger, seconds: 20, call => call switch
        {
            KafkaCall kafka => kafka.SendWith(call.Cluster == "kafka" ? target : source),
            RegionCall.Execute execute => Execute(execute.Command),
            RegionCall.DeleteTopic { Cluster: "kafka" } delete => target.Delete(delete.TopicId) == default ? null : "unknown",
            TenantCall.CopyTopics => Array.Empty<PartitionMirrorStatus>(),
            _ => ClusterKind.ApacheKafka,
        });
        var left = problem is null ? 0 : 1;
        Assert.Equal((left, left, left), (target.Topics.Count, ledger.Image.SharedCopies.Count, keeper.Problems.Count()));
        Assert.All(keeper.Problems, found => Assert.Contains(problem!, found.Text, StringComparison.Ordinal));
    }

    /// <summary>Without values, the cluster lacks the topic.</summary>
    private static KafkaModel ClusterWith(int[] values)
    {
        var cluster = new KafkaModel();
        var log = cluster.Create(values.Length > 0 ? "shop.orders" : "other", partitions: 1).Logs[0];
        Array.ForEach(values, value => log.Produce(ModelLog.BatchOf([(value, 1)], new())));
        return cluster;
    }

    private static NoteSharedCopy Note(SharedCopy copy) => new("shop", Eu, copy, IsDeleted: false);

    private long EndOf(int epoch) => Epochs.EndOf(partition: 0, epoch, found: (-1, -1)).Offset;

    private void Replace(long from)
    {
        _image = _image.WithTopic(Orders with { FencingEpoch = Orders.FencingEpoch + 1 });
        Accept(Note(Copy with { State = SharedCopyState.Filling, Cut = new(Eu, Orders.FencingEpoch, [from]) }));
        Accept(Note(Copy with { State = SharedCopyState.Ready, FencingEpoch = Orders.FencingEpoch }));
    }

    private void Accept(params FederationCommand[] commands)
    {
        foreach (var command in commands)
        {
            (var reply, _image) = FederationLedger.Simulate(_image, command, default);
            Assert.Null(reply.Message);
        }
    }

    private void Refuse(FederationCommand command, string why) =>
        Assert.Contains(why, FederationLedger.Preview(_image, command, default).Message, StringComparison.Ordinal);
}

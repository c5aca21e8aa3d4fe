using Broker.Core.Metadata;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Tests.Unit.Cleaning;
using Tests.Unit.KafkaReplicas;
using Tests.Unit.Metadata;
using Tests.Unit.Partitions;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>The retention was raised at the time 200. An old disk of the home has the earlier one, and all records.</summary>
public sealed class OldSettingsTests
{
    private const string Retention = "retention.ms";
    private const long Raised = 200;

    private readonly OrdersLedger _ledger = new(new() { [Retention] = "1" });
    private readonly MachineDriver _driver = new(Eu);

    public OldSettingsTests() => Note("-1", Own(Raised));

    [Fact]
    public void Each_change_of_a_topics_settings_has_a_later_time_although_the_clock_stands_still()
    {
        var cluster = Ledgers.Started();
        var id = cluster.Create(Ledgers.Topic("t", 1, (Retention, "1"))).Id;
        long After(ConfigChange change)
        {
            cluster.Alter(ConfigResourceType.Topic, "t", change);
            return cluster.Image.Find(id)!.SettingsChangedMs;
        }

        var now = Ledgers.Now.WallMs;
        Assert.Equal(0, After(Ledgers.Set(Retention, "1")));
        Assert.Equal(now, After(Ledgers.Set(Retention, "-1")));
        Assert.Equal(now + 1, After(Ledgers.Delete(Retention)));
        Assert.Equal(now + 1, After(Ledgers.Delete(TopicImage.ChangedConfig)));
        Assert.Equal(now + 1, After(Ledgers.Set(TopicImage.ChangedConfig, "0")));
    }

    [Theory]
    [InlineData(0L, "-1")]
    [InlineData(Raised - 1, "-1")]
    [InlineData(Raised + 1, "1")]
    [InlineData(null, "1")]
    public void The_ledger_takes_no_older_settings(long? changedMs, string expected)
    {
        Note("1", Own(changedMs));
        Assert.Equal(expected, _ledger.Orders.Configs[Retention]);
    }

    [Theory]
    [InlineData(0L, true)]
    [InlineData(Raised, false)]
    [InlineData(null, false)]
    public void A_broker_that_starts_with_older_settings_stays_held_and_is_restored(long? changedMs, bool isRestored)
    {
        var checks = new ReplicaChecks(_driver.Machine, _ledger.Image);
        _driver.Run(_ledger, seconds: 1, call => Answer(call, Own(changedMs)));
        Assert.Equal((isRestored, isRestored), (checks.IsHeld(OrdersId), _ledger.Orders.Move is { IsRestore: true }));
    }

    [Fact]
    public void A_broker_that_starts_first_waits_for_the_entries_that_its_copy_of_the_ledger_lacks()
    {
        var current = _ledger.Image;
        _ledger.Image = current.WithTopic(_ledger.Orders with { SettingsVersion = null });
        _ = new ReplicaChecks(_driver.Machine, _ledger.Image);
        _driver.Run(_ledger, seconds: 1, call =>
        {
            _ledger.Image = call is RegionCall.Execute && _ledger.Orders.SettingsVersion is null ? current : _ledger.Image;
            return Answer(call, Own(changedMs: 0));
        });
        Assert.True(_ledger.Orders.Move?.IsRestore);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(Raised, false)]
    [InlineData(Raised + 1, false)]
    public void A_restore_takes_the_ledgers_settings_if_they_are_newer(long changedMs, bool takes)
    {
        _ledger.Do(RepairRules.Restore(_ledger.Orders, "the home had fewer records"));
        Note("1", Own(changedMs));
        var fenced = Own(changedMs) with { Source = "eu", FencingEpoch = _ledger.Orders.FencingEpoch };
        _driver.Machine.Start(new Gathering(_driver.Machine, _ledger.Orders).Run(fenced.Ends));
        _driver.Run(_ledger, seconds: 1, call => Answer(call, fenced));
        Assert.Equal(takes ? ["-1"] : [], _driver.Calls.OfType<RegionCall.OpenReplica>().Select(open => open.Topic.Configs[Retention]));
    }

    [Fact]
    public void A_restored_ledger_and_a_tenant_that_has_returned_to_the_cluster_are_no_old_disk()
    {
        FederationCommand? RepairIn(FederationImage image) => RepairRules.RepairOfSettings(image, image.Topics["demo.orders"], Eu, Own(0));

        var back = new TenantMove(7, "second", "eu", ClusterKind.Federation, ClusterKind.Federation, new());
        Assert.NotNull(RepairIn(_ledger.Image));
        Assert.Null(RepairIn(RepairRules.AfterRestore(_ledger.Image)));
        Assert.Null(RepairIn(TenantMoveRules.With(_ledger.Image, new(new("demo"), Eu) { Last = back })));
    }

    [Theory]
    [InlineData(Raised - 1, true)]
    [InlineData(Raised + 1, false)]
    public void A_home_on_Kafka_is_restored_if_its_metadata_log_ends_before_the_change(long metadataEnd, bool isRestored)
    {
        var kafka = new KafkaModel { MetadataEnd = metadataEnd };
        var topic = _ledger.Orders.WithKafkaReplica(Eu, new(Eu, kafka.Create("demo.orders", 2).Id, IsFilling: false));
        var homes = new KafkaHomes(_driver.Machine, Eu, _ => topic);
        _driver.Machine.Start(homes.CarryOut(new RegionCall.ReadReplicas(null, [OrdersId])));
        _driver.Run(_ledger, seconds: 0, call => ((KafkaCall)call).SendWith(kafka));
        var own = Assert.Single((List<ReplicaState>)homes.Result!);
        Assert.Equal(isRestored, RepairRules.RepairOfSettings(_ledger.Image, topic, Eu, own) is not null);
    }

    [Fact]
    public void A_restore_on_Kafka_does_not_take_a_deleted_setting_for_a_default()
    {
        var kafka = new KafkaModel();
        var old = kafka.Create("demo.orders", 2);
        old.Configs = old.Configs.Add(Retention, "1");
        _ledger.Do(RepairRules.Restore(_ledger.Orders, "the home had older settings"));
        var topic = _ledger.Orders with { Configs = old.Configs.Clear(), Defaults = old.Configs.SetItem(Retention, "-1") };
        _driver.Machine.Start(KafkaSettings.Promote(new(old.Name), topic, acceptsWrites: false));
        _driver.Run(_ledger, seconds: 0, call => ((KafkaCall)call).SendWith(kafka));
        Assert.Equal("-1", old.Configs[Retention]);
    }

    [Fact]
    public void A_restored_ledger_leaves_a_later_change_in_the_mirror_on_Kafka_that_it_takes_for_the_home()
    {
        var kafka = new KafkaModel();
        var mirror = kafka.Create("demo.orders", 2);
        mirror.Configs = KafkaSettings.OfMirror(mirror.Configs.Add(Retention, "5"));
        var topic = _ledger.Orders with { Configs = _ledger.Orders.Configs.SetItem(Retention, "1").Add("max.message.bytes", "9") };
        _ledger.Image = _ledger.Image.WithTopic(topic.WithKafkaReplica(Eu, new(Eu, mirror.Id, IsFilling: false)));
        _driver.Machine.Start(KafkaSettings.PromoteForgottenMirror(_ledger.Orders, () => _ledger.Image));
        _driver.Run(_ledger, seconds: 0, call => ((KafkaCall)call).SendWith(kafka));
        Assert.Equal(("5", "9"), (mirror.Configs[Retention], mirror.Configs["max.message.bytes"]));
    }

    [Theory]
    [InlineData(0, "104857600")]
    [InlineData(18, "9")]
    public void After_a_restore_of_the_ledger_links_do_not_take_the_settings_of_a_mirror_for_the_homes(long reservedEpoch, string expected)
    {
        var topic = _ledger.Orders with { ReservedEpoch = reservedEpoch, Configs = _ledger.Orders.Configs.Add("max.message.bytes", "9") };
        topic = topic.WithKafkaReplica(Eu, new(Eu, OrdersId, IsFilling: false));
        Assert.Equal(expected, MirroredConfigs.Choose(KafkaSettings.OfMirror(topic.Configs), topic)["max.message.bytes"]);
    }

    [Theory]
    [InlineData(true, "a=1 a=2 b=3")]
    [InlineData(false, "a=2 b=3")]
    public async Task Compaction_waits_until_the_disk_is_checked(bool isHeld, string expected)
    {
        var holds = false;
        await using var world = new PartitionWorld(settings: CompactedLog.Settings, holdsWrites: _ => holds);
        await world.WriteAsync("a=1", "a=2", "b=3");
        holds = isHeld;
        world.Clean();
        Assert.Equal(expected, world.Text());
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 3)]
    public async Task Retention_waits_until_the_disk_is_checked(bool isHeld, long start)
    {
        var holds = false;
        await using var world = new PartitionWorld(settings: new() { RetentionBytes = 0 }, holdsWrites: _ => holds);
        await world.AppendAsync(PartitionWorld.Batch(3));
        holds = isHeld;
        world.Table.RunUpkeep();
        Assert.Equal(start, world.Partition.LogStartOffset);
    }

    private static ReplicaState Own(long? changedMs) => new(OrdersId, null, 1, [10, 10]) { SettingsNumber = changedMs };

    private void Note(string retention, ReplicaState own) => _ledger.Do(
        SettingsRules.Note(_ledger.Orders, _ledger.Orders.Configs.SetItem(Retention, retention)) with
        {
            Version = SettingsVersion.Of(_ledger.Image, _ledger.Orders, own),
        });

    private object? Answer(RegionCall call, ReplicaState own) => call switch
    {
        RegionCall.Execute execute => _ledger.Do(execute.Command),
        RegionCall.ReadReplicas read => new[] { read.Region is null ? own : new(OrdersId, "eu", own.FencingEpoch, own.Ends) },
        _ => null,
    };
}

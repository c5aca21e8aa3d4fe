using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Tests.Unit.Homes;
using Tests.Unit.KafkaReplicas;

namespace Tests.Unit.TenantMoves;

/// <summary>A move from eu to eu-2 is cancelled. The copy on eu-2 has the records 1, 2 and 3 of a local topic.</summary>
public sealed class LastCopyTests
{
    private const string Topic = "demo.local";

    [Theory]
    [InlineData(false, 1, 2, 3, 4)]
    [InlineData(true, 1, 2)]
    [InlineData(true, 1, 7, 8, 9)]
    public void A_copy_stays_if_the_source_has_lost_records_also_after_others_have_got_their_offsets(bool stays, params int[] inSource)
    {
        var (source, target, tenant) = (ClusterWith(inSource), ClusterWith([1, 2, 3]), new TenantId("demo"));
        var entry = new MovedTopic(Topic, source.Topics[Topic].Id, source.Topics[Topic].Id, FencingEpoch: 1, IsMirror: false);
        var driver = new MachineDriver(OrdersLedger.Eu);
        var last = new LastCopy(driver.Machine, tenant, "eu-2", ImmutableSortedDictionary<string, MovedTopic>.Empty.Add(Topic, entry));
        bool? isKept = null;
        IEnumerable<RegionCall> Check()
        {
            var copies = new ClusterTopics(tenant, "eu-2", ClusterKind.ApacheKafka);
            yield return copies.Read();
            yield return RegionCall.All.One(last.Check(copies, copies.Topics.Values));
            isKept = last.WhyKept is not null;
        }

        Run(driver, Check(), source, target);
        Assert.Equal(stays, isKept);
    }

    [Theory]
    [InlineData(true, 1, 2, 3, 4)]
    [InlineData(false, 1, 7, 8, 9)]
    [InlineData(false, 1, 7, 8)]
    public void A_take_over_is_refused_only_if_the_tenants_cluster_has_the_records_of_the_copy(bool isRefused, params int[] inSource)
    {
        var driver = new MachineDriver(OrdersLedger.Eu);
        MoveOutlook? outlook = null;
        var plan = TakeOver.Plan(driver.Machine, new("demo"), "eu", "eu-2", found => outlook = found);
        Run(driver, plan, ClusterWith(inSource), ClusterWith([1, 2, 3]));
        Assert.Equal(isRefused, outlook!.Refusal is not null);
        Assert.StartsWith("eu has further records of", Assert.Single(outlook.Notes), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("eu", "LogAppendTime", null)]
    [InlineData("us", "CreateTime", "104857600")]
    public void A_copy_on_Kafka_that_is_taken_over_loses_the_settings_of_a_mirror(string region, string timestampType, string? maxBytes)
    {
        var (driver, ledger, target) = (new MachineDriver(new(region)), new OrdersLedger(), new KafkaModel());
        var (copy, id) = (target.Create(ledger.Orders.ClusterName, partitions: 1), OrdersLedger.OrdersId);
        var source = copy.Configs.Add("message.timestamp.type", "LogAppendTime").Add("retention.ms", "-1");
        copy.Configs = KafkaSettings.OfMirror(source);
        var entry = new MovedTopic(copy.Name, id, id, 1, IsMirror: false)
        {
            KafkaId = copy.Id, Replaced = KafkaSettings.ReplacedIn(source),
        };
        var entries = ImmutableSortedDictionary<string, MovedTopic>.Empty.Add(copy.Name, entry);
        var old = new OldCopy(1, "eu-2", ClusterKind.ApacheKafka, entries, ImmutableSortedDictionary<string, long>.Empty);
        driver.Run(ledger, seconds: 0, static _ => null);
        driver.Machine.Start(TakeOver.Complete(driver.Machine, new("demo"), old));
        driver.Run(ledger, seconds: 0, call => (call as KafkaCall)?.SendWith(target));
        Assert.Single(driver.Calls.OfType<RegionCall.Execute>());
        Assert.Equal((timestampType, "-1"), (copy.Configs["message.timestamp.type"], copy.Configs["retention.ms"]));
        Assert.Equal(maxBytes, copy.Configs.GetValueOrDefault("max.message.bytes"));
    }

    [Fact]
    public void A_topic_that_had_failed_over_before_its_copy_was_left_is_restored_once_at_a_take_over()
    {
        var ledger = new OrdersLedger();
        ledger.FailOver(OrdersLedger.Us, [10, 10]);
        var (orders, id) = (ledger.Orders, OrdersLedger.OrdersId);
        var entry = new MovedTopic(orders.ClusterName, id, id, orders.FencingEpoch, IsMirror: false);
        var entries = ImmutableSortedDictionary<string, MovedTopic>.Empty.Add(entry.Name, entry);
        var old = new OldCopy(1, "us-2", ClusterKind.Federation, entries, ImmutableSortedDictionary<string, long>.Empty);
        Assert.Empty(TakeOver.RestoresOf(ledger.Image, OrdersLedger.Eu, old));

        ledger.Do(Assert.Single(TakeOver.RestoresOf(ledger.Image, OrdersLedger.Us, old)));
        Assert.True(ledger.Orders.Move!.IsRestore);
        Assert.Empty(TakeOver.RestoresOf(ledger.Image, OrdersLedger.Us, old));
    }

    private static void Run(MachineDriver driver, IEnumerable<RegionCall> procedure, KafkaModel source, KafkaModel target)
    {
        driver.Machine.Start(procedure);
        driver.Run(new(), seconds: 0, call => call switch
        {
            KafkaCall kafka => kafka.SendWith(call.Cluster == "eu-2" ? target : source),
            _ => ClusterKind.ApacheKafka,
        });
    }

    private static KafkaModel ClusterWith(int[] values)
    {
        var cluster = new KafkaModel();
        var log = cluster.Create(Topic, partitions: 1).Logs[0];
        Array.ForEach(values, value => log.Produce(ModelLog.BatchOf([(value, 1)], new())));
        return cluster;
    }
}

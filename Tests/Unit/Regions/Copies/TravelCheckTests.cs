using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Settings;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Records;
using Tests.Unit.Homes;
using Tests.Unit.Verification;

namespace Tests.Unit.Copies;

/// <summary>What keeps a topic from moving, and which settings of groups a region takes from another one.</summary>
public sealed class TravelCheckTests
{
    private static readonly RegionId Us = new("us");
    private static readonly ReadingGroup Reader = new("demo.g", HasMembers: false, ["demo.orders"]);

    [Theory]
    [InlineData("-1", "-1", 0, null)]
    [InlineData("-1", "604800000", 0, "has retention.ms=-1, but 604800000 in us")]
    [InlineData("-1", "-1", 100, "us lacks the records of t-0 before offset 100")]
    [InlineData("1000", "1000", 100, null)]
    [InlineData("-1", "-1", 100, null, "__bundle_commits.app-")]
    public void A_mirror_on_Apache_Kafka_needs_the_homes_retention_and_all_that_it_keeps(
        string home, string mirror, long mirrorStart, string? expected, string name = "t")
    {
        var topic = new FederatedTopic(new("demo"), name, 1, new("eu"), [Us], 1, HomeDefaults.Standard.Clear())
            .WithKafkaReplica(Us, new(Us, Guid.NewGuid(), IsFilling: false));
        object Answer(RegionCall call) => call switch
        {
            ReadRegionSettings read => Settings(topic, read.Region == Us ? mirror : home),
            RegionCall.ReadRecords read when read.Region == Us => (Array.Empty<byte>(), mirrorStart),
            _ => (MemoryLog.Batch(0, 100), 0L),
        };

        var (machine, outbox, calls) = (new RegionMachine(default, 8), new Outbox<RegionCall>(), new Queue<RegionCall?>([null]));
        var check = new TravelCheck(machine, [(topic, Us)]);
        machine.Start([check.Run()]);
        while (calls.TryDequeue(out var call))
        {
            var input = new RegionInput(FederationImage.Empty, null, call, call is null ? null : Answer(call), null);
            machine.Step(input, new(default, 2_000_000_000_000), outbox);
            foreach (var next in outbox.Effects)
            {
                calls.Enqueue(next);
            }

            outbox.Clear();
        }

        Assert.Equal((true, null, expected is null ? 0 : 1), (machine.IsIdle, machine.Failure, check.Differences.Count));
        Assert.All(check.Differences, one => Assert.Contains(expected!, one.Text, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("share.isolation.level", true)]
    [InlineData(DeadLetter.TopicSetting, false)]
    public void Only_the_dead_letter_topic_of_a_group_may_differ_in_a_planned_move(string name, bool refuses)
    {
        RegionSettings In(string region) =>
            new([region], [new("demo.g", name, region)], new() { ["demo.orders"] = new(HomeDefaults.Standard) }, [Reader]);

        var (ledger, driver) = (new OrdersLedger(), new MachineDriver(Us));
        var check = new TravelCheck(driver.Machine, [(ledger.Orders, Us)]);
        driver.Machine.Start([check.Run()]);
        driver.Run(ledger, seconds: 1, call => In(((ReadRegionSettings)call).Region.Name));

        var (_, effect, text) = Assert.Single(check.Differences);
        Assert.Equal(refuses ? DifferenceEffect.NotCopied : DifferenceEffect.Chosen, effect);
        Assert.StartsWith($"group demo.g has {name}=eu, but us in us", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a new setting", null, null, "a", false, false, true)]
    [InlineData("a change", "a", "a", "b", false, false, true)]
    [InlineData("a deletion", "a", "a", null, false, false, true)]
    [InlineData("a value that was chosen here", "c", "a", "b", false, false, false)]
    [InlineData("two values at the upgrade", "c", null, "b", false, true, false)]
    [InlineData("a copy of what was undone here", "a", "a", "b", true, false, false)]
    [InlineData("a deletion here", null, "a", "a", false, false, false)]
    [InlineData("an empty disk there", "a", "a", null, false, true, false)]
    [InlineData("an empty disk here", null, "a", "a", true, true, true)]
    public void A_region_follows_what_clients_change_in_another_one(
        string what, string? own, string? earlier, string? other, bool isCopy, bool isAfterGap, bool follows) =>
        Assert.True(follows == GroupSettingsMirror.Follows(own, earlier, new("demo.g", "x", other, isCopy), isAfterGap), what);

    private static RegionSettings Settings(FederatedTopic topic, string retention) =>
        new([], [], new() { [topic.ClusterName] = new(HomeDefaults.Standard.SetItem("retention.ms", retention)) }, []);
}

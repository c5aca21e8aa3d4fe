using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Settings;
using Kernel.Machines;
using Protocol.Wire.Messages;
using Tests.Unit.Homes;

namespace Tests.Unit.Copies;

/// <summary>A setting disappears from one region's cluster between two rounds, while another region still has it.</summary>
public sealed class GroupSettingsMirrorTests
{
    [Theory]
    [InlineData("a client has deleted it", 3, 51, false)]
    [InlineData("an empty disk", 3, 4, true)]
    [InlineData("an empty disk that has got many topics again", 3, 51, true, true)]
    [InlineData("an old disk", 4, 51, true)]
    [InlineData("an old disk that has reached the same epoch again", 3, 51, true, false, true)]
    public void It_is_copied_again_if_the_cluster_has_lost_it(
        string why, int epoch, long end, bool isCopied, bool hasNewId = false, bool hasRestarted = false)
    {
        var ledger = new OrdersLedger();
        var (machine, copies) = (new RegionMachine(new("eu"), 8), 0);
        _ = new GroupSettingsMirror(machine);
        var first = new MetadataPosition(3, 50, Guid.NewGuid()) { ControllerIncarnationId = Guid.NewGuid() };
        var last = new MetadataPosition(epoch, end, hasNewId ? Guid.NewGuid() : first.OffsetsId)
        {
            ControllerIncarnationId = hasRestarted ? Guid.NewGuid() : first.ControllerIncarnationId,
        };
        foreach (var position in (MetadataPosition[])[first, first, last])
        {
            copies += RunRound(machine, ledger.Image, call => Answer(call, position));
        }

        Assert.True(copies == (isCopied ? 2 : 1), $"{why}: {copies} copies");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_region_that_has_lost_its_disk_deletes_no_setting_here_also_if_it_gets_its_mirrors_only_later(bool hasLostDisk)
    {
        var (ledger, position) = (new OrdersLedger(), new MetadataPosition(3, 50, Guid.NewGuid()));
        var unshared = ledger.Image with { Topics = ledger.Image.Topics.SetItem("demo.orders", ledger.Orders with { Mirrors = [] }) };
        var (machine, changes) = (new RegionMachine(new("eu"), 8), 0);
        _ = new GroupSettingsMirror(machine);
        RegionSettings with = new(["us"], [new("demo.g", "x", "a")], [], []), without = with with { Groups = [] };
        (FederationImage, RegionSettings)[] rounds =
        [
            (ledger.Image, with), (ledger.Image, with), (unshared, hasLostDisk ? without with { Clusters = [] } : without),
            (unshared, without), (ledger.Image, without),
        ];
        foreach (var (image, other) in rounds)
        {
            changes += RunRound(
                machine,
                image,
                call => call is ReadRegionSettings { Region.Name: "us" } ? other : WithSetting(call) ?? Answer(call, position));
        }

        Assert.Equal(hasLostDisk ? 0 : 1, changes);
    }

    [Fact]
    public void A_lost_cluster_that_is_removed_between_two_rounds_deletes_no_setting_here()
    {
        var (ledger, machine) = (new OrdersLedger(), new RegionMachine(new("eu"), 8));
        _ = new GroupSettingsMirror(machine);
        var other = new RegionSettings(["us", "us-b"], [new("demo.g", "x", "a")], [], []);
        int Changes() => RunRound(machine, ledger.Image, call =>
            call is ReadRegionSettings { Region.Name: "us" } ? other : WithSetting(call) ?? Answer(call, new(3, 50)));

        ledger.Do(new FederationCommand.AddCluster("us-b", "us", ClusterKind.ApacheKafka, "id", ["127.0.0.1:1"], null));
        Assert.Null(ledger.Do(new FederationCommand.PlaceTenant("demo", "us-b")).Message);
        Assert.Equal(0, Changes() + Changes());

        Assert.Null(ledger.Do(new FederationCommand.RemoveCluster("us-b", AcceptsLoss: true)).Message);
        other = new(["us"], [], [], []);
        Assert.Equal(0, Changes() + Changes());
    }

    [Theory]
    [InlineData("a client has changed it", 3, true, true)]
    [InlineData("a client has changed it while the link was down", 3, false, true)]
    [InlineData("an old disk", 4, true, false)]
    [InlineData("an old disk that has reached the same epoch again", 3, true, false, true)]
    [InlineData("a client has changed it on Apache Kafka", null, true, true)]
    [InlineData("Apache Kafka may have an old disk", null, false, false)]
    public void Another_value_is_taken_only_from_a_cluster_that_has_lost_nothing(
        string why, int? epoch, bool answers, bool isTaken, bool hasRestarted = false)
    {
        var (ledger, machine) = (new OrdersLedger(), new RegionMachine(new("eu"), 8));
        _ = new GroupSettingsMirror(machine);
        RegionSettings With(string value, int? at, Guid id) => new(["us"], [new("demo.g", "x", value)], [], [])
        {
            Positions = at is null ? [] : new() { ["us"] = new(at.Value, 50) { ControllerIncarnationId = id } },
        };

        var incarnation = Guid.NewGuid();
        var first = With("a", epoch is null ? null : 3, incarnation);
        var last = With("b", epoch, hasRestarted ? Guid.NewGuid() : incarnation);
        RegionSettings[] rounds = [first, first, answers ? first : new([], [], [], []), last];
        var changes = rounds.Sum(other => RunRound(machine, ledger.Image, call =>
            call is ReadRegionSettings { Region.Name: "us" } ? other : WithSetting(call) ?? Answer(call, new(3, 50))));
        Assert.True(changes == (isTaken ? 1 : 0), $"{why}: {changes} changes");
    }

    /// <summary>Returns how often the region has changed a group's settings.</summary>
    private static int RunRound(RegionMachine machine, FederationImage image, Func<RegionCall?, object?> answer)
    {
        var (calls, now, outbox, changes) = (new Queue<RegionCall?>([null]), machine.Deadline ?? default, new Outbox<RegionCall>(), 0);
        while (calls.TryDequeue(out var call))
        {
            changes += call is KafkaCall<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse> ? 1 : 0;
            machine.Step(new(image, null, call, answer(call)), new(now, 0), outbox);
            outbox.Effects.ToList().ForEach(calls.Enqueue);
            outbox.Clear();
        }

        return changes;
    }

    /// <summary>The answers of a cluster that has the setting.</summary>
    private static object? WithSetting(RegionCall? call) => call switch
    {
        KafkaCall<ApiVersionsRequest, ApiVersionsResponse> =>
            new ApiVersionsResponse { ApiKeys = [new() { ApiKey = (short)Protocol.Wire.ApiKey.ListConfigResources, MaxVersion = 1 }] },
        KafkaCall<ListConfigResourcesRequest, ListConfigResourcesResponse> =>
            new ListConfigResourcesResponse { ConfigResources = [new() { ResourceName = "demo.g" }] },
        KafkaCall<DescribeConfigsRequest, DescribeConfigsResponse> => new DescribeConfigsResponse
        {
            Results = [new() { ResourceName = "demo.g", Configs = [new() { Name = "x", Value = "a", ConfigSource = 8 }] }],
        },
        _ => null,
    };

    private static object? Answer(RegionCall? call, MetadataPosition position) => call switch
    {
        ReadRegionSettings { Region.Name: "us" } => new RegionSettings(["us"], [new("demo.g", "x", "a")], [], []),
        RegionCall.ReadKind => ClusterKind.Federation,
        KafkaCall<ApiVersionsRequest, ApiVersionsResponse> => new ApiVersionsResponse(),
        KafkaCall<MetadataRequest, MetadataResponse> => new MetadataResponse { Topics = [new() { TopicId = position.OffsetsId }] },
        KafkaCall<DescribeHomesRequest, DescribeHomesResponse> =>
            new DescribeHomesResponse { ControllerIncarnationId = position.ControllerIncarnationId },
        KafkaCall<DescribeQuorumRequest, DescribeQuorumResponse> => new DescribeQuorumResponse
        {
            Topics = [new() { Partitions = [new() { LeaderEpoch = position.Epoch, HighWatermark = position.End }] }],
        },
        KafkaCall<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse> => new IncrementalAlterConfigsResponse
        {
            Responses = [new()],
        },
        _ => null,
    };
}

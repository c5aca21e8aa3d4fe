using System.Collections.Immutable;
using Broker.Core.Metadata;
using Federation.Standalone.Parts;
using Protocol.Wire.Records;
using Tests.Unit.Metadata;
using Admin = Confluent.Kafka.Admin;

namespace Tests.Unit.GroupOperations;

/// <summary>A share group's dead-letter topic that is compacted.</summary>
[Collection(nameof(RunningRegions))]
public sealed class CompactedDeadLettersTests(RunningRegions regions)
{
    private const string Topic = "dlq.compacted";

    [Theory]
    [InlineData("compact,delete", "delete", Topic, false, 1)]
    [InlineData(null, "compact", Topic, false, 1)]
    [InlineData("delete", "compact", Topic, false, 0)]
    [InlineData("compact", "delete", "dlq.other", false, 0)]
    [InlineData("compact", "delete", Topic, true, 0)]
    public void The_effective_policy_of_a_home_that_groups_name_decides(string? own, string usual, string named, bool isMirror, int count)
    {
        var (none, empty) = (ImmutableSortedDictionary<string, string>.Empty, ClusterImage.Empty);
        var topic = new TopicImage(Guid.Empty, Topic, [PartitionImage.On(1)], own is null ? none : none.Add("cleanup.policy", own));
        var group = none.Add(DeadLetter.TopicSetting, named);
        var image = empty with
        {
            Topics = empty.Topics.Add(Topic, topic with { Mirror = isMirror ? new("us", 1) : null }),
            Configs = empty.Configs.Add(new(ConfigResourceType.Group, "a"), group).Add(new(ConfigResourceType.Group, "b"), group),
        };
        Assert.Equal(count, CompactedDeadLetters.Examine(image, new(Ledgers.Configs(("log.cleanup.policy", usual)), image)).Count());
    }

    [Fact]
    public async Task What_a_Kafka_client_sets_up_is_a_notice_until_it_is_repaired()
    {
        using var admin = new Confluent.Kafka.AdminClientBuilder([new("bootstrap.servers", regions.Gateway())]).Build();
        await admin.CreateTopicsAsync(
            [new() { Name = Topic, Configs = new() { ["cleanup.policy"] = "compact", [DeadLetter.EnableSetting] = "true" } }]);
        await SetAsync(Admin.ResourceType.Group, "compacted", DeadLetter.TopicSetting, Topic);
        await Wait.UntilAsync(IsReportedAsync);
        await SetAsync(Admin.ResourceType.Topic, Topic, "cleanup.policy", "delete");
        await Wait.UntilAsync(async () => !await IsReportedAsync());

        async Task<bool> IsReportedAsync() => (await regions.Http.GetStringAsync($"{regions.Url()}/v1/status"))
            .Contains("\"dead-letters-compacted\",\"severity\":\"notice\"", StringComparison.Ordinal);

        Task SetAsync(Admin.ResourceType type, string name, string setting, string value) => admin.IncrementalAlterConfigsAsync(new()
        {
            [new() { Type = type, Name = name }] =
                [new() { Name = setting, Value = value, IncrementalOperation = Admin.AlterConfigOpType.Set }],
        });
    }
}

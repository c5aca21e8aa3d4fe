using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Settings;
using Kernel.Machines;
using Protocol.Wire.Messages;
using Tests.Unit.Homes;

namespace Tests.Unit.Copies;

/// <summary>A setting disappears from the region's cluster between two rounds, while another region still has it.</summary>
public sealed class GroupSettingsMirrorTests
{
    [Theory]
    [InlineData("a client has deleted it", 3, 51, false)]
    [InlineData("an empty disk", 3, 4, true)]
    [InlineData("an empty disk that has got many topics again", 3, 51, true, true)]
    [InlineData("an old disk", 4, 51, true)]
    public void It_is_copied_again_if_the_cluster_has_lost_it(string why, int epoch, long end, bool isCopied, bool hasNewId = false)
    {
        var ledger = new OrdersLedger();
        var (machine, outbox, copies) = (new RegionMachine(new("eu"), 8), new Outbox<RegionCall>(), 0);
        _ = new GroupSettingsMirror(machine);
        var first = new MetadataPosition(3, 50, Guid.NewGuid());
        foreach (var position in (MetadataPosition[])[first, first, new(epoch, end, hasNewId ? Guid.NewGuid() : first.OffsetsId)])
        {
            var (calls, now) = (new Queue<RegionCall?>([null]), machine.Deadline ?? default);
            while (calls.TryDequeue(out var call))
            {
                copies += call is KafkaCall<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse> ? 1 : 0;
                machine.Step(new(ledger.Image, null, call, Answer(call, position)), new(now, 0), outbox);
                outbox.Effects.ToList().ForEach(calls.Enqueue);
                outbox.Clear();
            }
        }

        Assert.True(copies == (isCopied ? 2 : 1), $"{why}: {copies} copies");
    }

    private static object? Answer(RegionCall? call, MetadataPosition position) => call switch
    {
        ReadRegionSettings { Region.Name: "us" } => new RegionSettings(["us"], [new("demo.g", "x", "a")], [], []),
        RegionCall.ReadKind => ClusterKind.Federation,
        KafkaCall<ApiVersionsRequest, ApiVersionsResponse> => new ApiVersionsResponse(),
        KafkaCall<MetadataRequest, MetadataResponse> => new MetadataResponse { Topics = [new() { TopicId = position.OffsetsId }] },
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

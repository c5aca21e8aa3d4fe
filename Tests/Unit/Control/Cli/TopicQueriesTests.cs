using System.CommandLine;
using Confluent.Kafka.Admin;
using Federation.Cli.Records;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Cli;

public sealed class TopicQueriesTests
{
    /// <summary>A former home gets a new leader epoch when it becomes a mirror.</summary>
    [Fact]
    public async Task Offsets_are_found_if_the_leader_epoch_has_changed_since_the_partitions_were_counted()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var broker = new FakeBroker();
        var partition = new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition { LeaderId = 1, LeaderEpoch = 3 };
        broker.Topics = [new() { Name = "t", TopicId = Guid.NewGuid(), Partitions = [partition] }];
        broker.Answer = received => new(received.Message is ListOffsetsRequest list ? Offsets(list) : broker.DefaultMetadata());
        var command = new Command("consume");
        GatewayAccess.AddTo(command);
        var parsed = command.Parse(["--bootstrap", $"{broker.EndPoint}"]);
        using var access = await GatewayAccess.OpenAsync(parsed, needsGateway: true, cancel);
        using var queries = new TopicQueries(access, "t");
        Assert.Equal(1, queries.CountPartitions(cancel));

        partition.LeaderEpoch = 4;
        var ends = await queries.OffsetsAsync([0], OffsetSpec.Latest(), Confluent.Kafka.IsolationLevel.ReadCommitted, cancel);
        Assert.Equal(7, ends[0]);

        static ListOffsetsResponse Offsets(ListOffsetsRequest request)
        {
            var error = request.Topics[0].Partitions[0].CurrentLeaderEpoch == 3 ? ErrorCode.FencedLeaderEpoch : ErrorCode.None;
            return new ListOffsetsResponse
            {
                Topics = [new() { Name = "t", Partitions = [new() { ErrorCode = (short)error, Offset = 7 }] }],
            };
        }
    }
}

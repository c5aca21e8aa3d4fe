using Broker.Core.Metadata;
using Tests.Harness;

namespace Tests.Unit.Metadata;

/// <summary>The ledger applies a command's records together, and keeps the brokers' loads up to date instead of counting them.</summary>
public sealed class WholeCommandsTests
{
    private const int Brokers = 5;

    [Fact]
    public void The_result_is_that_of_single_records_and_of_counting_all_partitions()
    {
        var random = new Random(RandomSeed.Choose());
        var (together, single) = (new ClusterLedger(), new ClusterLedger());
        for (var id = 1; id <= Brokers; id++)
        {
            var registered = new ClusterRecord.BrokerRegistered(new(id, Guid.Empty, Guid.Empty, id, [], $"rack-{id % 2}", IsFenced: false));
            together.Apply(registered);
            single.Apply(registered);
        }

        for (var step = 0; step < 500; step++)
        {
            var (name, broker) = ($"topic-{random.Next(6)}", random.Next(1, Brokers + 1));
            ClusterCommand command = random.Next(8) switch
            {
                0 => new ClusterCommand.DeleteTopics([new(name, Guid.Empty)]),
                1 => new ClusterCommand.CreatePartitions([new(name, (together.Image.Find(name)?.PartitionCount ?? 0) + 2, null)], ValidateOnly: false),
                2 => new ClusterCommand.ReassignPartitions([new(name, 0, [broker, (broker % Brokers) + 1])], AllowsOtherFactor: true),
                3 => new ClusterCommand.ChangeBroker(broker, broker, BrokerChange.Fence),
                4 or 5 => new ClusterCommand.ChangeBroker(broker, broker, BrokerChange.Unfence),
                _ => new ClusterCommand.CreateTopics([new(name, random.Next(1, 9), 3, [], [])], ValidateOnly: false, (ulong)step),
            };

            // It counts the loads again.
            single.Return(single.Image);
            var records = together.Decide(command, default).Records;

            // Records that are repeated are outdated.
            together.ApplyAll([.. records, .. records.OfType<ClusterRecord.PartitionChanged>()]);
            var expected = single.Decide(command, default).Records;
            expected.Concat(expected.OfType<ClusterRecord.PartitionChanged>()).ToList().ForEach(single.Apply);
            Assert.Equal(MetadataLogFormat.NewFile(single.Image), MetadataLogFormat.NewFile(together.Image));
        }
    }
}

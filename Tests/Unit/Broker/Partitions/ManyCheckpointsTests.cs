namespace Tests.Unit.Partitions;

public class ManyCheckpointsTests
{
    [Fact]
    public async Task Only_new_leader_epochs_of_many_logs_sync_the_whole_file_system()
    {
        const int Logs = 40;
        await using var world = new PartitionWorld(partitions: Logs);
        var wholeSyncs = new List<int>();
        for (var round = 0; round < 2; round++)
        {
            for (var index = 0; index < Logs; index++)
            {
                var committed = new PartitionWorld.Committed();
                world.Topic.Find(index)!.Append(PartitionWorld.Batch(), produceVersion: 9, committed, tag: 0);
                await committed.Task;
            }

            var before = world.Disk.WholeSyncs;
            world.Time.Now += TimeSpan.FromMinutes(2);
            world.Table.RunUpkeep();
            wholeSyncs.Add(world.Disk.WholeSyncs - before);
        }

        Assert.Equal([1, 0], wholeSyncs);
    }
}

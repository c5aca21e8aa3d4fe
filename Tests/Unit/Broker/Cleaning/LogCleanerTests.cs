using System.Net;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Cleaning;
using Broker.Node.Listening;
using Hosting;
using Tests.Unit.Partitions;
using static Tests.Unit.Cleaning.CompactedLog;

namespace Tests.Unit.Cleaning;

public sealed class LogCleanerTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("cleaner-").FullName;

    [Fact]
    public async Task A_damaged_log_and_one_that_waits_for_other_regions_hold_up_no_other()
    {
        var options = new BrokerOptions
        {
            DataDirectory = _folder,
            Listeners = [new Listener("PLAINTEXT", new IPEndPoint(IPAddress.Loopback, 0), "localhost", 9092)],
            Properties = new Dictionary<string, string> { ["log.cleaner.enable"] = "false", ["log.cleanup.policy"] = "compact", ["log.cleaner.max.compaction.lag.ms"] = "1" },
            CleanableEnd = static (_, _, partition) => partition == 1 ? 1 : long.MaxValue,
        };
        await using var node = await BrokerNode.StartAsync(options, TestContext.Current.CancellationToken);
        await node.Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([new NewTopic("t", 3, 1, [], [])], ValidateOnly: false, 1));
        var partitions = node.Partitions.FindTopic("t")!.Partitions;
        foreach (var partition in partitions)
        {
            await PartitionWorld.AppendAsync(partition, Batch("a=1 a=2"));
        }

        using (var file = File.OpenHandle(Path.Combine(_folder, "logs", "t-0", $"{0:D20}.log"), FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete))
        {
            RandomAccess.Write(file, [0xFF], RandomAccess.GetLength(file) - 1);
        }

        node.Cleaner.RunRound();
        Assert.Equal(["a=1 a=2", "a=2"], partitions.Skip(1).Select(static partition => TextOf(PartitionWorld.Bytes(partition.Read(0, 1000, minOneBatch: true)))));
        var metrics = new StringWriter();
        node.WriteMetrics(metrics);
        foreach (var line in (string[])["uncleanable_partitions 1", "removed_records_total 1", $"held_bytes {partitions[1].SizeBytes}"])
        {
            Assert.Contains($"broker_log_cleaner_{line}\n", metrics.ToString(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_throttled_pass_ends_when_the_broker_stops()
    {
        using var stop = new CancellationTokenSource();
        var throttle = new CleanerThrottle(bytesPerSecond: 1000, Clock.System, stop.Token);
        throttle.Spend(10);
        var spending = Task.Run(() => throttle.Spend(1_000_000), TestContext.Current.CancellationToken);
        await stop.CancelAsync();
        await Assert.ThrowsAsync<OperationCanceledException>(() => spending);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}

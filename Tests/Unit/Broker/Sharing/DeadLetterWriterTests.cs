using Broker.Core.Metadata;
using Broker.Core.Sharing;
using Broker.Node;
using Broker.Node.Partitions;
using Broker.Node.Sharing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Wire;
using Protocol.Wire.Records;
using Tests.Unit.Groups;
using Tests.Unit.Storage;

namespace Tests.Unit.Sharing;

public sealed class DeadLetterWriterTests
{
    [Fact]
    public async Task Dead_letters_whose_append_has_timed_out_are_stored_once_although_more_records_are_rejected()
    {
        await using var node = await GroupNode.StartAsync();
        var configs = new Dictionary<string, string?> { [DeadLetter.EnableSetting] = "true" };
        await node.ExecuteAsync(new ClusterCommand.CreateTopics([new("t", 1, 1, [], []), new("dlq.t", 1, 1, [], [.. configs])], false, 1));

        // In this table, the dead-letter topic has a follower that never fetches.
        var time = new FakeTimeProvider();
        var options = new BrokerOptions { DataDirectory = "/unused", Listeners = [], Clock = new(time) };
        var table = new PartitionTable(new("/logs", FlushMode.Os, options.Clock, NullLogger.Instance, Storage: new FaultyStorage()));
        var source = table.Put(node.Image.Find("t")!, new(), 0).Find(0)!;
        var letters = PutLetters([1, 2], partitionEpoch: 0);
        await using var writer = new DeadLetterWriter(options, node.Node.Metadata, table);

        var first = WriteAsync(new(0, 1, RecordState.Rejected, 1), null);
        await Wait.UntilAsync(() => letters.LogEndOffset == 2);
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(10));
            return first.IsCompleted;
        });
        Assert.Contains($"{ErrorCode.RequestTimedOut}", (await first).Problem, StringComparison.Ordinal);

        PutLetters([1], partitionEpoch: 1);
        var second = await WriteAsync(new(0, 2, RecordState.Rejected, 1), (await first).Sent);
        Assert.Equal((2, 1), (letters.LogEndOffset, Assert.Single(second.Parked).Last));
        await WriteAsync(new(2, 2, RecordState.Rejected, 1), second.Sent);
        Assert.Equal(3, letters.LogEndOffset);
        await table.CloseAsync();

        Partition PutLetters(NodeList inSync, int partitionEpoch)
        {
            var partition = new PartitionImage { Replicas = [1, 2], InSync = inSync, Leader = 1, PartitionEpoch = partitionEpoch };
            return table.Put(node.Image.Find("dlq.t")! with { Partitions = [partition] }, new(), 0).Find(0)!;
        }

        Task<ParkResult> WriteAsync(RecordRun run, SentLetters? sent) =>
            writer.WriteAsync(source, "g", new() { DeadLetterTopic = "dlq.t", CopiesRecords = false }, new("", null, false), [run], sent);
    }
}

using Broker.Core.Append;
using Broker.Core.Coordinators;
using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node.Coordinators;
using Broker.Node.Partitions;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Tests.Unit.Groups;

/// <summary>A broker whose cleaner compacts its only partition of __consumer_offsets.</summary>
public sealed class CompactedOffsetsTests : IAsyncLifetime
{
    private const int CommitsPerSegment = 260;

    private GroupNode _node = null!;
    private Guid _topic;

    private Partition Log => _node.Node.Partitions.Find(TopicNames.ConsumerOffsets, 0)!;

    public async ValueTask InitializeAsync()
    {
        _node = await GroupNode.StartAsync(offsetsPartitions: 1);
        _topic = await _node.CreateTopic("t");
    }

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task Groups_are_the_same_after_compaction_and_a_restart()
    {
        // Earlier releases appended all offsets again, and moved the log's start to them.
        await CommitAsync("rewritten", 1);
        var start = Log.LogEndOffset;
        await CommitAsync("rewritten", 1);
        Assert.Equal(ErrorCode.None, Log.DeleteRecordsBefore(start).Error);

        await CommitAsync("deleted", 2);
        await AskAsync("deleted", number => new GroupInput.DeleteGroup(number, "deleted"));
        await CommitAsync("committed", 3);
        await CommitAsync("committed", 4, producerId: 1);
        await EndAsync(1, isCommit: true);
        await CommitAsync("aborted", 5);
        await CommitAsync("aborted", 6, producerId: 2);
        await EndAsync(2, isCommit: false);
        await CommitAsync("overtaken", 7, producerId: 3);
        await CommitAsync("overtaken", 8);
        await EndAsync(3, isCommit: true);
        await CommitAsync("open", 9);
        await FillAsync(segments: 4);
        await CommitAsync("open", 10, producerId: 4);
        await FillAsync(segments: 1);

        var before = Log.SizeBytes;
        await Wait.UntilAsync(() => !_node.Node.Cleaner.RunRound() && Log.SizeBytes < before / 2, "the log was not compacted");
        await _node.RestartAsync();

        (string Group, long? Offset)[] expected =
            [("rewritten", 1), ("deleted", null), ("committed", 4), ("aborted", 5), ("overtaken", 8), ("open", 9), ("busy", CommitsPerSegment)];
        foreach (var (group, offset) in expected)
        {
            Assert.Equal((group, offset), (group, await FetchAsync(group)));
        }

        await EndAsync(4, isCommit: true);
        Assert.Equal(10, await FetchAsync("open"));
    }

    [Fact]
    public async Task A_load_finds_the_last_offsets_although_the_cleaner_replaces_its_segments()
    {
        for (var i = 0; i < 4; i++)
        {
            await CommitAsync($"g{i}", i);
            await FillAsync(segments: 1);
        }

        // The cleaner takes only segments that are on disk.
        await _node.RestartAsync();
        var (ledger, before) = (new GroupLedger(new GroupSettings()), Log.SizeBytes);
        void Replay(GroupRecord record, in RecordBatchHeader batch)
        {
            if (ledger.OffsetCount == 0)
            {
                _node.Node.Cleaner.RunRound();
            }

            ledger.Apply(record);
        }

        var reader = new CoordinatorLogReader<GroupRecord>(GroupLogCodec.Instance, Replay, null, "offsets", NullLogger.Instance);
        reader.Read(new PartitionCoordinatorLog(Log));
        Assert.True(reader.ReadBytes < before, "the cleaner did not run during the load");
        Assert.Equal(new long?[] { 0, 1, 2, 3, CommitsPerSegment }, "g0 g1 g2 g3 busy".Split(' ').Select(group => ledger.FindOffset(group, "t", 0)?.Offset));
    }

    private async Task FillAsync(int segments)
    {
        for (var i = 1; i <= segments * CommitsPerSegment; i++)
        {
            await CommitAsync("busy", i, metadata: new string('m', 4000));
        }
    }

    private async Task CommitAsync(string group, long offset, long? producerId = null, string? metadata = null)
    {
        var guard = default(VerificationGuard);
        if (producerId is { } id)
        {
            Log.Transactions.BeginVerification(id, 0, -1, adds: false, out guard);
        }

        var reply = await AskAsync(group, number => new GroupInput.CommitOffsets(number, group, "", null, -1, -1, [new OffsetToCommit("t", _topic, 0, offset, -1, metadata)])
        {
            Producer = producerId is null ? null : new TransactionalProducer(producerId.Value, 0),
            Guard = guard,
        });
        Assert.Equal([ErrorCode.None], Assert.IsType<GroupReply.Offsets>(reply).Partitions);
    }

    private async Task EndAsync(long producerId, bool isCommit)
        => Assert.Equal(ErrorCode.None, await _node.Node.Markers.WriteAsync(Log.Name, new MarkerWrite(producerId, 0, isCommit, 0, 1)));

    private async Task<long?> FetchAsync(string group)
        => ((GroupReply.Fetched)await AskAsync(group, number => new GroupInput.FetchOffsets(number, group, [new OffsetKey("t", 0)]))).Found[0].Value?.Offset;

    private ValueTask<GroupReply> AskAsync(string group, Func<long, GroupInput> input)
    {
        var number = _node.Node.Groups.NextRequest();
        return _node.Node.Groups.SubmitAsync(group, input(number), number);
    }
}

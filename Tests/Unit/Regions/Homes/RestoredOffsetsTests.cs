using Federation.Control.Moves;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Hosting;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Groups;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>A home has lost the end of a log, but not the offsets of its groups.</summary>
public sealed class RestoredOffsetsTests
{
    private readonly OrdersLedger _ledger = new();

    [Fact]
    public void It_accepts_writes_only_after_it_has_lowered_the_offsets()
    {
        var refused = Promote(source: "eu", ErrorCode.CoordinatorLoadInProgress);
        Assert.NotEmpty(refused);
        Assert.All(refused, static call => Assert.Equal((Eu, 0), (call.Task.HomeRegion, call.Cuts.Count)));
        Assert.All(refused, static call => Assert.Equal([17L, 4], call.Task.HighestCommits!));
        Assert.NotNull(_ledger.Orders.Move);
    }

    [Theory]
    [InlineData("eu", 1)]
    [InlineData(null, 0)]
    public void The_offsets_stay_if_it_accepts_writes_already(string? source, int lowerings)
    {
        Assert.Equal(lowerings, Promote(source, ErrorCode.None).Count(static call => call.Task.HighestCommits is not null));
        Assert.Null(_ledger.Orders.Move);
    }

    [Theory]
    [InlineData(3, 1)]
    [InlineData(0, 0)]
    public async Task A_broker_lowers_an_offset_and_keeps_its_records(long committed, long expected)
    {
        await using var broker = await GroupNode.StartAsync();
        var id = await broker.CreateTopic("t");
        var log = broker.Node.Partitions.Find("t", 0)!;
        await Wait.UntilAsync(() => log.IsWritable);
        for (var i = 0; i < 3; i++)
        {
            var batch = new RecordBatchBuilder();
            batch.Append(timestampMs: 1, (byte[]?)null, new byte[1]);
            Assert.Equal(ErrorCode.None, log.Append(batch.Build(), 9).Error);
        }

        await broker.Call<FindCoordinatorRequest, FindCoordinatorResponse>(3, new() { Key = "g" });
        var commit = new OffsetCommitRequest { GroupId = "g", Topics = [new() { Name = "t" }] };
        commit.Topics[0].Partitions.Add(new() { CommittedOffset = committed });
        await Wait.UntilAsync(async () =>
            (await broker.Call<OffsetCommitRequest, OffsetCommitResponse>(8, commit)).Topics[0].Partitions[0].ErrorCode == 0);

        var cluster = new KafkaHomeCluster([new("127.0.0.1", broker.Node.EndPoints[0].Port)], Clock.System);
        var task = new HomeTask(Eu, 2, HomeStep.None, []) { HighestCommits = [1] };
        Assert.Equal(3, (await cluster.AlterHomeAsync(id, task, [], TestContext.Current.CancellationToken)).Ends[0]);

        var offsets = await broker.Call<OffsetFetchRequest, OffsetFetchResponse>(7, new() { GroupId = "g", Topics = null });
        Assert.Equal(expected, offsets.Topics[0].Partitions[0].CommittedOffset);
    }

    private List<RegionCall.AlterHome> Promote(string? source, ErrorCode error)
    {
        _ledger.Do(RepairRules.Restore(_ledger.Orders, "an old disk"));
        _ledger.Report([17, 4], Eu);
        var driver = new MachineDriver(Eu);
        _ = new HomeTasks(driver.Machine, compares: false);
        driver.Run(_ledger, seconds: 3, call => call switch
        {
            RegionCall.ReadReplicas => new ReplicaState[] { new(OrdersId, source, _ledger.Orders.FencingEpoch, [17, 4]) },
            RegionCall.AlterHome => new AlterAnswer(error, null, [17, 4], []),
            RegionCall.Execute execute => _ledger.Do(execute.Command),
            _ => null,
        });
        return [.. driver.Calls.OfType<RegionCall.AlterHome>()];
    }
}

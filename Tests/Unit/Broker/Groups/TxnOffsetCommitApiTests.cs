using Broker.Core.Append;
using Broker.Core.Groups;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Tests.Unit.Groups;

/// <summary>The group coordinator over a real partition. The group has committed offset 5.</summary>
public sealed class TxnOffsetCommitApiTests : IAsyncLifetime
{
    private const long Producer = 42;

    private CoordinatorWorld _world = null!;

    public async ValueTask InitializeAsync() => _world = await CoordinatorWorld.StartAsync(1, "t");

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [InlineData(0, true, 7)]
    [InlineData(1, false, 5)]
    [InlineData(2, true, 7)]
    [InlineData(3, true, 7)]
    [InlineData(4, false, 5)]
    [InlineData(5, true, 7)]
    public async Task Offsets_are_unstable_until_the_marker_decides(short version, bool isCommit, long after)
    {
        _world.Verify = adds => new(adds == version >= 5 ? ErrorCode.None : ErrorCode.InvalidRequest);
        Assert.Equal(ErrorCode.None, await CommitAsync(version, 7));
        Assert.Equal((5, ErrorCode.None), await FetchAsync(requireStable: false));
        Assert.Equal((-1, ErrorCode.UnstableOffsetCommit), await FetchAsync(requireStable: true));
        Assert.Equal((-1, ErrorCode.UnstableOffsetCommit), await FetchAsync(requireStable: true, asksForAll: true));
        Assert.Equal((1, 2), (_world.Partition.LastStableOffset, _world.Partition.HighWatermark));

        Assert.Equal(ErrorCode.None, await EndAsync(isCommit));
        Assert.Equal((after, ErrorCode.None), await FetchAsync(requireStable: true));
        Assert.Equal(3, _world.Partition.LastStableOffset);
    }

    [Fact]
    public async Task Another_coordinator_loads_ended_and_open_transactions_and_completes_the_open_one()
    {
        await CommitAsync(3, 6);
        await EndAsync(isCommit: true);
        await CommitAsync(3, 7);
        await EndAsync(isCommit: false);
        await CommitAsync(3, 8);
        _world.Groups.Dispose();

        using var next = _world.NewCoordinator();
        async Task<GroupReply.Fetched?> FetchThereAsync()
        {
            var number = next.NextRequest();
            return await next.SubmitAsync("g", new GroupInput.FetchOffsets(number, "g", null), number) as GroupReply.Fetched;
        }

        await Wait.UntilAsync(async () => await FetchThereAsync() is not null, "the groups were not loaded");
        Assert.True(await FetchThereAsync() is { Found: [{ Value.Offset: 6 }], Unstable.Count: 1 });
        Assert.Equal(ErrorCode.None, await next.WriteMarkerAsync(0, new MarkerWrite(Producer, 0, IsCommit: true, 0, 1)));
        Assert.True(await FetchThereAsync() is { Found: [{ Value.Offset: 8 }], Unstable: null });
    }

    [Theory]
    [InlineData(3, ErrorCode.TransactionAbortable, ErrorCode.InvalidTxnState)]
    [InlineData(4, ErrorCode.TransactionAbortable, ErrorCode.TransactionAbortable)]
    [InlineData(5, ErrorCode.ProducerFenced, ErrorCode.InvalidProducerEpoch)]
    [InlineData(3, ErrorCode.InvalidProducerIdMapping, ErrorCode.InvalidProducerIdMapping)]
    [InlineData(2, ErrorCode.NotCoordinator, ErrorCode.CoordinatorLoadInProgress)]
    [InlineData(1, ErrorCode.NetworkException, ErrorCode.CoordinatorNotAvailable)]
    public async Task Nothing_is_stored_unless_the_transaction_coordinator_agrees_even_in_an_open_transaction(short version, ErrorCode verified, ErrorCode told)
    {
        await CommitAsync(version, 6);
        _world.Verify = _ => new(verified);
        Assert.Equal(told, await CommitAsync(version, 7));
        await EndAsync(isCommit: true);
        Assert.Equal((6, ErrorCode.None), await FetchAsync(requireStable: true));
    }

    /// <summary>No coordinator would end a transaction that these offsets opened, and the group could never fetch stable offsets again.</summary>
    [Fact]
    public async Task Offsets_are_not_stored_if_their_transaction_ends_during_its_verification()
    {
        _world.Verify = async _ =>
        {
            _world.Verify = _ => new(ErrorCode.InvalidTxnState);
            return await EndAsync(isCommit: false);
        };
        Assert.Equal(ErrorCode.InvalidTxnState, await CommitAsync(3, 7));
        Assert.Equal((5, ErrorCode.None), await FetchAsync(requireStable: true));
    }

    [Fact]
    public async Task Old_producers_and_old_coordinators_are_fenced_and_the_groups_are_still_served()
    {
        Assert.Equal(ErrorCode.None, await EndAsync(isCommit: false, epoch: 1, coordinatorEpoch: 3));
        Assert.Equal(ErrorCode.InvalidProducerEpoch, await CommitAsync(3, 6));
        Assert.Equal(ErrorCode.None, await CommitAsync(3, 7, epoch: 1));
        Assert.Equal(ErrorCode.InvalidProducerEpoch, await EndAsync(isCommit: true, epoch: 0, coordinatorEpoch: 3));
        Assert.Equal(ErrorCode.TransactionCoordinatorFenced, await EndAsync(isCommit: true, epoch: 1, coordinatorEpoch: 2));
        Assert.Equal((-1, ErrorCode.UnstableOffsetCommit), await FetchAsync(requireStable: true));
        Assert.Equal(ErrorCode.None, await EndAsync(isCommit: true, epoch: 1, coordinatorEpoch: 3));
        Assert.Equal((7, ErrorCode.None), await FetchAsync(requireStable: true));
    }

    [Fact]
    public async Task Invalid_requests_get_the_errors_of_Kafka()
    {
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, await CommitAsync(3, 7, change: request => request.Topics[0].Name = "unknown"));
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, await CommitAsync(3, 7, change: request => request.Topics[0].Partitions[0].PartitionIndex = -1));
        Assert.Equal(ErrorCode.OffsetMetadataTooLarge, await CommitAsync(3, 7, change: request => request.Topics[0].Partitions[0].CommittedMetadata = new('m', 5000)));
        Assert.Equal(ErrorCode.InvalidGroupId, await CommitAsync(3, 7, change: request => request.GroupId = ""));
        Assert.Equal(ErrorCode.IllegalGeneration, await CommitAsync(3, 7, change: request => (request.GroupId, request.GenerationId) = ("unknown", 1)));
        Assert.Equal(ErrorCode.UnknownMemberId, await CommitAsync(3, 7, change: request => (request.MemberId, request.GenerationId) = ("unknown", 1)));
        Assert.Equal(1, _world.Partition.LogEndOffset);
    }

    [Fact]
    public async Task A_broker_that_is_not_the_coordinator_refuses_offsets_and_markers()
    {
        _world.MoveTo(2);
        await Wait.UntilAsync(async () => await CommitAsync(3, 7) == ErrorCode.NotCoordinator, "the broker still takes offsets");
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await EndAsync(isCommit: true));
    }

    private async Task<ErrorCode> CommitAsync(short version, long offset, short epoch = 0, Action<TxnOffsetCommitRequest>? change = null)
    {
        var request = new TxnOffsetCommitRequest
        {
            TransactionalId = "id", GroupId = "g", ProducerId = Producer, ProducerEpoch = epoch, Topics = [new() { Name = "t", Partitions = [new() { CommittedOffset = offset }] }],
        };
        change?.Invoke(request);
        return (ErrorCode)(await _world.CallAsync<TxnOffsetCommitRequest, TxnOffsetCommitResponse>(version, request)).Topics[0].Partitions[0].ErrorCode;
    }

    private Task<ErrorCode> EndAsync(bool isCommit, short epoch = 0, int coordinatorEpoch = 0)
        => _world.Groups.WriteMarkerAsync(0, new MarkerWrite(Producer, epoch, isCommit, coordinatorEpoch, 1));

    private async Task<(long Offset, ErrorCode Error)> FetchAsync(bool requireStable, bool asksForAll = false)
    {
        var request = new OffsetFetchRequest { GroupId = "g", RequireStable = requireStable, Topics = asksForAll ? null : [new() { Name = "t", PartitionIndexes = [0] }] };
        var partition = (await _world.CallAsync<OffsetFetchRequest, OffsetFetchResponse>(7, request)).Topics[0].Partitions[0];
        return (partition.CommittedOffset, (ErrorCode)partition.ErrorCode);
    }
}

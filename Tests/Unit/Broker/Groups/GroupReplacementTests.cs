using Broker.Core.Groups;
using Protocol.Wire;

namespace Tests.Unit.Groups;

/// <summary>Groups are served while their partition is: they leave and come back with it, without a restart.</summary>
public sealed class GroupReplacementTests : IAsyncLifetime
{
    private CoordinatorWorld _world = null!;

    public async ValueTask InitializeAsync() => _world = await CoordinatorWorld.StartAsync(partitions: 1, "t");

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public async Task After_a_full_disk_groups_are_served_again_with_what_was_committed()
    {
        _world.Disk.OnWrite = (_, length) => length / 2;
        Assert.NotEqual(ErrorCode.None, await _world.CommitAsync(6));
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, await _world.CommitAsync(6));
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, (await _world.Groups.ListAsync()).Error);
        _world.Disk.OnWrite = null;
        await Wait.UntilAsync(
            async () =>
            {
                _world.Advance(TimeSpan.FromSeconds(1));
                return await _world.PositionAsync() is not null;
            },
            "the groups were not loaded again");
        Assert.Equal(5, await _world.PositionAsync());
        Assert.Equal(ErrorCode.None, await _world.CommitAsync(7));
        Assert.Equal(7, await _world.PositionAsync());
    }

    [Fact]
    public async Task After_a_failed_sync_they_stay_out_as_the_partition_does()
    {
        _world.Disk.OnSync = _ => throw new IOException("EIO");
        Assert.Equal(ErrorCode.NotCoordinator, await _world.CommitAsync(6));
        _world.Disk.OnSync = null;
        Assert.Equal(ErrorCode.NotCoordinator, await _world.CommitAsync(6));
    }

    [Fact]
    public async Task Groups_are_not_served_after_their_replica_was_moved_to_another_broker()
    {
        _world.MoveTo(2);
        await Wait.UntilAsync(async () => await _world.PositionAsync() is null, "the broker still answers for a group that another broker coordinates");
        Assert.Equal(ErrorCode.NotCoordinator, await _world.CommitAsync(6));
    }

    [Fact]
    public async Task Groups_are_served_again_after_their_replica_came_back_at_once()
    {
        _world.MoveTo(2);
        _world.MoveTo(1);
        await Wait.UntilAsync(async () => await _world.CommitAsync(7) == ErrorCode.None, "the broker does not coordinate the group");
    }

    [Fact]
    public async Task Groups_that_another_broker_has_handed_over_are_listed_before_their_first_request()
    {
        using var next = _world.NewCoordinator();
        await Wait.UntilAsync(async () => (await next.ListAsync()).Groups is [{ GroupId: "g" }], "the group is not listed");
    }

    [Fact]
    public async Task The_groups_of_other_partitions_are_listed_without_those_of_a_failed_one()
    {
        await using var world = await CoordinatorWorld.StartAsync(partitions: 2, "t");
        var other = Enumerable.Range(0, 100).Select(i => $"other{i}").First(name => GroupPartition.Of(name, 2) != GroupPartition.Of("g", 2));
        Assert.Equal(ErrorCode.None, await world.CommitAsync(1, group: other));
        Assert.Equal(2, (await world.Groups.ListAsync()).Groups.Count);
        world.Disk.OnSync = _ => throw new IOException("EIO");
        Assert.Equal(ErrorCode.NotCoordinator, await world.CommitAsync(6));

        var listed = await world.Groups.ListAsync();
        Assert.Equal((ErrorCode.None, other), (listed.Error, Assert.Single(listed.Groups).GroupId));
    }
}

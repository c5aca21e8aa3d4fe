using Protocol.Wire.Messages;
using Tests.Unit.Groups;

namespace Tests.Unit.Apis;

public sealed class DescribeHomesApiTests
{
    [Fact]
    public async Task The_incarnation_id_of_the_controller_changes_only_with_a_restart()
    {
        await using var node = await GroupNode.StartAsync();
        async Task<Guid> ReadAsync() => (await node.Call<DescribeHomesRequest, DescribeHomesResponse>(0, new())).ControllerIncarnationId;

        var first = await ReadAsync();
        await node.CreateTopic("orders");
        Assert.Equal(first, await ReadAsync());

        await node.RestartAsync();
        Assert.Equal(3, new HashSet<Guid> { Guid.Empty, first, await ReadAsync() }.Count);
    }
}

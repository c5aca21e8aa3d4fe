using Federation.Core.Homes;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.GroupOperations;

/// <summary>What a gateway does with the members of a group that `fed group park` holds.</summary>
public sealed class HeldGroupsTests
{
    [Fact]
    public async Task Only_new_members_of_the_held_group_wait_and_only_until_the_hold_ends()
    {
        var view = new Control.MemoryLedger(Hosting.Clock.System);
        await using var broker = new FakeBroker { Answer = static _ => new(new JoinGroupResponse()) };
        await using var door = await Door.OpenAsync(broker, directory: view);
        await using var client = await door.ConnectAsync();
        view.Execute(new FederationCommand.HoldGroup("demo", "held", IsHeld: true));
        Assert.Equal([ErrorCode.NotCoordinator, ErrorCode.None, ErrorCode.None], [await JoinAsync("held", ""), await JoinAsync("held", "known"), await JoinAsync("other", "")]);
        Assert.Equal(2, broker.RequestsOf(ApiKey.JoinGroup).Count());

        view.Execute(new FederationCommand.HoldGroup("demo", "held", IsHeld: false));
        Assert.Equal(ErrorCode.None, await JoinAsync("held", ""));

        async Task<ErrorCode> JoinAsync(string group, string member) => (ErrorCode)(await Door.CallAsync<JoinGroupResponse>(
            client, 5, new JoinGroupRequest { GroupId = group, MemberId = member, SessionTimeoutMs = 45_000, ProtocolType = "consumer" })).ErrorCode;
    }
}

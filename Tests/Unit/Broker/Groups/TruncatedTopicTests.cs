using Broker.Core.Groups;
using Protocol.Wire;

namespace Tests.Unit.Groups;

/// <summary>A member that checks no leader epochs has read up to offset 30, and the topic t is truncated at 10.</summary>
public sealed class TruncatedTopicTests
{
    private readonly GroupWorld _world = new();

    [Fact]
    public void Its_members_join_again_and_cannot_commit_their_old_positions()
    {
        var member = _world.JoinAlone(protocols: GroupWorld.Range("t"));
        _world.Commit(30, member, generation: 1);
        Truncate(removesMembers: true);
        Assert.Equal(ErrorCode.UnknownMemberId, _world.Commit(30, member, generation: 1).Error);
        Assert.Equal((ErrorCode.UnknownMemberId, 10), (_world.Heartbeat(member, generation: 1), _world.Fetch()));
    }

    /// <summary>A truncation that has to be tried again and again must not keep a group from its other topics.</summary>
    [Theory]
    [InlineData("other", true)]
    [InlineData("t", false)]
    public void Other_groups_keep_their_members_and_so_do_all_until_the_records_are_gone(string topic, bool removesMembers)
    {
        var member = _world.JoinAlone(protocols: GroupWorld.Range(topic));
        Truncate(removesMembers);
        Assert.Equal(ErrorCode.None, _world.Heartbeat(member, generation: 1));
    }

    private void Truncate(bool removesMembers) => _world.Send(request =>
        new GroupInput.LowerOffsets(request, new("t", GroupWorld.IdOf("t")), new Dictionary<int, long> { [0] = 10 })
        {
            RemovesMembers = removesMembers,
        });
}

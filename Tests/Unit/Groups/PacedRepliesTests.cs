using Broker.Core.Groups;
using Broker.Node.Coordinators;
using Broker.Node.Groups;
using Protocol.Wire;

namespace Tests.Unit.Groups;

public sealed class PacedRepliesTests
{
    private static readonly GroupReply Reply = GroupReply.Synced.Refused(ErrorCode.RebalanceInProgress);

    [Fact]
    public async Task The_first_replies_of_each_step_are_sent_at_once_and_the_others_later()
    {
        var replies = new PacedReplies(TimeProvider.System);
        var crowd = Send(replies, Reply, (3 * PacedReplies.Portion) + 1);
        Assert.Equal(PacedReplies.Portion, crowd.Count(static reply => reply.IsCompleted));
        replies.EndStep();

        // The replies of the next step do not wait for those of the crowd.
        var next = Assert.Single(Send(replies, Reply, 1));
        Assert.True(next.IsCompleted);

        var received = await Task.WhenAll(crowd.Select(static reply => reply.AsTask())).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.All(received, static reply => Assert.Same(Reply, reply));
    }

    [Fact]
    public void Replies_that_are_not_part_of_a_rebalance_never_wait() =>
        Assert.All(Send(new(TimeProvider.System), new GroupReply.Plain(ErrorCode.None), 3 * PacedReplies.Portion), static reply => Assert.True(reply.IsCompleted));

    private static List<ValueTask<GroupReply>> Send(PacedReplies replies, GroupReply reply, int count) =>
    [
        .. Enumerable.Range(0, count).Select(_ =>
        {
            var waiter = new ReplyWaiter<GroupReply>();
            replies.Send(waiter, reply);
            return waiter.Task;
        }),
    ];
}

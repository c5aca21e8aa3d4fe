using Broker.Core.Groups;
using Broker.Node.Coordinators;

namespace Broker.Node.Groups;

/// <summary>
/// Sends the replies of one step of a <see cref="GroupShard"/>. At the end of a rebalance, all members of a group get a reply. Thousands of them at once would keep the
/// broker's threads busy, and requests of other clients would wait. So only the first ones are sent at once, and the others in portions. The shard owns it.
/// </summary>
internal sealed class PacedReplies(TimeProvider time)
{
    /// <summary>The most replies that are sent at once.</summary>
    public const int Portion = 16;

    /// <summary>The time between two portions. On Linux, 10,000 members have their replies within three seconds, which is half of the shortest session timeout.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(3);

    private List<(ReplyWaiter<GroupReply> Waiter, GroupReply Reply)>? _later;
    private int _sent;

    /// <summary>Sends a reply now, or after <see cref="EndStep"/>. Only replies to JoinGroup and SyncGroup wait: a consumer that commits waits for its reply.</summary>
    public void Send(ReplyWaiter<GroupReply> waiter, GroupReply reply)
    {
        if (reply is not (GroupReply.Joined or GroupReply.Synced) || _sent++ < Portion)
        {
            waiter.Complete(reply);
        }
        else
        {
            (_later ??= []).Add((waiter, reply));
        }
    }

    /// <summary>Begins to send the rest of the step's replies. They are decided already, so they are also sent if the shard stops.</summary>
    public void EndStep()
    {
        if (_later is { } later)
        {
            _ = SendInPortionsAsync(later);
        }

        (_later, _sent) = (null, 0);
    }

    private async Task SendInPortionsAsync(List<(ReplyWaiter<GroupReply> Waiter, GroupReply Reply)> replies)
    {
        foreach (var portion in replies.Chunk(Portion))
        {
            await Task.Delay(Pause, time).ConfigureAwait(false);
            foreach (var (waiter, reply) in portion)
            {
                waiter.Complete(reply);
            }
        }
    }
}

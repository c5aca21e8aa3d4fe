using Broker.Core.Groups;
using CsCheck;

namespace Tests.Unit.Groups;

public class ClassicGroupTests
{
    [Fact]
    public void The_longest_rebalance_timeout_follows_members_that_join_change_and_leave()
    {
        var group = new ClassicGroup("g");
        Assert.Equal(TimeSpan.Zero, group.RebalanceTimeout);
        var first = Add(group, "first", 20_000);
        var second = Add(group, "second", 60_000);
        var third = Add(group, "third", 60_000);
        Assert.Equal(TimeSpan.FromSeconds(60), group.RebalanceTimeout);
        group.Remove(second);
        Assert.Equal(TimeSpan.FromSeconds(60), group.RebalanceTimeout);
        group.SetRebalanceTimeout(third, 10_000);
        Assert.Equal(TimeSpan.FromSeconds(20), group.RebalanceTimeout);
        group.Remove(first);
        Assert.Equal(TimeSpan.FromSeconds(10), group.RebalanceTimeout);
        group.Remove(third);
        Assert.Equal(TimeSpan.Zero, group.RebalanceTimeout);
    }

    /// <summary>Members join, change, restart and leave at random, and the group is compared with a list of them.</summary>
    [Fact]
    public void Members_stay_in_the_order_in_which_they_joined_and_the_first_one_leads() =>
        Gen.Int.Sample(static seed =>
        {
            var (random, group, expected) = (new Random(seed), new ClassicGroup("g"), new List<ClassicMember>());
            for (var step = 0; step < 300; step++)
            {
                var (at, timeoutMs) = (random.Next(expected.Count + 1), random.Next(-1, 5));
                if (at == expected.Count)
                {
                    expected.Add(Add(group, $"joined-{step}", timeoutMs));
                }
                else
                {
                    switch (random.Next(3))
                    {
                        case 0:
                            group.Remove(expected[at]);
                            expected.RemoveAt(at);
                            break;
                        case 1:
                            expected[at] = group.Replace(expected[at], $"restarted-{step}", "client", "host");
                            break;
                        default:
                            group.SetRebalanceTimeout(expected[at], timeoutMs);
                            break;
                    }
                }

                Assert.Equal(expected.Select(static m => m.MemberId), group.Members.Select(static m => m.MemberId));
                Assert.Equal(expected.FirstOrDefault()?.MemberId, group.LeaderId);
                var longestMs = expected.Select(static m => m.RebalanceTimeoutMs).Append(0).Max();
                Assert.Equal(TimeSpan.FromMilliseconds(longestMs), group.RebalanceTimeout);
            }
        }, iter: 50);

    private static ClassicMember Add(ClassicGroup group, string memberId, int rebalanceTimeoutMs)
    {
        var member = new ClassicMember(group, memberId, $"instance-of-{memberId}", "client", "host") { RebalanceTimeoutMs = rebalanceTimeoutMs };
        group.Add(member, "consumer", [new MemberProtocol("range", default)]);
        return member;
    }
}

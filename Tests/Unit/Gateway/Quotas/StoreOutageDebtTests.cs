using Kernel.Machines;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;

namespace Tests.Unit.Quotas;

/// <summary>Kafka clients take tokens in advance and then pause. When the store fails, they must not get more than the rate in this way.</summary>
public class StoreOutageDebtTests
{
    private const int Rate = 1000;
    private const int RequestTokens = 100;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(5);

    [Theory]
    [InlineData(0)]
    [InlineData(2 * Rate)]
    public void A_client_that_pauses_as_it_is_told_gets_no_more_than_the_rate(int debtAtStore)
    {
        const int Seconds = 10;
        var now = new Instant(TimeSpan.TicksPerHour);
        var bucket = new HeldBucket("gateway", incarnation: 1, new BucketLimit(Rate, Rate), LeaseTimes.Default, now);
        var sequence = 1L;
        Assert.NotNull(bucket.Ask(sequence, now));
        bucket.Answer(new LeaseAnswer(LeaseStatus.Taken, sequence, Total: 0, Share: 1, Left: -debtAtStore, Pace: Rate, Rate), now);

        // The store does not answer any more.
        var taken = 0;
        var pausesUntil = now;
        for (var end = now + TimeSpan.FromSeconds(Seconds); now < end; now += Tick)
        {
            bucket.Ask(++sequence, now);
            if (now >= pausesUntil)
            {
                taken += RequestTokens;
                pausesUntil = now + bucket.WaitFor(bucket.Take(RequestTokens), now);
            }
        }

        var allowed = (Seconds * Rate) - debtAtStore;
        Assert.InRange(taken, allowed * 0.9, allowed + RequestTokens);
    }
}

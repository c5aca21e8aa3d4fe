using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;

namespace Tests.Unit.Quotas;

/// <summary>What the store may give out while answers, requests or its own state get lost. All holders are active.</summary>
public class LeaseBucketTests
{
    /// <summary>Holders may save 100 tokens from their shares.</summary>
    private static readonly BucketLimit Limit = new(1000, 1000);
    private readonly LeaseBucket _bucket = new(LeaseTimes.Default);
    private long _sequence;

    [Fact]
    public void Grants_return_if_their_answer_was_lost()
    {
        var heard = Contact("a", 0, 2000);
        Assert.Equal(500, Ask("a", 2050, heard, wanted: 500).Total);
        var answer = Ask("a", 2400, heard);
        Assert.Equal((0, 900), (answer.Total, (int)answer.Left));
    }

    [Fact]
    public void Grants_whose_answer_was_lost_end_with_the_lease()
    {
        var heard = Contact("a", 0, 2000);
        Ask("a", 2050, heard, wanted: 500);

        // The store has replaced the lost grant, and another holder has spent everything.
        var granted = Ask("b", 6000, wanted: 1000);
        Ask("b", 6010, granted);
        var answer = Ask("a", 6020, heard);
        Assert.Equal(0, answer.Total);
        Assert.InRange(answer.Left, 0, 50);
    }

    [Fact]
    public void A_holder_gets_either_savings_from_its_share_or_a_lost_grant()
    {
        var heard = Contact("a", 0, 2000);
        Ask("a", 2050, heard, wanted: 50);

        // Another holder has spent a part of the burst, so the bucket has room.
        var left = Ask("b", 2400, Ask("b", 2400, wanted: 500)).Left;
        Assert.Equal(left, Ask("a", 2400, heard).Left);
    }

    [Fact]
    public void A_holder_that_receives_no_answers_may_use_its_share_although_its_requests_arrive()
    {
        var heard = Ask("a", 0);
        Ask("a", 50, heard);
        Ask("a", 400, heard);
        var before = Ask("b", 410);
        Assert.InRange(Ask("b", 510, before).Left - before.Left, 0, 10);
    }

    [Fact]
    public void What_a_holder_may_save_from_its_share_counts_against_the_burst()
    {
        Contact("a", 0, 2000);
        Assert.Equal(900, Ask("b", 2010, wanted: 1000).Total);
    }

    [Fact]
    public void A_share_does_not_grow_while_another_holder_has_the_whole_burst()
    {
        var a = Contact("a", 0, 2000);
        a = Ask("a", 2010, a, wanted: 1000);
        a = Ask("a", 2150, a, wanted: 1000, held: a.Total);
        Assert.Equal(1000, a.Total);
        var b = Ask("b", 2160);

        // The first holder confirms a smaller share, and keeps its tokens.
        a = Ask("a", 2170, a, held: a.Total);
        Ask("a", 2180, a, held: a.Total);
        Assert.InRange(Ask("b", 2190, b).Share, 0, 0.01);
    }

    [Fact]
    public void What_forgotten_holders_may_save_counts_against_the_burst()
    {
        // The store has lost its state. A holder with half the rate returns, and the holder of the other half does not.
        var answer = new LeaseAnswer(LeaseStatus.Taken, 1, 1, 0.5, 0, 0, 0);
        for (var ms = 0; ms <= 5000; ms += 50)
        {
            answer = Ask("a", ms, answer);
        }

        Assert.Equal(900, (int)answer.Left);
    }

    [Fact]
    public void A_share_that_was_withheld_is_not_charged_again_when_delayed_requests_arrive()
    {
        var heard = Contact("a", 0, 100);
        LeaseAnswer answer = default;
        for (var ms = 150; ms < 5000; ms += 350)
        {
            answer = Ask("a", 5000, heard, minted: heard.Share * Math.Max(0, ms - 355) / 1000);
        }

        Assert.InRange(answer.Left, 0, 1000);
    }

    /// <summary>Incarnations come from the wall clock.</summary>
    [Fact]
    public void A_holder_whose_clock_went_back_before_its_restart_gets_tokens_after_the_old_lease()
    {
        Contact("a", 0, 2000);
        Assert.Equal(LeaseStatus.Outdated, Ask("a", 2010, incarnation: 0).Status);
        Assert.Equal(100, Ask("a", 4100, wanted: 100, incarnation: 0).Total);
    }

    /// <summary>The second limit is what one of three regions gets of three units per second.</summary>
    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 1 / 3.0)]
    public void The_smallest_limits_grant_whole_units(long rate, double part)
    {
        LeaseAnswer answer = default;
        for (var ms = 0; ms <= 2000; ms += 50)
        {
            answer = Ask("a", ms, answer, wanted: 1, limit: BucketLimit.Of(rate).Part(part));
        }

        Assert.InRange(answer.Total, 1, 2);
    }

    [Fact]
    public void A_state_that_an_earlier_version_has_stored_can_be_read()
    {
        const string Stored = "100 2000000 0 0;a 1 5 0 0 1000000 0.5 0 0 1";
        Assert.Equal(Stored + " 1000000", LeaseBucket.Parse(Stored, LeaseTimes.Default).ToString());
    }

    /// <summary>A holder asks every 50 ms and receives every answer. Returns the last one.</summary>
    private LeaseAnswer Contact(string holder, int fromMs, int toMs)
    {
        var answer = Ask(holder, fromMs);
        for (var ms = fromMs + 50; ms <= toMs; ms += 50)
        {
            answer = Ask(holder, ms, answer);
        }

        return answer;
    }

    /// <param name="heard">The last answer that the holder has received.</param>
    private LeaseAnswer Ask(
        string holder, int ms, LeaseAnswer heard = default, long wanted = 0, double minted = 0, long held = 0, BucketLimit? limit = null, long incarnation = 1) => _bucket.Take(
        limit ?? Limit,
        new LeaseAsk(holder, incarnation, ++_sequence, heard.Total, held, wanted, 0, heard.Share, minted, true, 0) { Answered = heard.Sequence },
        1_000_000 + (ms * 1000L));
}

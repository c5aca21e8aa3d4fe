using Xunit;

namespace Tests.World.Harness;

/// <summary>Each rule finds a history that breaks it.</summary>
public sealed class PartitionHistoryTests
{
    // Producer 0 writes the records at offsets 0 and 2. Meanwhile, producer 1 writes the one at offset 1, and does not learn its offset.
    private static readonly PartitionHistory Correct = new(
        Sent: [2, 1],
        Acknowledged: [new(0, Offset: 0, SentAt: 10, At: 20), new(0, Offset: -1001, SentAt: 15, At: 50), new(0, Offset: 2, SentAt: 30, At: 40)],
        Records: [new(0, LeaderEpoch: 4, Producer: 0, Number: 0), new(1, LeaderEpoch: 4, Producer: 1, Number: 0), new(2, LeaderEpoch: 5, Producer: 0, Number: 1)],
        Listed: [new(AskedAt: 5, Start: 0, End: 0), new(AskedAt: 25, Start: 0, End: 1), new(AskedAt: 60, Start: 1, End: 3)]);

    [Fact]
    public void A_correct_history_has_no_findings() => Assert.Empty(Correct.Findings());

    [Fact]
    public void A_record_sent_after_an_acknowledgement_must_not_get_a_lower_offset() =>
        Finds("RT-ORDER", Correct with { Acknowledged = [new(0, Offset: 1, SentAt: 10, At: 20), new(0, Offset: 0, SentAt: 30, At: 40)], Listed = [] });

    [Fact]
    public void Records_sent_at_the_same_time_may_have_any_order() =>
        Assert.Empty((Correct with { Acknowledged = [new(0, Offset: 1, SentAt: 10, At: 20), new(0, Offset: 0, SentAt: 15, At: 40)], Listed = [] }).Findings());

    [Fact]
    public void Leader_epochs_must_not_go_back() =>
        Finds("EPOCH-BACK", Correct with { Records = [new(0, LeaderEpoch: 5, Producer: 0, Number: 0), new(1, LeaderEpoch: 4, Producer: 0, Number: 1)] });

    [Fact]
    public void The_start_of_the_log_must_not_go_back() =>
        Finds("START-BACK", Correct with { Listed = [new(AskedAt: 60, Start: 2, End: 3), new(AskedAt: 70, Start: 1, End: 3)] });

    [Fact]
    public void A_listed_end_must_not_be_older_than_an_acknowledgement() =>
        Finds("STALE-LIST", Correct with { Listed = [new(AskedAt: 60, Start: 0, End: 2)] });

    [Fact]
    public void A_new_leader_must_not_report_a_lower_high_watermark() => Finds("HW-BACK", Correct with { HighWatermarks = [1, 2, 1, 3] });

    [Fact]
    public void The_old_leader_may_answer_after_the_new_one() => Assert.Empty((Correct with { HighWatermarks = [1, 3, 2, 3] }).Findings());

    [Theory]
    [InlineData(-1, -1)]
    [InlineData(2, 0)]
    [InlineData(1, 1)]
    public void A_record_that_no_producer_sent_must_not_be_there(int producer, int number) =>
        Finds("PHANTOM", Correct with { Records = [new(0, LeaderEpoch: 4, producer, number)] });

    private static void Finds(string rule, PartitionHistory history) => Assert.StartsWith($"{rule}: ", Assert.Single(history.Findings()), StringComparison.Ordinal);
}

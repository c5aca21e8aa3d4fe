using Broker.Core.Sharing;
using Kernel.Machines;
using Protocol.Wire;

namespace Tests.Unit.Sharing;

/// <summary>A partition with one batch of ten records, and a coordinator that answers at once.</summary>
public class SharePartitionTests
{
    private readonly SharePartition _partition = new(0, new() { DeliveryLimit = 2, DeadLetterTopic = "dlq.t" });
    private readonly List<ShareEffect> _effects = [];
    private Now _now = new(new Instant(1), 1);
    private long _storedStart;

    [Theory]
    [InlineData(29, AcknowledgeType.Accept, ErrorCode.None, 10)]
    [InlineData(30, AcknowledgeType.Accept, ErrorCode.InvalidRecordState, 0)]
    [InlineData(30, AcknowledgeType.Renew, ErrorCode.InvalidRecordState, 0)]
    public void An_acknowledgement_needs_a_lock_that_has_not_expired(int seconds, AcknowledgeType type, ErrorCode error, long start)
    {
        Acquire("a");
        Pass(seconds);
        Assert.Equal((error, start), (Acknowledge("a", 0, 9, type), _storedStart));
    }

    [Fact]
    public void A_late_answer_is_refused_although_another_member_has_accepted_the_records()
    {
        Acquire("a");
        Pass(30);
        Acquire("b");
        Assert.Equal(ErrorCode.None, Acknowledge("b", 0, 0, AcknowledgeType.Accept));
        Assert.Equal(ErrorCode.InvalidRecordState, Acknowledge("a", 0, 0, AcknowledgeType.Reject));
    }

    [Fact]
    public void A_renewed_lock_lasts_longer_than_the_others()
    {
        Acquire("a");
        Pass(20);
        Acknowledge("a", 0, 8, AcknowledgeType.Renew);
        Pass(20);
        Assert.Equal([new(9, 9, 2)], Acquire("b"));
        Assert.Equal(ErrorCode.None, Acknowledge("a", 0, 8, AcknowledgeType.Accept));
    }

    [Fact]
    public void The_group_stays_before_a_rejected_record_until_its_dead_letter_is_stored_even_if_retention_deletes_it()
    {
        Acquire("a");
        Acknowledge("a", 0, 0, AcknowledgeType.Reject);
        Acknowledge("a", 1, 9, AcknowledgeType.Accept);
        _partition.OnParked([], _now);
        _partition.Confine(start: 5, end: null);
        Pass(60);
        Assert.Equal((0, 2), (_storedStart, _effects.OfType<ShareEffect.Park>().Count()));
        Assert.Empty(Acquire("a"));

        _partition.OnParked(_effects.OfType<ShareEffect.Park>().Last().Runs, _now);
        Pass(0);
        Assert.Equal(10, _storedStart);
    }

    [Fact]
    public void The_last_attempt_of_records_whose_member_has_died_is_made_with_one_at_a_time()
    {
        Acquire("a");
        _partition.Release("a");
        Assert.Equal([new(0, 0, 2)], Acquire("b"));
        Assert.Empty(Acquire("b"));
        _partition.Release("b");
        Assert.Equal([new(1, 1, 2)], Acquire("c"));
        Assert.Equal([new(0, 0, RecordState.Exhausted, 2)], Assert.Single(_effects.OfType<ShareEffect.Park>()).Runs);
    }

    [Fact]
    public void Without_a_dead_letter_topic_a_rejected_record_is_done_and_one_at_the_delivery_limit_waits()
    {
        _partition.Settings = new() { DeliveryLimit = 2 };
        Acquire("a");
        Acknowledge("a", 0, 0, AcknowledgeType.Reject);
        Acknowledge("a", 1, 1, AcknowledgeType.Release);
        Acknowledge("a", 2, 9, AcknowledgeType.Accept);
        Assert.Equal([new(1, 1, 2)], Acquire("a"));
        Acknowledge("a", 1, 1, AcknowledgeType.Release);
        Assert.Equal(1, _storedStart);
        Assert.Empty(Acquire("a"));

        // The record is stored as it waits, so the partition need not stay in memory for a group that has left.
        Assert.True(_partition.IsIdle);
    }

    /// <summary>The first try may only make the partition ask its coordinator.</summary>
    private List<AcquiredRecords> Acquire(string member)
    {
        Pass(0);
        _partition.NextOffset(member, _now, out _);
        Pass(0.2);
        return _partition.NextOffset(member, _now, out _) is { } from and < 10 ? _partition.Acquire(member, from, [new(0, 9)], 500, isStrict: false, _now) : [];
    }

    private ErrorCode Acknowledge(string member, long first, long last, AcknowledgeType type)
    {
        _partition.Acknowledge(1, member, [new(first, last, type)], _now);
        Pass(0);
        return _effects.OfType<ShareEffect.Answer>().Last().Error;
    }

    private void Pass(double seconds)
    {
        _now = new(_now.Monotonic + TimeSpan.FromSeconds(seconds), _now.WallMs + (long)(seconds * 1000));
        var outbox = new Outbox<ShareEffect>();
        _partition.Advance(_now, outbox);
        _effects.AddRange(outbox.Effects);
        if (outbox.Effects.OfType<ShareEffect.Call>().SingleOrDefault()?.Value is { } call)
        {
            _storedStart = call.StartOffset;
            _partition.OnAnswer(new(ErrorCode.None, call.StartOffset, call.State) { HasTurn = call.WantsTurn }, _now);
            Pass(0);
        }
    }
}

using System.Collections.Immutable;
using Federation.Core.LogCopies;
using Federation.Core.Mirroring;
using Kernel.Machines;
using Protocol.Wire;
using Tests.Unit.Partitions;

namespace Tests.Unit.Mirroring;

/// <summary>A read of the offsets 0 to 100 waits on an open stream. Each batch has ten records.</summary>
public sealed class ReadAheadMachineTests
{
    private const uint Handle = 1;

    private readonly ReadAheadMachine _machine = new(new());
    private readonly LogRange _range = new(new("eu"), "demo.orders", 0, 0, 100);
    private readonly List<MirrorEffect> _effects = [];
    private Instant _now;

    public ReadAheadMachineTests()
    {
        Read(0);
        Step(new MirrorInput.StreamOpened(1));
        _effects.Clear();
        Step(new MirrorInput.TopicDescribed(1, Handle, Guid.NewGuid(), 1, ImmutableSortedDictionary<string, string>.Empty));
    }

    private IEnumerable<byte[]?> Answers => _effects.OfType<MirrorEffect.AnswerRead>().Select(static answer => answer.Batches);

    private long Credits => _effects.OfType<MirrorEffect.SendCredits>().Sum(static credits => credits.Bytes);

    private ResumeAt Resumed => _effects.OfType<MirrorEffect.SendResume>().Last().Positions[0];

    [Fact]
    public void Batches_keep_their_credits_until_the_reader_is_done_with_them()
    {
        var (first, second, third) = (Push(0), Push(10), Push(20));
        Assert.Equal(0, Credits);
        Read(10);
        Assert.Equal(first.Length, Credits);
        Push(30);
        Read(100);
        Assert.Equal([first, [.. second, .. third], null], Answers);
        Assert.Equal((4L * first.Length, 4), (Credits, _effects.OfType<MirrorEffect.Release>().Count()));
        Assert.IsType<MirrorEffect.SendUnfollow>(_effects[^1]);
    }

    [Fact]
    public void Offsets_that_the_source_has_skipped_are_left_to_a_single_read()
    {
        var later = Push(50);
        Read(50);
        Assert.Equal([null, later], Answers);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(100, 100)]
    public void A_read_does_not_wait_for_offsets_that_the_source_lacks(long start, long end)
    {
        Step(new MirrorInput.HeartbeatReceived(1, 0, [new(Handle, 0, end, start)]));
        Assert.Null(Assert.Single(Answers));
    }

    [Fact]
    public void After_a_new_leader_epoch_the_pushes_continue_and_earlier_ones_are_dropped()
    {
        var (first, session) = (Push(0), Resumed.Session);
        Step(new MirrorInput.SourceRefused(1, Handle, 0, ErrorCode.NotLeaderOrFollower, ""));
        Assert.Equal(10, Resumed.Offset);
        Read(10);
        Push(10, session);
        Assert.Equal([first], Answers);
        Assert.Equal(Push(10), Answers.Last());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_ends_if_the_source_sends_nothing_or_only_heartbeats(bool hasHeartbeats)
    {
        _now += ReadAheadMachine.IdleTimeout;
        Step(hasHeartbeats ? new MirrorInput.HeartbeatReceived(1, 0, []) : new MirrorInput.DeadlineReached());
        Assert.Null(Assert.Single(Answers));
        Assert.Single(_effects.OfType<MirrorEffect.CloseStream>());
    }

    [Fact]
    public void A_source_that_refuses_streams_is_not_asked_for_each_read()
    {
        Step(new MirrorInput.StreamLost(1, "reset"));
        for (var offset = 10; offset < 100; offset += 10)
        {
            _now += TimeSpan.FromSeconds(1);
            Read(offset);
            Step(new MirrorInput.StreamLost(2, "the method is unknown"));
        }

        Assert.Equal(new byte[]?[10], Answers);
        Assert.Single(_effects.OfType<MirrorEffect.OpenStream>());
    }

    private void Read(long offset) => Step(new MirrorInput.ReadAsked(new(_range, offset)));

    private byte[] Push(long offset, uint? session = null)
    {
        var batch = PartitionWorld.Batch(records: 10, baseOffset: offset);
        Step(new MirrorInput.BatchesPushed(
            1, Handle, 0, session ?? Resumed.Session, offset, 100, 0, 0, new(batch, BatchRange.Read(batch))));
        return batch;
    }

    private void Step(MirrorInput input)
    {
        var outbox = new Outbox<MirrorEffect>();
        _machine.Step(input, new(_now, 0), outbox);
        _effects.AddRange(outbox.Effects);
    }
}

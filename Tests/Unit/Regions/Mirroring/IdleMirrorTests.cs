using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Protocol.Wire;

namespace Tests.Unit.Mirroring;

/// <summary>The mirror's cluster comes back with another disk, while the link keeps running and the topic gets no records.</summary>
public sealed class IdleMirrorTests
{
    private readonly MirrorDriver _mirror = new();

    [Theory]
    [InlineData(ErrorCode.UnknownTopicId, 0, 0)]
    [InlineData(ErrorCode.None, 3, 2)]
    public void The_link_copies_the_lost_records_again(ErrorCode answer, long end, long resumesAt)
    {
        _mirror.Follow().Push(0, 5).Appended(5).Beat(5);
        Assert.False(_mirror.Status().IsFilling);
        Assert.Empty(Assert.Single(WaitForProbes()).Payloads);
        Assert.Single(_mirror.Appended(end, answer).Take<MirrorEffect.OpenCopy>());
        Assert.Equal(resumesAt, _mirror.Opened(end).Take<MirrorEffect.SendResume>().Single().Positions[0].Offset);
        Assert.True(_mirror.Push(resumesAt, 4, end: 5).Appended(4).Status().IsFilling);
        Assert.False(_mirror.Push(4, 5).Appended(5).Status().IsFilling);
    }

    [Fact]
    public void An_intact_mirror_is_left_alone()
    {
        _mirror.Follow().Push(0, 5).Appended(5).Beat(5);
        Assert.Single(WaitForProbes());
        Assert.Empty(_mirror.Appended(5).Effects);
        Assert.False(_mirror.Beat(9).Status().IsFilling);
    }

    [Theory]
    [InlineData(MovePhase.Draining, 1)]
    [InlineData(MovePhase.Promoting, 0)]
    public void The_target_of_a_move_is_probed_until_it_may_be_the_home(MovePhase phase, int probes)
    {
        _mirror.Follow().Push(0, 5).Appended(5).Beat(5);
        var moving = _mirror.Image.Topics["demo.orders"] with { Move = new(new("eu"), new("us"), phase, 0) };
        _mirror.Step(new MirrorInput.ImageChanged(_mirror.Image.WithTopic(moving) with { Version = _mirror.Image.Version + 1 }));
        Assert.Equal(probes, WaitForProbes().Count);
    }

    [Fact]
    public void The_partitions_of_a_large_link_take_turns()
    {
        var all = Enumerable.Range(0, IdleProbes.PartitionsAtOnce + 10).ToList();
        _mirror.Follow(partitions: all.Count);
        all.ForEach(i => _mirror.Step(new MirrorInput.HeartbeatReceived(_mirror.Stream, 0, [new(_mirror.Handle, i, 0, 0)])));
        var first = WaitForProbes();
        Assert.Equal(IdleProbes.PartitionsAtOnce, first.Count);
        Assert.Equal(all, first.Concat(WaitForProbes()).Select(static probe => probe.Partition));
    }

    private List<MirrorEffect.Append> WaitForProbes()
    {
        _mirror.Effects.Clear();
        for (var end = _mirror.Time + _mirror.Settings.CheckInterval; _mirror.Time < end;)
        {
            _mirror.Wait(_mirror.Settings.HeartbeatInterval).Step(new MirrorInput.HeartbeatReceived(_mirror.Stream, 0, []));
        }

        return _mirror.Take<MirrorEffect.Append>();
    }
}

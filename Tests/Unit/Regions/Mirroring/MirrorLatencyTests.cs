using Federation.Core.Mirroring;

namespace Tests.Unit.Mirroring;

/// <summary>What the destination does at once, and what it makes of batches that others have overtaken.</summary>
public sealed class MirrorLatencyTests
{
    private readonly MirrorDriver _mirror = new();

    [Theory]
    [InlineData("rpo.max", 1)]
    [InlineData("retention.ms", 0)]
    public void Only_what_producers_wait_for_is_confirmed_at_once(string setting, int confirmations)
    {
        _mirror.Configs = _mirror.Configs.Add(setting, "0");
        _mirror.Follow().Wait(_mirror.Settings.AckInterval).Push(0, 5).Effects.Clear();
        Assert.Equal(confirmations, _mirror.Appended(5).Take<MirrorEffect.SendAck>().Count);
    }

    [Fact]
    public void Late_batches_do_not_make_a_mirror_look_complete()
    {
        _mirror.Follow().Beat(end: 9).Step(Late(0, 5)).Appended(5);
        Assert.Equal(4, _mirror.Status().LagRecords);
    }

    [Fact]
    public void Late_batches_do_not_show_that_the_source_is_alive()
    {
        _mirror.Follow().Beat(end: 9).Wait(_mirror.Settings.SilenceLimit / 2).Step(Late(0, 5)).Wait(_mirror.Settings.SilenceLimit / 2);
        Assert.Single(_mirror.Take<MirrorEffect.CloseStream>());
    }

    private MirrorInput.BatchesPushed Late(long from, long end) =>
        new(_mirror.Stream, _mirror.Handle, 0, _mirror.Session, from, end, 0, _mirror.Now.WallMs, MirrorDriver.Payload(from, end))
        {
            IsLate = true,
        };
}

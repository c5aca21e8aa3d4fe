using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Machines;

namespace Tests.Unit.Mirroring;

/// <summary>How both sides of a link keep records behind their schemas.</summary>
public sealed class SchemaGateTests
{
    private const string Log = "demo._schemas";
    private readonly MirrorDriver _mirror = new MirrorDriver().DeclareSchemas(home: "ap").Follow();

    [Fact]
    public void Pushes_share_a_check_that_begins_after_them()
    {
        var (checks, outbox) = (new SchemaChecks(new("eu")), new Outbox<SourceEffect>());
        Assert.Equal((1L, 1L), (checks.Ask(Log), checks.Ask(Log)));
        checks.Start(outbox);
        Assert.Equal((2L, 2L), (checks.Ask(Log), checks.Ask(Log)));
        checks.Start(outbox);
        Assert.Single(outbox.Effects);
        foreach (var check in new[] { 1, 2 })
        {
            checks.Finish(new(Log, check, End: 0, Error: null), FederationImage.Empty, outbox);
            checks.Start(outbox);
        }

        Assert.Equal([1L, 2L], outbox.Effects.OfType<SourceEffect.ReadSchemaEnd>().Select(static read => read.Check));
    }

    [Fact]
    public void Records_wait_for_their_own_check_and_the_mirror_is_read_only_for_new_schemas()
    {
        Push(0, check: 1);
        Push(1, check: 2);
        Need(check: 1, end: 3);
        Assert.Empty(_mirror.Effects.OfType<MirrorEffect.Append>());
        Read(end: 3);
        Assert.Single(Assert.Single(_mirror.Take<MirrorEffect.Append>()).Payloads);
        Assert.Empty(_mirror.Appended(1).Take<MirrorEffect.Append>());
        Need(check: 2, end: 3);
        Assert.IsType<MirrorEffect.Append>(Assert.Single(_mirror.Effects));
    }

    [Fact]
    public void Records_pass_although_each_check_finds_more_schemas()
    {
        Push(0, check: 1);
        Need(check: 1, end: 1);
        Need(check: 2, end: 2);
        Need(check: 3, end: 3);
        Read(end: 1);
        Assert.Single(_mirror.Take<MirrorEffect.Append>());
    }

    [Fact]
    public void A_held_partition_returns_its_credits_confirms_nothing_and_continues_with_the_schemas()
    {
        Hold();
        Assert.Contains("wait for the schemas in demo._schemas", _mirror.Status().Error, StringComparison.Ordinal);
        Assert.Single(_mirror.Effects.OfType<MirrorEffect.SendPause>());
        _mirror.Wait(SchemaGate.MaxWait);
        Assert.Single(_mirror.Effects.OfType<MirrorEffect.SendCredits>());
        Assert.DoesNotContain(_mirror.Effects, static effect => effect is MirrorEffect.SendAck or MirrorEffect.OpenCopy);

        Read(end: 3);
        _mirror.Wait(TimeSpan.FromMilliseconds(1)).Opened();
        Push(0, check: 2);
        Need(check: 2, end: 3);
        Read(end: 3);
        Assert.Single(_mirror.Take<MirrorEffect.Append>());
        Assert.Null(_mirror.Status().Error);
    }

    [Fact]
    public void The_checks_of_an_earlier_stream_do_not_count()
    {
        Need(check: 7, end: 0);
        _mirror.Step(new MirrorInput.StreamLost(_mirror.Stream, "cut")).Wait(_mirror.Settings.MinBackoff);
        _mirror.Step(new MirrorInput.StreamOpened(_mirror.Stream)).Describe().Opened();
        Push(0, check: 1);
        Assert.Empty(_mirror.Take<MirrorEffect.Append>());
    }

    private void Hold()
    {
        _mirror.Wait(_mirror.Settings.AckInterval).Effects.Clear();
        Push(0, check: 1);
        Need(check: 1, end: 3);
        _mirror.Wait(SchemaGate.MaxWait);
        Read(end: 2);
    }

    private void Push(long offset, long check) => _mirror.Step(new MirrorInput.BatchesPushed(
        _mirror.Stream, _mirror.Handle, 0, _mirror.Session, offset, offset + 1, 0, _mirror.Now.WallMs,
        MirrorDriver.Payload(offset, offset + 1))
    {
        SchemaCheck = check,
    });

    private void Need(long check, long end) =>
        _mirror.Step(new MirrorInput.SchemasNeeded(_mirror.Stream, Log, check, new(end, Failover: 0)));

    private void Read(long end) => _mirror.Step(
        new MirrorInput.SchemaEndRead(Log, _mirror.Effects.OfType<MirrorEffect.ReadSchemaEnd>().Last().Attempt, end, Error: null));
}

using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Mirror.Sharing;
using Kernel.Machines;
using static Tests.Unit.Links.LinkLedger;

namespace Tests.Unit.Links;

/// <summary>The control node us has one partition of a topic, and us-2 the other.</summary>
public class RegionMirrorsTests
{
    private readonly LinkLedger _ledger = new();
    private readonly RegionMirrors _mirrors = new(Us, "us");
    private readonly FederatedTopic _topic = Topic("demo", "t", 2);
    private readonly int _own;
    private readonly int _other;

    public RegionMirrorsTests()
    {
        _ledger.Share("us", "us-2");
        _ledger.Change(image => image.WithTopic(_topic));
        _mirrors.Follow(_ledger.Image);
        _own = Array.IndexOf(LinkLayout.Empty.Follow(_ledger.Image).OwnersOf(Us, _topic)!, "us");
        _other = 1 - _own;
        _mirrors.Note("us", [Following(_own, 10, 10)], At(0));
    }

    [Fact]
    public void A_partition_that_its_owner_has_not_reported_does_not_follow()
    {
        _mirrors.Note("us", [Following(_other, 5, 5)], At(0));
        Assert.Equal((MirrorState.Following, MirrorState.Connecting), (Read(0)[_own].State, Read(0)[_other].State));
        _mirrors.Note("us-2", [Following(_other, 9, 7)], At(0));
        _mirrors.Note("us", [Following(_other, 5, 5)], At(1));
        Assert.Equal(Following(_other, 9, 7) with { SilentMs = 1000 }, Read(1)[_other]);
    }

    [Fact]
    public void What_a_lost_process_knew_about_the_home_is_evidence_after_the_handover()
    {
        _mirrors.Note("us-2", [Following(_other, 90, 70)], At(0));
        var silent = Read(4)[_other];
        Assert.Equal((MirrorState.Connecting, 4000), (silent.State, silent.LagMs));
        Assert.Equal("1 partition may not be mirrored: the link process us-2 does not answer", Assert.Single(MirrorChecks.Of(Read(4), _ledger.Image)).Evidence);

        // The home is lost too, so the new owner learns only where the mirror ends.
        _ledger.Do(new FederationCommand.ChangeLinkProcesses("us", "us", [], ["us-2"]));
        _mirrors.Follow(_ledger.Image);
        _mirrors.Note("us", [Following(_other, -1, 72) with { State = MirrorState.Connecting, SilentMs = -1 }], At(5));
        var evidence = new MirrorReports([(Us, Read(6), null)]).EvidenceOf(_topic, Us);
        Assert.Contains(new OffsetRange(_other, 72, 90), evidence.Ranges);
        Assert.Equal(6000, evidence.SilentMs);
    }

    [Fact]
    public void Reports_about_an_earlier_home_do_not_count()
    {
        _ledger.Change(image => image.WithTopic(_topic with { Home = new("ap") }));
        _mirrors.Follow(_ledger.Image);
        _mirrors.Note("us-2", [Following(_other, 9, 7)], At(0));
        Assert.All(Read(0), static status => Assert.Equal(("ap", -1), (status.SourceRegion, status.SourceLogEnd)));
    }

    [Fact]
    public void Reports_pass_between_processes_unchanged_and_wrong_ones_do_no_harm()
    {
        var failed = Following(1, 9, 7) with { State = MirrorState.Failed, Error = "why", Fault = MirrorFault.Diverged };
        PartitionMirrorStatus[] all = [Following(0, -1, -1), failed, failed with { Topic = "demo.u" }];
        var message = MirrorMessages.Write(all);
        Assert.Equal(all, MirrorMessages.Read(message, Us));
        var prng = new Prng(1);
        for (var i = 0; i < 200; i++)
        {
            var partition = message.Topics[0].Partitions[1];
            (partition.Index, partition.State, partition.Error) = (prng.Chance(0.5) ? prng.Next(4) - 2 : int.MaxValue, (int)prng.NextBits(), (uint)prng.NextBits());
            _mirrors.Note("us-2", MirrorMessages.Read(message, Us), At(0));
            Assert.Equal(2, Read(0).Count);
        }
    }

    private static Instant At(int seconds) => new(TimeSpan.FromSeconds(seconds).Ticks);

    private static PartitionMirrorStatus Following(int partition, long sourceEnd, long copyEnd) =>
        new("demo.t", partition, "eu", "us", MirrorState.Following, sourceEnd, copyEnd, 0, null) { SilentMs = 0 };

    private List<PartitionMirrorStatus> Read(int seconds) => _mirrors.Read(_ => seconds > 3, At(seconds));
}

using Federation.Control.Quorum;
using Federation.Core.Events;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;
using Tests.Unit.Control;

namespace Tests.Unit.Events;

public sealed class EventRulesTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly EventFinding BrokerDown = new("broker-down", "warning", "us", "broker", "2", "it is down", "Start it.");
    private static readonly EventFinding Unreachable = new("region-unreachable", "critical", "us", "region", "us", "it is silent", "Start it.");
    private FederationImage _image = FederationImage.Empty;
    private long _nowMs;

    public EventRulesTests() => Run(new FederationCommand.JoinRegion(Eu), new FederationCommand.JoinRegion(Us), new FederationCommand.SetPublisher("eu/eu", true));

    private IEnumerable<string> Waiting => _image.Events.Waiting.Select(static each => $"{each.Sequence} {each.Type} {each.Tenant}{each.Finding?.Code}");

    [Fact]
    public void A_tenant_is_ready_when_its_set_up_is_complete_and_events_stay_until_they_are_confirmed()
    {
        Run(new FederationCommand.StartOnboarding("acme", ["eu"], null, [], [], "eu"), new FederationCommand.NoteVerified("acme", "eu"));
        Assert.Empty(Waiting);
        Run(new FederationCommand.CompleteOnboarding("acme"), new FederationCommand.CompleteOnboarding("acme"), Create("beta"), new FederationCommand.DeleteTenant("acme"));
        Assert.Equal(["1 tenant.ready acme", "2 tenant.ready beta", "3 tenant.deleted acme"], Waiting);

        // The second confirmation is that of a slower publisher.
        Run(new FederationCommand.ConfirmEvents(_image.Events.Waiting[1].Id), new FederationCommand.ConfirmEvents(_image.Events.Waiting[0].Id));
        Assert.Equal(["3 tenant.deleted acme"], Waiting);
    }

    [Fact]
    public void A_move_has_an_event_when_it_ends_and_a_failover_also_one_whenever_more_missing_records_are_known()
    {
        FederatedTopic Orders() => _image.Topics["demo.orders"];
        Run(new FederationCommand.CreateTopic("demo", "orders", 1, "eu", ["us"], new Dictionary<string, string>()), new FederationCommand.NoteHome("demo", "orders", Guid.NewGuid()));
        Run(new FederationCommand.MoveTopic("demo", "orders", "us"), new FederationCommand.CancelMove("demo", "orders"));
        Run(new FederationCommand.NotePromoted("demo", "orders", Eu, Orders().FencingEpoch, [5]), new FederationCommand.MoveTopic("demo", "orders", "us"));
        Run(new FederationCommand.NoteFenced("demo", "orders", Orders().FencingEpoch, [5]), new FederationCommand.NoteDrained("demo", "orders", Us, Orders().FencingEpoch));
        Assert.Empty(Waiting);
        Run(new FederationCommand.NotePromoted("demo", "orders", Us, Orders().FencingEpoch, [5]), new FederationCommand.FailOverTopic("demo", "orders", "us", "eu", new([new(0, 7, 10)], 70)));
        Run(new FederationCommand.NoteFenced("demo", "orders", Orders().FencingEpoch, [7]) { IsFailover = true }, new FederationCommand.NotePromoted("demo", "orders", Eu, Orders().FencingEpoch, [7]));

        // Producers have left out fewer records than are known to be missing, and then more. At last, the region returns with all of them.
        var epoch = Orders().FencingEpoch;
        Run(new FederationCommand.NoteSkipped("demo", "orders", epoch, [new(0, 2)]), new FederationCommand.NoteSkipped("demo", "orders", epoch, [new(0, 5)]));
        Run(new FederationCommand.NoteFork("demo", "orders", Us, epoch, [new(0, 7, 19)]), new FederationCommand.NoteRejoined("demo", "orders", Us, epoch));
        Assert.Equal(
            ["home.moved orders eu us False ", "home.moved orders us eu True ", "records.at-risk orders us eu  3", "records.at-risk orders us eu  5", "records.at-risk orders us eu  12"],
            _image.Events.Waiting.Select(static each => $"{each.Type} {each.Topic} {each.From} {each.To} {each.IsFailover} {each.Records}"));
    }

    [Fact]
    public void Without_a_publisher_a_decision_has_no_events()
    {
        bool HasEvents(FederationCommand command)
        {
            var ledger = new FederationLedger();
            ledger.Return(_image);
            return ledger.Decide(command, default).Records.Any(static record => record is FederationRecord.OfEvents);
        }

        Assert.True(HasEvents(Create("acme")));
        Run(new FederationCommand.SetPublisher("eu/eu", false));
        Assert.False(HasEvents(Create("acme")));
        Assert.True(HasEvents(new FederationCommand.SetPublisher("eu/eu", true)));
    }

    [Fact]
    public void A_full_outbox_drops_nothing_and_refuses_no_change_and_findings_wait_for_room()
    {
        var full = Enumerable.Range(1, EventOutbox.MaxWaiting)
            .Select(static i => new FederationEvent(FederationEvent.TenantReady) { Sequence = i, Id = Guid.NewGuid() });
        _image = _image with { Events = _image.Events with { Waiting = [.. full], LastSequence = EventOutbox.MaxWaiting } };
        var raise = new FederationCommand.NoteFindings([BrokerDown], []);
        Run(Create("acme"), raise);
        Assert.Equal(("1 tenant.ready ", "10001 tenant.ready acme"), (Waiting.First(), Waiting.Last()));

        Run(new FederationCommand.ConfirmEvents(_image.Events.Waiting[^2].Id), raise);
        Assert.Equal(["10001 tenant.ready acme", "10002 finding.raised broker-down"], Waiting);
    }

    [Fact]
    public void A_snapshot_keeps_ids_and_a_ledger_from_a_backup_does_not_use_them_again()
    {
        var backup = _image;
        Run(Create("acme"));
        var snapshot = new System.Buffers.ArrayBufferWriter<byte>();
        new ControlCodec().WriteImage(snapshot, _image);
        var first = _image.Events.Waiting[0];
        Assert.Empty(Differences.Between(_image.Events, new ControlCodec().ReadImage(snapshot.WrittenSpan).Events));
        _image = backup;
        Run(Create("acme"), new FederationCommand.ConfirmEvents(first.Id));
        Assert.Equal(first.Sequence, Assert.Single(_image.Events.Waiting).Sequence);
    }

    [Fact]
    public void A_finding_needs_two_examinations_and_is_not_cleared_while_its_region_is_unreachable()
    {
        Assert.Null(FindingChanges.Between(_image.Events, [], [BrokerDown]));
        var raise = FindingChanges.Between(_image.Events, [BrokerDown with { Evidence = "earlier" }], [BrokerDown])!;
        Run(raise, raise);
        Assert.Null(FindingChanges.Between(_image.Events, [BrokerDown], []));
        Run(FindingChanges.Between(_image.Events, [Unreachable], [Unreachable])!);
        Assert.Equal(["1 finding.raised broker-down", "2 finding.raised region-unreachable"], Waiting);
        var clear = FindingChanges.Between(_image.Events, [], [])!;
        Run(clear, clear);
        Assert.Equal(["3 finding.cleared broker-down", "4 finding.cleared region-unreachable"], Waiting.Skip(2));
    }

    [Fact]
    public void Two_regions_that_are_cut_off_from_each_other_do_not_clear_each_others_findings()
    {
        EventFinding[] inEu = [Unreachable with { Region = "us", SubjectName = "us", SeenFrom = "eu" }];
        EventFinding[] inUs = [Unreachable with { Region = "eu", SubjectName = "eu", SeenFrom = "us" }];
        Run(FindingChanges.Between(_image.Events, inEu, inEu)!);
        Run(FindingChanges.Between(_image.Events, inUs, inUs)!);
        Assert.Null(FindingChanges.Between(_image.Events, inEu, inEu));
        Assert.Null(FindingChanges.Between(_image.Events, inUs, inUs));
        Run(FindingChanges.Between(_image.Events, [], [])!);
        Assert.Equal(["1 finding.raised region-unreachable", "2 finding.raised region-unreachable", "3 finding.cleared region-unreachable", "4 finding.cleared region-unreachable"], Waiting);
    }

    [Fact]
    public void The_first_publisher_is_in_a_region_that_answers_and_was_not_removed()
    {
        Run(new FederationCommand.SetPublisher("us/us", true));
        Assert.Equal(("eu/eu", "us/us"), (EventRules.FirstPublisher(_image, static _ => true), EventRules.FirstPublisher(_image, static region => region == "us")));
        Run(new FederationCommand.AnnounceNode("us", "us", new Dictionary<string, string> { ["control"] = "http://us:8082/" }));
        Assert.Equal("us/us", EventRules.FirstPublisher(_image, static _ => true));
    }

    [Fact]
    public void Another_node_takes_over_when_the_oldest_event_waits_and_sends_each_event_once()
    {
        Run(Create("acme"), Create("beta"));
        var (turn, later) = (new PublisherTurn(), default(Instant) + PublisherTurn.TakeOverAfter);
        Assert.Empty(turn.Next(_image.Events, isFirst: false, default));
        Assert.Equal(2, turn.Next(_image.Events, isFirst: false, later).Count);
        turn.NoteSent(_image.Events.Waiting[0]);
        Assert.Equal("beta", Assert.Single(turn.Next(_image.Events, isFirst: false, later)).Tenant);
        turn.Pause();
        Assert.Empty(turn.Next(_image.Events, isFirst: false, later));
    }

    private static FederationCommand.CreateTenant Create(string tenant) => new(tenant, [], null);

    private void Run(params FederationCommand[] commands)
    {
        foreach (var command in commands)
        {
            (var reply, _image) = FederationLedger.Simulate(_image, command, new Now(default, ++_nowMs));
            Assert.True(reply.Error == FederationError.None, reply.Message);
        }
    }
}

using Federation.Core.Clients;
using Federation.Core.Drills;
using Federation.Core.Homes;
using Protocol.Contracts.Control;

namespace Tests.Unit.Drills;

/// <summary>Drills from eu to us, with an application that writes to orders.</summary>
public sealed class DrillTests
{
    private readonly DrillWorld _world = new();

    public DrillTests() => _world.Connect("shop");

    /// <summary>The drill's state, the home of orders, and the regions of the applications.</summary>
    private string State =>
        string.Join(' ', [_world.Report.State, _world.HomeOf("orders"), .. _world.Clients.Select(static one => one.Region)]);

    [Fact]
    public void A_drill_measures_both_pauses_and_brings_back_only_what_it_has_moved()
    {
        _world.Do(new FederationCommand.CreateTenant("other", [], null));
        _world.Create("orders", "eu", ["us"], "other");
        _world.Create("theirs", "us", ["eu"]);
        _world.Connect("resident", "us");
        var other = _world.Ledger.Image.Topics["other.orders"];
        _world.Begin();
        Assert.Equal("holding us us us", State);
        _world.Run(30);
        Assert.Equal("passed eu eu us", State);
        var (report, paused) = (_world.Report, new DrillWayResource("followed", 2000));
        Assert.Equal(new("shop", "client", "java 4", "eu", paused, paused), report.Applications![0]);
        Assert.Equal((20_000, 2, 1, "ann"), (report.HeldMs!.Value, report.FollowedApplications, report.MovedTopics, report.StartedBy));
        Assert.Equal("us", _world.HomeOf("theirs"));
        Assert.Same(other, _world.Ledger.Image.Topics["other.orders"]);
        Assert.Null(_world.Plan().Refusal);
    }

    [Fact]
    public void A_new_leader_ends_the_drill_from_any_second_and_invents_no_pause()
    {
        for (var second = 0; second < 36; second++)
        {
            var test = new DrillTests();
            test._world.Begin(second);
            test._world.ReplaceLeader();
            test._world.Run(45 - second);
            Assert.Equal((second, "passed eu eu", 2000), (second, test.State, test._world.Report.LongestPauseMs!.Value));
        }
    }

    [Fact]
    public void What_would_be_harmed_stays_and_fails_the_drill()
    {
        _world.Create("far", "eu", ["ap"]);
        _world.Create("books", "eu", ["us"]);
        _world.Local.Add(("eu", "scratch"));
        _world.Connect("third", groups: ["b"]);
        _world.Connect("second", groups: ["a", "b"]);
        _world.Connect("first", topic: "far", groups: ["a"]);
        _world.Connect("bank", topic: "books", ids: ["transfers"]);
        _world.Connect("shared");
        _world.Connect("shared", "us");
        _world.Begin();
        Assert.Equal(("holding us us eu eu eu eu eu us", "eu"), (State, _world.HomeOf("books")));
        _world.Run(30);
        Assert.Equal("failed eu eu eu eu eu eu eu us", State);
        Assert.Equal(["books", "far", "scratch"], _world.Report.Topics!.Select(static topic => topic.Name));
        Assert.Equal(5, _world.Report.FailedApplications);
        Assert.Contains(_world.Report.Applications!, static one => one.Reason == "its principal stays: it shares group b with second");
    }

    [Fact]
    public void Idle_applications_are_untested_and_those_that_stop_have_not_followed()
    {
        Array.ForEach(["idle", "mute", "job"], principal => _world.Connect(principal));
        _world.Quiet.Add("idle");
        _world.Begin(2);
        _world.Quiet.Add("mute");
        _world.Run(10);
        _world.Clients.RemoveAt(3);
        _world.Run(140);
        Assert.Equal(
            ["job followed gone", "mute stalled stalled", "shop followed followed", "idle idle idle"],
            _world.Report.Applications!.Select(static one => $"{one.Principal} {one.Away!.State} {one.Back!.State}"));
        Assert.Equal(("failed", 1, 2), (_world.Report.State, _world.Report.FollowedApplications, _world.Report.FailedApplications));
    }

    [Fact]
    public void An_application_has_to_read_again_too_and_a_pause_without_its_beginning_is_unknown()
    {
        var application = _world.Clients[0].Client with { Connections = 1, Writes = [new(0, 1100)], Reads = [new(0, 1200)] };
        var client = DrillWatch.Describe(application, "eu", 1000);
        var drill = new Drill(1, "eu", "us", 0, "", new(DrillPhase.Holding, [client]) { AwayMs = 5000 }) { StartedMs = 1000 };
        var watch = new DrillWatch(drill);
        watch.Add("us", [application with { Writes = [new(2000, 3000), new(5500, 6000), new(20_000, 21_000)], Reads = [new(3000, 4000)] }]);
        Assert.Equal(new(FollowState.Stalled), watch.Judge(client, drill.Progress, isFinal: true).Away);
        watch.Add("eu", [application]);
        watch.Add("us", [application with { Writes = [], Reads = [new(3000, 6000)] }]);
        Assert.Equal(new(FollowState.Followed, 2500, 1800), watch.Judge(client, drill.Progress, isFinal: false).Away);
    }

    [Theory]
    [InlineData("eu", "eu", 0, "another region")]
    [InlineData("mars", "us", 0, "'mars' is not a region")]
    [InlineData("eu", "ap", 0, "may not use region ap")]
    [InlineData("eu", "us", -1, "--duration")]
    [InlineData("eu", null, 0, "us does not answer")]
    [InlineData("us", "eu", 0, "us does not answer")]
    public void A_refusal_changes_nothing(string lost, string? to, long durationMs, string text)
    {
        _world.Do(new FederationCommand.ChangeTenant("demo", ["eu", "us"], null));
        _world.Down.Add("us");
        var before = _world.Ledger.Image;
        Assert.Contains(text, _world.Plan(lost, to, durationMs).Refusal!.Message, StringComparison.Ordinal);
        Assert.Same(before, _world.Ledger.Image);
    }

    [Fact]
    public void The_ledger_refuses_a_second_drill_and_a_tenant_with_a_switch()
    {
        Assert.Contains("no home and no application", _world.Plan("ap").Refusal!.Message, StringComparison.Ordinal);
        var second = new FederationCommand.BeginDrill("demo", _world.Plan().Drill with { Number = 2 });
        _world.Begin(0);
        Assert.Contains("still runs", _world.Do(second).Message, StringComparison.Ordinal);
        _world.Run(45);
        _world.Switch(new ClientWish.Switch("shop", null, "ap"));
        _world.Run(3);
        Assert.Contains("already have a switch", _world.Do(second).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_credential_that_is_not_connected_stays_if_the_target_lacks_a_topic()
    {
        _world.Do(new FederationCommand.CreateCredential("demo", "job", "job", Tenancy.Accounts.Secrets("secret")));
        Assert.Empty(_world.Plan().Drill.Except);
        _world.Local.Add(("eu", "scratch"));
        Assert.Equal("job", Assert.Single(_world.Plan().Drill.Except));
    }

    [Fact]
    public void Only_an_operator_of_the_federation_moves_the_schema_log()
    {
        _world.Do(new FederationCommand.CreateTopic("demo", "_schemas", 1, "eu", ["us"], new Dictionary<string, string>()));
        _world.Do(new FederationCommand.NoteHome("demo", "_schemas", Guid.NewGuid()));
        Assert.Equal((2, 1), (_world.Plan().Drill.Homes.Length, _world.Plan(movesSchemas: false).Drill.Homes.Length));
    }

    [Theory]
    [InlineData(0, false, "interrupted eu eu")]
    [InlineData(2, false, "failed eu eu")]
    [InlineData(12, false, "passed eu eu")]
    [InlineData(12, true, "interrupted us us")]
    public void An_early_end_passes_only_if_all_had_followed(int second, bool stays, string state)
    {
        _world.Begin(second);
        _world.Do(new FederationCommand.StopDrill("demo", 1, new("early", stays, stays)));
        _world.Run(12);
        Assert.Equal(state, State);
    }

    [Fact]
    public void No_home_moves_if_the_switch_is_given_up()
    {
        _world.SwitchFailure = "a group has members";
        _world.Begin();
        Assert.Equal(("interrupted eu eu", null), (State, _world.Ledger.Orders.LastMove));
        Assert.Contains("a group has members", _world.Report.EndReason, StringComparison.Ordinal);
    }

    [Fact]
    public void A_move_that_hangs_is_cancelled()
    {
        _world.IsLinkStuck = true;
        _world.Begin(70);
        Assert.Equal(("failed eu eu", null), (State, _world.Ledger.Orders.Move));
    }

    [Fact]
    public void The_way_back_waits_with_a_finding_and_fences_nothing_meanwhile()
    {
        _world.Begin();
        var away = _world.Ledger.Orders;
        _world.Down.Add("eu");
        _world.Run(600);
        Assert.Same(away, _world.Ledger.Orders);
        Assert.EndsWith("eu does not answer", RunningDrills.FindingsOf(_world.Ledger.Image).Single().Evidence, StringComparison.Ordinal);
        _world.Down.Clear();
        _world.Run(135);
        Assert.Equal("passed eu eu", State);
        Assert.Empty(RunningDrills.FindingsOf(_world.Ledger.Image));
    }

    [Fact]
    public void Topics_that_others_have_moved_or_replaced_are_left_alone()
    {
        _world.Create("old", "eu", ["us"]);
        _world.Connect("late", topic: "old");
        _world.Begin();
        _world.Do(new FederationCommand.MoveTopic("demo", "orders", "ap"));
        _world.Do(new FederationCommand.DeleteTopic("demo", "old"));
        _world.Do(new FederationCommand.ForgetTopic("demo", "old"));
        _world.Create("old", "us", ["eu"]);
        _world.Run(30);
        Assert.Equal(("failed ap eu eu", "us", "orders"), (State, _world.HomeOf("old"), _world.Report.Topics!.Single().Name));
    }

    [Fact]
    public void Applications_that_start_meanwhile_end_up_where_their_topics_are()
    {
        _world.Begin();
        _world.Local.AddRange([("eu", "here"), ("us", "there")]);
        _world.Connect("guest", "eu", "here");
        _world.Connect("resident", "us", "there");
        _world.Run(30);
        Assert.Equal("passed eu eu eu us", State);
    }

    [Theory]
    [InlineData("orders", "us", "interrupted ap eu")]
    [InlineData("far", "eu", "interrupted us us")]
    public void A_real_failover_ends_the_drill_and_is_not_undone(string topic, string from, string state)
    {
        _world.Create("far", "eu", ["ap"]);
        _world.Begin();
        _world.Down.Add(from);
        Assert.Null(_world.Do(new FederationCommand.FailOverTopic("demo", topic, from, "ap", new([], 70))).Message);
        _world.Run(10);
        Assert.Equal(state, State);
    }

    [Theory]
    [InlineData(null, "us", "interrupted us us us")]
    [InlineData("shop", "ap", "interrupted eu ap eu")]
    [InlineData(null, null, "interrupted eu eu eu")]
    public void An_operators_switch_ends_the_drill_and_is_not_undone(string? principal, string? to, string state)
    {
        _world.Connect("other");
        _world.Begin();
        _world.Switch(to is null ? new ClientWish.Back(null, null) : new ClientWish.Switch(principal, principal is null ? "eu" : null, to));
        _world.Run(12);
        Assert.Equal(state, State);
    }

    [Fact]
    public void A_drill_in_a_restored_ledger_moves_nothing()
    {
        _world.Begin(0);
        _world.Ledger.Image = RepairRules.AfterRestore(_world.Ledger.Image);
        _world.Run(2);
        Assert.Equal(("interrupted eu eu", 0), (State, _world.Routing.Number));
    }

    [Fact]
    public void Daily_drills_keep_two_years_of_short_reports()
    {
        var (drill, kept) = (_world.Plan().Drill, System.Collections.Immutable.ImmutableArray<Drill>.Empty);
        var failed = drill.Progress.Clients[0] with { Away = new(FollowState.Gone) };
        var end = new DrillProgress(DrillPhase.Ended, [.. Enumerable.Repeat(drill.Progress.Clients[0], 150), failed]);
        for (var day = 1; day <= 1000; day++)
        {
            drill = drill with { Number = day, StartedMs = day * 86_400_000L };
            kept = DrillRules.Apply(kept, new FederationRecord.DrillBegun("demo", drill));
            kept = DrillRules.Apply(kept, new FederationRecord.DrillAdvanced("demo", end, null));
        }

        Assert.Equal((DrillRules.MaxReports, 989), (kept.Length, kept[^12].Number));
        Assert.InRange(1000 - kept[0].Number, 700, 760);
        var report = kept[0].Progress;
        Assert.Equal((DrillRules.MaxRows, 151, failed), (report.Clients.Length, report.Count().Clients, report.Clients[0]));
    }
}

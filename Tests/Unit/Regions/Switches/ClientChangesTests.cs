using System.Buffers;
using System.Text.Json;
using Federation.Control.Quorum;
using Federation.Core.Clients;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Settings;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Wire;
using Tests.Unit.Homes;
using static Protocol.Wire.Messages.OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Switches;

/// <summary>Switches and failovers of shop, which reads orders in eu as the group g. The fields are what the regions answer.</summary>
public sealed class ClientChangesTests
{
    private static readonly ClientWish ToUs = new ClientWish.Switch(null, "eu", "us");
    private static readonly GroupSetting DeadLetters = new("demo.g", "errors.deadletterqueue.topic.name", "demo.orders");

    private readonly OrdersLedger _ledger = new();
    private readonly MachineDriver _driver = new(default);
    private readonly List<PlacedClient> _clients = [ClientRoutesTests.Client("shop", "eu", "g")];
    private readonly Dictionary<string, bool> _groups = [];
    private string? _behind;
    private string[] _silent = [];
    private RegionId? _down;

    public ClientChangesTests() => _ = new ClientChanges(_driver.Machine);

    private ClientRouting Routing => ClientRouting.Of(_ledger.Image, "demo");

    private string Serving => Routing.Routes.RegionOf("shop", "eu");

    [Theory]
    [InlineData("gateway", "has not confirmed")]
    [InlineData("offset", "lacks the last commit of group g")]
    [InlineData("records", "lacks records")]
    public void A_switch_waits_for_each_condition_and_is_given_up_without_it(string behind, string reason)
    {
        _behind = behind;
        var request = Ask(ToUs);
        Assert.True(Routing.IsLeaving("shop", "eu"));
        Run(40);
        Assert.Contains(reason, request.Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal(("eu", null), (Serving, Routing.Change));

        Ask(ToUs);
        _behind = null;
        Run(2);
        Assert.Equal("us", Serving);
    }

    [Theory]
    [InlineData("offset", "lacks the last commit of group g")]
    [InlineData("records", "lacks records")]
    public void A_switch_also_waits_if_the_gateways_restart_and_forget_their_clients(string behind, string reason)
    {
        _behind = "gateway";
        var request = Ask(ToUs);
        _clients.Clear();
        _behind = behind;
        Run(40);
        Assert.Contains(reason, request.Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal("eu", Serving);
    }

    [Theory]
    [InlineData(false, "us")]
    [InlineData(true, "eu")]
    public void Late_members_are_removed_unless_a_silent_gateway_could_take_them_again(bool isSilent, string serving)
    {
        (_groups["demo.g"], _silent) = (true, isSilent ? ["eu-2"] : []);
        Ask(ToUs);
        Run(7);
        Assert.Equal("eu", Serving);
        Run(40);
        Assert.Equal((serving, isSilent ? null : "g"), (Serving, Routing.Removed?.Single()));
    }

    [Fact]
    public void A_switch_of_one_principal_waits_for_its_group_although_a_restarted_gateway_has_forgotten_it()
    {
        var known = _clients[0];
        (_clients[0], _groups["demo.g"], _behind) = (new("eu", known.Client with { Groups = [], ReadTopics = [] }), true, "offset");
        Ask(new ClientWish.Switch("shop", "eu", "us"));
        _clients[0] = known;
        _groups.Clear();
        Run(15);
        Assert.Equal("eu", Serving);
        _behind = null;
        Run(3);
        Assert.Equal("us", Serving);
    }

    [Fact]
    public void A_switch_with_members_is_announced_before_its_clients_stop_reading()
    {
        (_driver.HasSafeDefaults, _groups["demo.g"]) = (true, true);
        var request = Ask(ToUs);
        Assert.Equal((true, false), (Routing.WillLeave("shop", "eu"), Routing.IsLeaving("shop", "eu")));
        Assert.Equal(ControlCodec.SafeDefaults, new ControlCodec().LevelOf(new FederationRecord.ClientsRouted("demo", Routing)));

        // The announcement takes nothing from the time for commits.
        Run(12);
        Assert.True(Routing.IsLeaving("shop", "eu"));
        _groups.Clear();
        Run(1);
        Assert.Equal(("us", null, null), (Serving, Routing.Removed, request.Refusal));
    }

    [Theory]
    [InlineData("upgrade")]
    [InlineData("no members")]
    [InlineData("loss")]
    public void Other_switches_begin_at_once(string because)
    {
        (_driver.HasSafeDefaults, _down) = (because != "upgrade", because == "loss" ? Eu : null);
        _groups[because == "no members" ? "demo.other" : "demo.g"] = true;
        Ask(ToUs, skipsUnreachable: true);
        var begin = _driver.Calls.OfType<RegionCall.Execute>().Select(static call => call.Command).First();
        Assert.False(Assert.IsType<FederationCommand.ChangeClients>(begin).Change.IsAnnounced);
    }

    [Fact]
    public void A_failover_ends_an_announced_switch()
    {
        (_driver.HasSafeDefaults, _groups["demo.g"]) = (true, true);
        var request = Ask(ToUs);
        _ledger.FailOver(Ap, [0, 0]);
        Run(10);
        Assert.Contains("has failed over meanwhile", request.Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal(FederationError.Conflict, _ledger.Do(new FederationCommand.BeginHandOver("demo", Routing.Number)).Error);
        Assert.Equal(("eu", null), (Serving, Routing.Change));
    }

    [Fact]
    public void The_groups_of_other_principals_keep_running()
    {
        _clients.Add(ClientRoutesTests.Client("billing", "eu", "other"));
        _groups["demo.other"] = true;
        Ask(new ClientWish.Switch("shop", null, "us"));
        Assert.Equal("us", Serving);
        Assert.Empty(_driver.Calls.OfType<RemoveMembers>());
    }

    [Fact]
    public void A_refused_switch_changes_nothing()
    {
        void Refused(ClientWish wish, string reason) => Assert.Contains(reason, Ask(wish).Refusal!.Message, StringComparison.Ordinal);
        Refused(new ClientWish.Switch(null, null, "mars"), "is not a region");
        Refused(new ClientWish.Switch("shpo", null, "us"), "has no credential");
        Refused(new ClientWish.Back(null, null), "has no such switch");
        Refused(new ClientWish.Standby(null, "us", "eu"), "shop runs in eu");
        _clients.Add(new("eu", _clients[0].Client with { Principal = "billing", WrittenTopics = ["local"] }));
        Refused(new ClientWish.Switch("shop", null, "us"), "group g would run in two regions");
        Refused(ToUs, "topic local has no mirror in us");
        _down = Us;
        Refused(ToUs, "us cannot take clients");
        _down = Eu;
        Refused(ToUs, "--skip-unreachable");
        Assert.Same(ClientRouting.None, Routing);
    }

    [Fact]
    public void Each_switch_shows_higher_epochs_and_the_way_back_ends_by_itself()
    {
        Ask(ToUs);
        Assert.True(Routing.ShiftOf("us") > HomeEpochs.FirstLeaderEpochOf(2));
        Ask(new ClientWish.Back(null, null));
        Assert.True(Routing.ShiftOf("eu") > Routing.ShiftOf("us") + HomeEpochs.FirstLeaderEpochOf(2));
        Assert.Equal("eu", Routing.Routes.RegionOf("shop", "us"));
        Run(61);
        Assert.Empty(Routing.Routes.Switches);
    }

    [Theory]
    [InlineData("nothing", "eu")]
    [InlineData("follow", "ap")]
    [InlineData("standby", "us")]
    public void A_failover_takes_clients_along_only_if_an_operator_has_asked_for_it(string rule, string serving)
    {
        Ask(rule == "standby" ? new ClientWish.Standby(null, "eu", "us") : new ClientWish.Follow(rule == "follow"));
        _ledger.FailOver(Ap, [0, 0]);
        Run(600);
        Assert.Equal((serving, false), (Serving, Routing.IsRecent));
    }

    [Fact]
    public void A_restored_ledger_shows_higher_epochs_than_the_switches_that_it_lacks()
    {
        Ask(new ClientWish.Standby(null, "eu", "us"));
        var backup = _ledger.Image;
        Ask(ToUs);
        Assert.True(ClientRouting.Of(RepairRules.AfterRestore(backup), "demo").ShiftOf("eu") > Routing.ShiftOf("us"));
    }

    [Fact]
    public void The_way_back_leaves_the_own_clients_of_a_region_that_did_not_answer_at_the_failover()
    {
        _clients.Add(new("us", _clients[0].Client with { Principal = "billing", Groups = [], SinceMs = -1 }));
        Ask(new ClientWish.Follow(true));
        _down = Us;
        _ledger.FailOver(Us, [0, 0]);
        Run(3);
        _down = null;
        Run(2);
        Assert.Equal("us", Routing.Routes.OriginOf("billing")!.Region);
    }

    [Fact]
    public void The_way_back_also_takes_the_members_that_a_cut_off_region_has_kept()
    {
        Ask(ToUs);
        _down = Us;
        Ask(new ClientWish.Switch(null, "us", "eu"), skipsUnreachable: true);
        Assert.Contains("us does not answer", Ask(new ClientWish.Back(null, null)).Refusal!.Message, StringComparison.Ordinal);

        _down = null;
        Assert.Null(Ask(new ClientWish.Back(null, null)).Refusal);
        Assert.Equal(("eu", "eu"), (Serving, Routing.Routes.RegionOf("shop", "us")));
        Run(400);
        Assert.Empty(Routing.Routes.Switches);
    }

    [Fact]
    public void A_second_switch_from_a_region_does_not_leave_its_running_clients_behind()
    {
        Ask(ToUs);
        Assert.Null(Ask(ToUs).Refusal);
        Assert.Contains("are in us now", Ask(new ClientWish.Switch(null, "eu", "ap")).Refusal!.Message, StringComparison.Ordinal);
        Ask(new ClientWish.Switch(null, "us", "ap"));
        Assert.Equal("ap", Serving);
    }

    [Fact]
    public void A_plan_from_before_the_end_of_a_switch_does_not_replace_its_routes()
    {
        _behind = "offset";
        Ask(ToUs);
        var plan = new ClientPlan(_driver.Machine, "demo", new ClientWish.Follow(true));
        _driver.Machine.Start(plan.Read());
        Run(1);
        _behind = null;
        Run(2);

        var request = new ClientRequest(_driver.Machine, plan);
        _driver.Machine.Start(request.Run(TimeSpan.FromMinutes(1)));
        Run(2);
        Assert.Equal(("us", FederationError.Conflict), (Serving, request.Refusal?.Error));
    }

    [Fact]
    public void A_rule_that_moves_no_client_does_not_shorten_the_time_in_which_those_of_a_lost_region_arrive()
    {
        Ask(new ClientWish.Standby(null, "eu", "us"));
        _ledger.FailOver(Us, [5, 7]);
        var number = Routing.Number;
        Ask(new ClientWish.Follow(!Routing.Routes.FollowsHomes));
        Assert.Equal((number + 1, null), (Routing.Number, Routing.Change));
        Assert.True(Routing.IsAfterLoss);
    }

    [Fact]
    public void A_planned_switch_need_not_wait_until_the_old_region_has_truncated()
    {
        _ledger.FailOver(Us, [5, 7]);
        _ledger.Image = _ledger.Image.WithTopic(_ledger.Orders with { IsRebuilt = true });
        Ask(ToUs);
        Assert.Equal("us", Serving);
    }

    [Fact]
    public void A_further_switch_also_takes_the_clients_that_are_still_on_their_way_back()
    {
        Ask(new ClientWish.Switch(null, "eu", "ap"));
        Ask(new ClientWish.Back(null, null));
        Ask(ToUs);
        Assert.Equal("us", Routing.Routes.RegionOf("shop", "ap"));
        Run(61);
        Assert.Equal(("us", "ap"), (Serving, Routing.Routes.RegionOf("shop", "ap")));
    }

    [Fact]
    public void A_share_group_goes_only_where_it_has_a_dead_letter_topic()
    {
        _clients[0] = new("eu", _clients[0].Client with { ShareGroups = ["g"] });
        _behind = "setting";
        Assert.Contains("has no dead-letter topic in us", Ask(ToUs).Refusal!.Message, StringComparison.Ordinal);
        _behind = null;
        Ask(ToUs);
        Assert.Equal("us", Serving);
    }

    [Fact]
    public void No_gateway_keeps_sending_clients_to_a_lost_region()
    {
        Ask(new ClientWish.Switch(null, null, "eu"));
        _ledger.FailOver(Ap, [0, 0]);
        Assert.Equal("ap", Routing.Routes.RegionOf("shop", "us"));
    }

    [Fact]
    public void A_standby_cannot_be_removed_from_its_tenant_or_the_federation()
    {
        Ask(new ClientWish.Standby(null, "eu", "us"));
        var reply = _ledger.Do(new FederationCommand.ChangeTenant("demo", ["eu", "ap"], null));
        Assert.Contains("gateways name us", reply.Message, StringComparison.Ordinal);
        Assert.Equal(reply.Message, _ledger.Do(new FederationCommand.RemoveRegion("us", [], false)).Message);
    }

    [Fact]
    public void The_way_back_to_a_removed_region_is_refused_unless_it_is_forced()
    {
        Ask(ToUs);
        _ledger.Image = _ledger.Image with { Regions = _ledger.Image.Regions.Remove("eu") };
        Assert.Contains("cannot go back to eu", Ask(new ClientWish.Back(null, null)).Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal("us", Serving);
        Assert.Null(Ask(new ClientWish.Back(null, null), isForced: true).Refusal);
        Assert.Empty(Routing.Routes.Switches);
    }

    [Fact]
    public void Records_and_snapshots_keep_the_routes()
    {
        Ask(new ClientWish.Standby(null, "eu", "us"));
        _behind = "offset";
        Ask(ToUs);
        Assert.NotEmpty(Routing.Routes.Standbys);
        var (codec, record, image) = (new ControlCodec(), new ArrayBufferWriter<byte>(), new ArrayBufferWriter<byte>());
        codec.WriteRecord(record, new FederationRecord.ClientsRouted("demo", Routing));
        codec.WriteImage(image, _ledger.Image);
        var read = (FederationRecord.ClientsRouted)codec.ReadRecord(record.WrittenSpan);
        Assert.All(
            [read.Routing, ClientRouting.Of(codec.ReadImage(image.WrittenSpan), "demo")],
            copy => Assert.Equal(JsonSerializer.Serialize(Routing), JsonSerializer.Serialize(copy)));
    }

    [Fact]
    public void An_application_with_transactions_stays_behind_and_learns_where_they_work()
    {
        _clients[0] = new("eu", _clients[0].Client with { TransactionalIds = ["t"] });
        var plan = new ClientPlan(_driver.Machine, "demo", ToUs) { LeavesHarmed = true };
        _driver.Machine.Start(plan.Read());
        Run(2);
        Assert.StartsWith("shop stays in eu: transactional id t is in no bundle. ", plan.Notes[0], StringComparison.Ordinal);
        Assert.EndsWith("stop the application, and start it there", plan.Notes[0], StringComparison.Ordinal);
    }

    private ClientRequest Ask(ClientWish wish, bool skipsUnreachable = false, bool isForced = false)
    {
        var plan = new ClientPlan(_driver.Machine, "demo", wish) { SkipsUnreachable = skipsUnreachable, IsForced = isForced };
        var request = new ClientRequest(_driver.Machine, plan);
        _driver.Machine.Start(plan.Read().Concat(request.Run(TimeSpan.FromMinutes(1))));
        Run(2);
        return request;
    }

    private void Run(int seconds) => _driver.Run(_ledger, seconds, call => call switch
    {
        RegionCall.Execute execute => _ledger.Do(execute.Command),
        ReadTenantFacts read when read.Region == _down => new RegionFailure("down"),
        ReadTenantFacts read => new TenantFacts(read.Region == Eu ? _groups : [], new Dictionary<string, int>()),
        ReadClients read when read.Region == _down => new RegionFailure("down"),
        ReadClients read => new RegionClients(
            [.. _clients.Where(one => one.Region == read.Region.Name).Select(static one => one.Client)],
            _behind == "gateway" ? 0 : _ledger.Image.Version, _silent, ["clients"]),
        ReadRegionSettings read => new RegionSettings(
            [read.Region.Name], read.Region == Us && _behind == "setting" ? [] : [DeadLetters], [], []),
        RemoveMembers remove => _groups.Remove(remove.Group),
        ReadGroupOffsets read => new RegionOffset[] { new("g", new("demo.orders", 0), At(read.Region, "offset"), false, false) },
        RegionCall.ReadReplicas read => new ReplicaState[] { new(OrdersId, null, 1, [At(read.Region, "records"), 0]) },
        _ => null,
    });

    private long At(RegionId? region, string what) => region == Us && _behind == what ? 9 : 10;
}

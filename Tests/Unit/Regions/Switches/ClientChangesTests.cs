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
    public void Where_records_have_other_epochs_the_ledger_says_what_a_loss_has_truncated()
    {
        long? End() => EndFromLedger(_ledger.Orders with { IsRebuilt = true }, Us);
        Ask(new ClientWish.Standby(null, "eu", "us"));
        Assert.Equal(long.MaxValue, End());
        _ledger.FailOver(Us, [5, 7]);
        Assert.Equal(7, End());
        Assert.Null(EndFromLedger(_ledger.Orders, Us));
        Run(400);
        Assert.Null(End());
    }

    [Fact]
    public void A_late_consumer_gets_the_end_of_the_epoch_that_its_new_region_had_at_the_switch()
    {
        var orders = PutOnKafka();
        Assert.Equal(0, AskedOfCluster(orders, 0));
        Ask(ToUs);
        Run(400);
        Assert.Null(EndFromLedger(orders, Us));
        Assert.Equal((-1, 3, 4), (AskedOfCluster(orders, -1), AskedOfCluster(orders, 0), AskedOfCluster(orders, 4)));
        Assert.Equal(0, AskedOfCluster(orders, 0, partition: 2));
        Assert.Equal(0, AskedOfCluster(orders with { LastFailover = 2 }, 0));
        Assert.Equal(0, AskedOfCluster(orders with { KafkaReplicas = [new(Us, Guid.AllBitsSet, IsFilling: false)] }, 0));
    }

    [Theory]
    [InlineData(0, 3)]
    [InlineData(2, 0)]
    public void From_a_lost_region_it_does_so_only_if_no_failover_has_truncated_its_topic(long lastFailover, int asked)
    {
        var orders = PutOnKafka(lastFailover);
        _down = Eu;
        Ask(ToUs, skipsUnreachable: true, isForced: true);
        Run(400);
        Assert.Equal(("us", asked), (Serving, AskedOfCluster(orders, 0)));
    }

    [Theory]
    [InlineData(1, SwitchEpochs.MaxTopics)]
    [InlineData(100, SwitchEpochs.MaxPartitions / 100)]
    public void The_ledger_keeps_a_limited_number_of_these_epochs(int partitions, int topics)
    {
        var facts = FactsOf(Us, [.. Enumerable.Repeat(1, partitions)]);
        Assert.Null(SwitchEpochs.Of([_ledger.Orders], Us, facts));
        Assert.Equal(topics, SwitchEpochs.Of(Enumerable.Repeat(PutOnKafka(), 1_000), Us, facts)!.Count);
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
    public void A_rule_that_moves_no_client_does_not_hide_the_truncation_of_a_loss()
    {
        Ask(new ClientWish.Standby(null, "eu", "us"));
        _ledger.FailOver(Us, [5, 7]);
        var number = Routing.Number;
        Ask(new ClientWish.Follow(!Routing.Routes.FollowsHomes));
        Assert.Equal((number + 1, null), (Routing.Number, Routing.Change));
        Assert.Equal(7, EndFromLedger(_ledger.Orders with { IsRebuilt = true }, Us));
    }

    [Fact]
    public void A_planned_switch_that_brings_no_other_epochs_does_not_hide_the_truncation_of_a_failover()
    {
        FederatedTopic OnKafka(RegionId region) =>
            _ledger.Orders with { LastFailover = 2, KafkaReplicas = [new(region, OrdersId, IsFilling: false)] };

        Ask(ToUs);
        Assert.Equal("us", Serving);
        Assert.Null(EndFromLedger(OnKafka(Ap), Us));
        Assert.Null(EndFromLedger(OnKafka(Us), Eu));
        Assert.NotNull(EndFromLedger(OnKafka(Eu) with { Home = Us }, Us));
        Assert.NotNull(EndFromLedger(OnKafka(Us), Us));
        Assert.NotNull(EndFromLedger(OnKafka(Ap) with { IsRebuilt = true }, Us));
    }

    [Fact]
    public void A_planned_switch_that_would_hide_a_truncation_is_refused_until_the_old_region_has_made_it()
    {
        _ledger.FailOver(Us, [5, 7]);
        _ledger.Image = _ledger.Image.WithTopic(_ledger.Orders with { IsRebuilt = true });
        Assert.Contains("eu has not truncated orders", Ask(ToUs).Refusal!.Message, StringComparison.Ordinal);
        _ledger.Do(new FederationCommand.NoteRejoined("demo", "orders", Eu, _ledger.Orders.FencingEpoch));
        Ask(ToUs);
        Assert.Equal("us", Serving);
    }

    [Fact]
    public void A_switch_that_is_forced_before_the_truncation_sends_consumers_back_to_the_failover()
    {
        _ledger.FailOver(Us, [5, 7]);
        _ledger.Image = _ledger.Image.WithTopic(_ledger.Orders with { IsRebuilt = true });
        Ask(ToUs, isForced: true);
        Assert.Equal(("us", 7), (Serving, EndFromLedger(_ledger.Orders, Us)));
    }

    [Fact]
    public void A_truncation_during_a_forced_switch_does_not_make_it_a_planned_one()
    {
        _ledger.FailOver(Us, [5, 7]);
        _ledger.Image = _ledger.Image.WithTopic(_ledger.Orders with { IsRebuilt = true });
        var change = new ClientChange(ClientRoutes.None, 0, []) { Uses = [new("eu", "us", "orders", IsGroup: false)] };
        _ledger.Do(new FederationCommand.ChangeClients("demo", Routing.Number, change));
        _ledger.Do(new FederationCommand.NoteRejoined("demo", "orders", Eu, _ledger.Orders.FencingEpoch));
        _ledger.Do(new FederationCommand.EndClientChange("demo", Routing.Number, null, [new("us", 1)], null));
        Assert.Equal(7, EndFromLedger(_ledger.Orders, Us));
    }

    [Fact]
    public void A_consumer_from_the_lost_region_goes_back_although_the_home_has_moved_again()
    {
        Ask(new ClientWish.Standby(null, "eu", "us"));
        _ledger.FailOver(Us, [5, 7]);
        var lost = _ledger.Orders with { IsRebuilt = true, HomeStart = [50, 70], LastMove = new(Ap, Us, IsFailover: false, 0, null) };
        var returned = lost with { Cuts = [], Forks = [new(Eu, lost.LastFailover, "fork", [new(1, 7, 9)])] };
        var first = HomeEpochs.FirstLeaderEpochOf(lost.LastFailover);
        Assert.Equal((7, 7), (EndFromLedger(lost, Us, first - 1), EndFromLedger(returned, Us, first - 1)));
        Assert.Equal((7, EpochEnds.NotTruncated), (EndFromLedger(returned, Us, epoch: 0), EndFromLedger(returned, Us, first)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_further_switch_after_a_loss_sends_only_the_lost_regions_consumers_back(bool hasReturned)
    {
        Ask(new ClientWish.Standby(null, "eu", "us"));
        _ledger.FailOver(Us, [5, 7]);
        var cuts = hasReturned ? [] : _ledger.Orders.Cuts;
        _ledger.Image = _ledger.Image.WithTopic(_ledger.Orders with { Cuts = cuts, KafkaReplicas = [new(Ap, OrdersId, IsFilling: false)] });
        _ledger.Do(new FederationCommand.ChangeClients("demo", Routing.Number, new(Routing.Routes, 0, [])));
        _ledger.Do(new FederationCommand.EndClientChange("demo", Routing.Number, null, [new("ap", 1)], null));
        Assert.Equal(7, EndFromLedger(_ledger.Orders, Ap, epoch: 0));
        Assert.Equal(EpochEnds.NotTruncated, EndFromLedger(_ledger.Orders, Ap, HomeEpochs.FirstLeaderEpochOf(_ledger.Orders.LastFailover)));
    }

    [Fact]
    public void After_the_truncation_a_switch_sends_back_only_the_consumers_that_have_read_nothing_since_the_failover()
    {
        _ledger.FailOver(Us, [5, 7]);
        _ledger.Do(new FederationCommand.NoteRejoined("demo", "orders", Eu, _ledger.Orders.FencingEpoch));
        Ask(ToUs);
        var topic = _ledger.Orders with { IsRebuilt = true, KafkaReplicas = [new(Us, OrdersId, IsFilling: false)] };
        var first = HomeEpochs.FirstLeaderEpochOf(topic.LastFailover);
        Assert.Equal(7, EndFromLedger(topic, Us, first - 1));
        Assert.Equal(EpochEnds.NotTruncated, EndFromLedger(topic, Us, first));
        Assert.Equal(EpochEnds.NotTruncated, EndFromLedger(topic, Us, epoch: 0));
    }

    [Fact]
    public void A_consumer_goes_back_to_a_fork_that_begins_before_the_start_of_the_new_home()
    {
        Ask(new ClientWish.Standby(null, "eu", "us"));
        _ledger.FailOver(Us, [5, 7]);
        var (orders, epoch) = (_ledger.Orders with { IsRebuilt = true }, _ledger.Orders.LastFailover);
        TopicFork[] forks = [new(Eu, epoch - 1, "older", [new(1, 0, 2)]), new(Eu, epoch, "last", [new(0, 1, 6), new(1, 3, 6)])];
        Assert.Equal(3, EndFromLedger(orders with { Forks = [.. forks] }, Eu));
    }

    [Fact]
    public void Also_after_a_loss_our_brokers_answer_in_a_region_that_has_got_no_clients()
    {
        Ask(new ClientWish.Standby(null, "eu", "us"));
        _ledger.FailOver(Us, [5, 7]);
        Assert.Null(EndFromLedger(_ledger.Orders with { IsRebuilt = true }, Ap));
    }

    [Fact]
    public void A_consumer_that_has_continued_after_a_loss_does_not_go_back_again()
    {
        Ask(new ClientWish.Standby(null, "eu", "us"));
        _ledger.FailOver(Us, [5, 7]);
        var (image, orders) = (_ledger.Image, _ledger.Orders with { IsRebuilt = true });
        Assert.Null(EndFromLedger(orders, Us, HomeEpochs.FirstLeaderEpochOf(orders.FencingEpoch)));
        Assert.False(ClientEpochs.HidesCommitted(image, orders.Tenant, Us));

        var onKafka = image.Topics.SetItem(orders.ClusterName, orders with { KafkaReplicas = [new(Us, OrdersId, IsFilling: false)] });
        Assert.True(ClientEpochs.HidesCommitted(image with { Topics = onKafka }, orders.Tenant, Us));

        var movedFromKafka = image with
        {
            Topics = image.Topics.SetItem(orders.ClusterName, orders),
            MovedTenants = image.MovedTenants.Add(MovedTenant.KeyOf(Us, orders.Tenant.Name), new(orders.Tenant, Us)),
        };
        Assert.True(ClientEpochs.HidesCommitted(movedFromKafka, orders.Tenant, Us));
    }

    [Fact]
    public void After_a_loss_a_consumer_waits_for_a_mirror_that_lacks_its_epoch()
    {
        bool Waits(RegionId region) => Corrected(_ledger.Orders, region, epoch: 0).ErrorCode == (short)ErrorCode.OffsetNotAvailable;
        Ask(new ClientWish.Standby(null, "eu", "us"));
        Assert.False(Waits(Us));
        _ledger.FailOver(Ap, [0, 0]);
        Assert.True(Waits(Us));
        Assert.False(Waits(Ap));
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
        PutOnKafka();
        Ask(new ClientWish.Standby(null, "eu", "us"));
        _behind = "offset";
        Ask(ToUs);
        Assert.Contains(Routing.Shifts, static shift => shift.Topics is [_]);
        var (codec, record, image) = (new ControlCodec(), new ArrayBufferWriter<byte>(), new ArrayBufferWriter<byte>());
        codec.WriteRecord(record, new FederationRecord.ClientsRouted("demo", Routing));
        codec.WriteImage(image, _ledger.Image);
        var read = (FederationRecord.ClientsRouted)codec.ReadRecord(record.WrittenSpan);
        Assert.All(
            [read.Routing, ClientRouting.Of(codec.ReadImage(image.WrittenSpan), "demo")],
            copy => Assert.Equal(JsonSerializer.Serialize(Routing), JsonSerializer.Serialize(copy)));
    }

    private FederatedTopic PutOnKafka(long lastFailover = 0)
    {
        var orders = _ledger.Orders with
        {
            LastFailover = lastFailover,
            KafkaReplicas = [new(Eu, OrdersId, IsFilling: false), new(Us, OrdersId, IsFilling: false)],
        };
        _ledger.Image = _ledger.Image with { Topics = _ledger.Image.Topics.SetItem(orders.ClusterName, orders) };
        return orders;
    }

    private TenantFacts FactsOf(RegionId region, int[] epochs) => new(region == Eu ? _groups : [], new Dictionary<string, int>())
    {
        PartitionEpochs = new Dictionary<string, int[]> { ["demo.orders"] = epochs },
    };

    private int AskedOfCluster(FederatedTopic topic, int epoch, int partition = 1) =>
        new EpochEnds(Routing, topic, Us).ToCluster(partition, epoch);

    private long? EndFromLedger(FederatedTopic topic, RegionId region, int epoch = 0) =>
        Corrected(topic, region, epoch).EndOffset is >= 0 and var end ? end : null;

    private EpochEndOffset Corrected(FederatedTopic topic, RegionId region, int epoch)
    {
        var answer = new EpochEndOffset { Partition = 1, LeaderEpoch = epoch, EndOffset = -1 };
        new EpochEnds(Routing, topic, region).Correct(answer, epoch);
        return answer;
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
        ReadTenantFacts read => FactsOf(read.Region, [1, 3]),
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

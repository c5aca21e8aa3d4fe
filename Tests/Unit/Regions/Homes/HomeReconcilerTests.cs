using System.Collections.Concurrent;
using Federation.Control;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Control;
using Protocol.Wire;
using Tests.Unit.Control;

namespace Tests.Unit.Homes;

public sealed class HomeReconcilerTests : IAsyncLifetime
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly Guid TopicId = new("11111111-2222-3333-4444-555555555555");
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-homes-").FullName;
    private readonly FakeCluster _eu = new(home: null, [30, 40]);
    private readonly FakeCluster _us = new(home: Eu, [30, 39]);
    private readonly List<IAsyncDisposable> _reconcilers = [];
    private ControlStore _store = null!;
    private Links _links = null!;
    private HomeMoves _moves = null!;

    private FederatedTopic Orders => _store.Image.Topics["demo.orders"];

    public async ValueTask InitializeAsync()
    {
        _store = ControlStore.Open(_folder, Clock.System);
        await _store.ExecuteAsync(new FederationCommand.JoinRegion(Eu));
        await _store.ExecuteAsync(new FederationCommand.JoinRegion(Us));
        await _store.ExecuteAsync(new FederationCommand.CreateTopic("demo", "orders", 2, "eu", ["us"], new Dictionary<string, string>()));
        await _store.ExecuteAsync(new FederationCommand.NoteHome("demo", "orders", TopicId));
        _reconcilers.Add(new HomeReconciler(Eu, _store, _eu, Clock.System, NullLogger.Instance, static region => new FakeRegion(region.Name)));
        _reconcilers.Add(new HomeReconciler(Us, _store, _us, Clock.System, NullLogger.Instance, static region => new FakeRegion(region.Name)));
        _links = new Links(_eu, _us);
        _moves = new HomeMoves(_store, _links, Clock.System);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var reconciler in _reconcilers)
        {
            await reconciler.DisposeAsync();
        }

        _store.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_planned_move_waits_for_the_last_record_and_leaves_one_home()
    {
        var moving = _moves.MoveAsync(new MoveBody { Topics = ["ord*"], To = "us" }, TestContext.Current.CancellationToken);
        await _eu.IsReplicaOf(Us);
        Assert.Equal(Eu, _us.Home);

        _us.Ends = [30, 40];
        var (_, _, moves) = await moving;
        var move = Assert.Single(moves);
        Assert.Equal(("done", "eu", "us"), (move.State, move.From, move.To));
        Assert.NotNull(move.TookMs);
        Assert.Equal((Us, null), (Orders.Home, Orders.Move));
        Assert.Equal((Us, null), (_eu.Home, _us.Home));
        Assert.Equal([30L, 40L], Orders.HomeStart);
    }

    /// <summary>A cluster refuses to add partitions to a replica, so a home that was fenced too early would never get them.</summary>
    [Fact]
    public async Task A_planned_move_waits_until_the_old_home_has_its_new_partitions()
    {
        await _store.ExecuteAsync(new FederationCommand.AddPartitions("demo", "orders", 3));
        var moving = _moves.MoveAsync(new MoveBody { Topics = ["orders"], To = "us" }, TestContext.Current.CancellationToken);
        await Wait.UntilAsync(() => ((HomeReconciler)_reconcilers[0]).Troubles.Count > 0);
        Assert.False(_eu.Home.HasValue);

        _us.Ends = [30, 40, 0];
        _eu.Ends = [30, 40, 0];
        var (_, _, moves) = await moving;
        Assert.Equal("done", Assert.Single(moves).State);
    }

    [Fact]
    public async Task A_problem_that_has_passed_is_not_reported_while_the_task_goes_on()
    {
        var moving = _moves.MoveAsync(new MoveBody { Topics = ["orders"], To = "us" }, TestContext.Current.CancellationToken);
        await _eu.IsReplicaOf(Us);
        _us.Error = new IOException("no answer");
        await Wait.UntilAsync(() => ((HomeReconciler)_reconcilers[1]).Troubles.Count > 0);
        _us.Error = null;
        await Wait.UntilAsync(() => ((HomeReconciler)_reconcilers[1]).Troubles.Count == 0);

        _us.Ends = [30, 40];
        await moving;
    }

    [Fact]
    public async Task An_unexpected_error_does_not_end_a_move()
    {
        _eu.Error = new InvalidOperationException("not a network error");
        var moving = _moves.MoveAsync(new MoveBody { Topics = ["orders"], To = "us" }, TestContext.Current.CancellationToken);
        await Wait.UntilAsync(() => ((HomeReconciler)_reconcilers[0]).Troubles.Count > 0);

        _eu.Error = null;
        _us.Ends = [30, 40];
        var (_, _, moves) = await moving;
        Assert.Equal("done", Assert.Single(moves).State);
    }

    [Fact]
    public async Task A_failover_of_a_region_that_answers_loses_nothing()
    {
        _us.Ends = [30, 40];
        var (_, _, moves) = await _moves.MoveAsync(new MoveBody { From = "eu", Failover = true }, TestContext.Current.CancellationToken);
        var move = Assert.Single(moves);
        Assert.Equal(("done", null), (move.State, move.AtRisk));
        Assert.Equal(Us, _eu.Home);
    }

    [Fact]
    public async Task A_region_that_does_not_answer_is_given_up_only_if_loss_is_accepted()
    {
        _eu.IsOut = true;
        var (_, _, refused) = await _moves.MoveAsync(new MoveBody { From = "eu", Failover = true }, TestContext.Current.CancellationToken);
        Assert.Contains("--accept-loss", Assert.Single(refused).Reason, StringComparison.Ordinal);
        Assert.Equal(Eu, Orders.Home);

        var (_, _, moves) = await _moves.MoveAsync(new MoveBody { From = "eu", Failover = true, AcceptLoss = true }, TestContext.Current.CancellationToken);
        var move = Assert.Single(moves);
        Assert.Equal(("done", "us"), (move.State, move.To));
        Assert.Equal(("possible", null, 70L), (move.Loss, move.Evidence, move.SilentMs ?? -1));
        Assert.Equal(Orders.FencingEpoch, _us.LastFailover);
        Assert.Equal([new AtRiskResource(0, 30, 30), new AtRiskResource(1, 39, 40) { Evidence = "heartbeat" }], move.AtRisk!);
        Assert.Equal(["the gateways of us could not be asked which records the old home had acknowledged"], move.Unknown!);

        // The region returns and still acts as the home. It must first stop accepting writes. Then it reports its records.
        _eu.Ends = [30, 45];
        _eu.IsOut = false;
        await _eu.IsReplicaOf(Us);
        await _store.UntilAsync(image => image.Topics["demo.orders"].Cuts.IsEmpty, TestContext.Current.CancellationToken);
        var known = Assert.Single(_moves.List("demo"));
        Assert.Equal(("kept", "orders.fork-3-11111111-eu", null), (known.Loss, known.Fork, known.SilentMs));
        Assert.Equal([new AtRiskResource(1, 39, 45)], known.AtRisk!);
        Assert.Equal(["kept orders.fork-3-11111111-eu", "cut 1 at 39"], _eu.Done);
        Assert.Equal([30L, 39L], _eu.Ends);
    }

    /// <summary>Region eu had lost records of partition 1 that us has, and has written others in their place.</summary>
    [Fact]
    public async Task Records_that_replaced_lost_ones_are_kept_too()
    {
        await LoseEuAsync();
        _eu.Ends = [30, 45];
        _eu.DiffersFrom = 37;
        _eu.IsOut = false;
        await _store.UntilAsync(image => image.Topics["demo.orders"].Cuts.IsEmpty, TestContext.Current.CancellationToken);
        Assert.Equal([new OffsetRange(1, 37, 45)], Assert.Single(Orders.Forks).Ranges);
        Assert.Equal("cut 1 at 37", _eu.Done[^1]);
    }

    /// <summary>If eu waited for ever until it can compare its log with that of us, no region could become the home any more.</summary>
    [Fact]
    public async Task A_region_returns_although_the_new_home_is_lost_too()
    {
        await LoseEuAsync();
        await _reconcilers[0].DisposeAsync();
        var time = new FakeTimeProvider();
        _reconcilers[0] = new HomeReconciler(Eu, _store, _eu, new Clock(time), NullLogger.Instance, static _ => null);
        _eu.Ends = [30, 45];
        _eu.IsOut = false;
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return Orders.Cuts.IsEmpty;
        });
        Assert.Equal([new OffsetRange(1, 39, 45)], Assert.Single(Orders.Forks).Ranges);
        Assert.Equal(FederationError.None, (await _store.ExecuteAsync(new FederationCommand.FailOverTopic("demo", "orders", "us", "eu"))).Error);
    }

    /// <summary>The last message from eu to the mirror had the end offsets 30 and 40. Then eu has acknowledged a write to partition 0 that a gateway of us had forwarded.</summary>
    [Fact]
    public async Task The_loss_report_has_what_gateways_of_other_regions_know()
    {
        _eu.IsOut = true;
        _links.Gateways = new([new(TopicId, 0, HomeSince: 0, End: 33), new(TopicId, 1, HomeSince: 0, End: 36)], ["gateway-2"]);
        var (_, _, moves) = await _moves.MoveAsync(new MoveBody { From = "eu", Failover = true, AcceptLoss = true }, TestContext.Current.CancellationToken);
        var move = Assert.Single(moves);
        Assert.Equal("possible", move.Loss);
        Assert.Equal([new AtRiskResource(0, 30, 33) { Evidence = "acknowledgement" }, new AtRiskResource(1, 39, 40) { Evidence = "heartbeat" }], move.AtRisk!);
        Assert.Equal(["the gateways of us/gateway-2 could not be asked which records the old home had acknowledged"], move.Unknown!);
    }

    [Fact]
    public async Task A_region_that_returns_without_its_data_replicates_again()
    {
        _eu.IsOut = true;
        var (_, _, moves) = await _moves.MoveAsync(new MoveBody { From = "eu", Failover = true, AcceptLoss = true }, TestContext.Current.CancellationToken);
        Assert.Equal("done", Assert.Single(moves).State);
        Assert.True(Orders.IsCutDue(Eu));
        _eu.IsEmpty = true;
        _eu.IsOut = false;
        await _store.UntilAsync(image => !image.Topics["demo.orders"].IsCutDue(Eu), TestContext.Current.CancellationToken);
        Assert.Empty(_eu.Done);

        // The link had seen a record that only eu had.
        Assert.Equal("lost", Assert.Single(_moves.List("demo")).Loss);
    }

    [Fact]
    public async Task A_region_replicates_again_only_when_every_leader_has_removed_its_records()
    {
        await LoseEuAsync();
        _eu.MissedCuts = 1;
        _eu.IsOut = false;
        await _store.UntilAsync(image => image.Topics["demo.orders"].Cuts.IsEmpty, TestContext.Current.CancellationToken);
        Assert.Equal([30L, 39L], _eu.Ends);
    }

    [Fact]
    public async Task A_replica_that_cannot_be_cut_can_be_deleted_and_replicated_again()
    {
        await LoseEuAsync();
        _eu.RefusesCuts = true;
        _eu.IsOut = false;
        await _store.UntilAsync(image => !image.Topics["demo.orders"].Forks.IsEmpty, TestContext.Current.CancellationToken);
        _eu.IsEmpty = true;
        await _store.UntilAsync(image => image.Topics["demo.orders"].Cuts.IsEmpty, TestContext.Current.CancellationToken);
        var move = Assert.Single(_moves.List("demo"));
        Assert.Equal(("kept", "orders.fork-2-11111111-eu"), (move.Loss, move.Fork));
    }

    [Fact]
    public async Task An_operator_has_a_forks_records_appended_and_then_deletes_the_fork()
    {
        await LoseEuAsync();
        _eu.IsOut = false;
        await _store.UntilAsync(image => image.Topics["demo.orders"].Cuts.IsEmpty, TestContext.Current.CancellationToken);
        foreach (var (region, cluster) in new[] { (Eu, _eu), (Us, _us) })
        {
            _reconcilers.Add(new ForkSettler(region, _store, cluster, peer => new FakeRegion(peer.Name), Clock.System, NullLogger.Instance));
        }

        var forks = new ForkDecisions(_store, Clock.System);
        var name = Assert.Single(Orders.Forks).Topic;
        var (_, _, reconciled) = await forks.SettleAsync("demo", name, discard: false, "ana", TestContext.Current.CancellationToken);
        Assert.Equal(("reconciled", 1L, 1L), (reconciled!.State, reconciled.Records, reconciled.Appended));
        Assert.Equal(["reconciled 1 from eu"], _us.Done);
        Assert.Equal("reconciled", Assert.Single(_moves.List("demo")).Loss);
        Assert.Equal(reconciled, Assert.Single(forks.List("demo")));
        var (_, _, repeated) = await forks.SettleAsync("demo", name, discard: false, "ana", TestContext.Current.CancellationToken);
        Assert.Equal(reconciled with { WasReconciled = true }, repeated);

        var (_, _, discarded) = await forks.SettleAsync("demo", name, discard: true, "ana", TestContext.Current.CancellationToken);
        Assert.Equal("discarded", discarded!.State);
        Assert.Equal($"discarded {name}", _eu.Done[^1]);
        Assert.Empty(forks.List(tenant: null));
        Assert.Equal(FederationError.Conflict, (await forks.SettleAsync("demo", name, discard: false, "ana", TestContext.Current.CancellationToken)).Error);
        Assert.Equal(FederationError.NotFound, (await forks.SettleAsync("demo", "other", discard: false, "ana", TestContext.Current.CancellationToken)).Error);
    }

    [Fact]
    public async Task A_failover_does_not_wait_for_one_topics_commit_before_the_next()
    {
        await _store.ExecuteAsync(new FederationCommand.CreateTopic("demo", "returns", 1, "eu", ["us"], new Dictionary<string, string>()));
        var moves = new HomeMoves(new SlowLedger(_store, topics: 2), new Links(_eu, _us), Clock.System);
        var (_, _, results) = await moves.MoveAsync(new MoveBody { From = "eu", Failover = true, AcceptLoss = true }, TestContext.Current.CancellationToken);
        Assert.Equal([("orders", "FailOverTopic"), ("returns", "FailOverTopic")], results.Select(move => (move.Topic, move.Reason!)));
    }

    [Fact]
    public async Task A_home_confirms_automatic_failover_once_its_cluster_needs_a_lease()
    {
        await _store.ExecuteAsync(new FederationCommand.SetFailover("demo", "orders", FailoverMode.Auto));
        await _store.UntilAsync(image => image.Topics["demo.orders"].IsLeased, TestContext.Current.CancellationToken);
        Assert.Equal((null, true), (_eu.Home, _eu.NeedsLease));
    }

    /// <summary>The new topic has the same name, home and fencing epoch as the deleted one, but its home has not confirmed anything yet.</summary>
    [Fact]
    public async Task A_topic_that_is_deleted_and_created_again_gets_automatic_failover_again()
    {
        await _store.ExecuteAsync(new FederationCommand.SetFailover("demo", "orders", FailoverMode.Auto));
        await _store.UntilAsync(image => image.Topics["demo.orders"].IsLeased, TestContext.Current.CancellationToken);
        await _store.ExecuteAsync(new FederationCommand.DeleteTopic("demo", "orders"));
        await _store.ExecuteAsync(new FederationCommand.ForgetTopic("demo", "orders"));

        _eu.Id = _us.Id = Guid.NewGuid();
        await _store.ExecuteAsync(
            new FederationCommand.CreateTopic("demo", "orders", 2, "eu", ["us"], new Dictionary<string, string>()) { Failover = FailoverMode.Auto });
        await _store.ExecuteAsync(new FederationCommand.NoteHome("demo", "orders", _eu.Id));
        await _store.UntilAsync(image => image.Topics["demo.orders"].IsLeased, TestContext.Current.CancellationToken).WaitAsync(TimeSpan.FromSeconds(30));
    }

    [Fact]
    public async Task A_request_that_makes_no_sense_is_refused_in_words()
    {
        foreach (var (body, words) in new (MoveBody, string)[]
        {
            (new MoveBody(), "name the topics"),
            (new MoveBody { Failover = true, Topics = ["orders"] }, "a failover needs `from`"),
            (new MoveBody { From = "us", To = "us" }, "both the old and the new home"),
            (new MoveBody { Topics = ["nothing"] }, "no federated topic nothing of tenant demo"),
        })
        {
            var (error, message, _) = await _moves.MoveAsync(body with { Tenant = body.Topics is ["nothing"] ? "demo" : null }, TestContext.Current.CancellationToken);
            Assert.NotEqual(FederationError.None, error);
            Assert.Contains(words, message, StringComparison.Ordinal);
        }
    }

    /// <summary>Region us becomes the home while eu does not answer. Partition 1 of eu has a record that us lacks.</summary>
    private async Task LoseEuAsync()
    {
        _eu.IsOut = true;
        var (_, _, moves) = await _moves.MoveAsync(new MoveBody { From = "eu", Failover = true, AcceptLoss = true }, TestContext.Current.CancellationToken);
        Assert.Equal("done", Assert.Single(moves).State);
    }

    /// <summary>A cluster that is the home or a replica. It answers AlterHome as a broker does.</summary>
    private sealed class FakeCluster(RegionId? home, long[] ends) : IHomeCluster
    {
        private readonly ConcurrentBag<(RegionId Region, TaskCompletionSource Reached)> _waiters = [];
        private long _fencingEpoch;

        /// <summary>The id of its topic.</summary>
        public Guid Id { get; set; } = TopicId;

        public RegionId? Home { get; private set; } = home;

        public long[] Ends { get; set; } = ends;

        public bool NeedsLease { get; private set; }

        public bool IsOut { get; set; }

        /// <summary>Thrown by every request to change a home; null for none.</summary>
        public Exception? Error { get; set; }

        /// <summary>It has no topics.</summary>
        public bool IsEmpty { get; set; }

        /// <summary>How many of the next cuts change nothing.</summary>
        public int MissedCuts { get; set; }

        /// <summary>The cluster refuses to remove records, as brokers do while a broker with a replica is stopped.</summary>
        public bool RefusesCuts { get; set; }

        public Task IsReplicaOf(RegionId region)
        {
            var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiters.Add((region, reached));
            Notify();
            return reached.Task.WaitAsync(TimeSpan.FromSeconds(30));
        }

        /// <summary>Where its log differs from the home's, if that is before the offset at which the home began to write.</summary>
        public long DiffersFrom { get; set; } = long.MaxValue;

        public Task<ReplicaCut> CompareAsync(FederatedTopic topic, ReplicaCut cut, IReadOnlyList<long> ends, IRegionPeer home, CancellationToken cancel)
        {
            Assert.Equal(topic.Home, home.Region);
            return Task.FromResult(cut with { Offsets = [.. cut.Offsets.Select(offset => Math.Min(offset, DiffersFrom))] });
        }

        public List<string> Done { get; } = [];

        public Task<string?> KeepAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel)
        {
            Done.Add($"kept {fork.Topic}");
            return Task.FromResult<string?>(null);
        }

        public Task<ReconciledRange> ReconcileAsync(FederatedTopic topic, TopicFork fork, OffsetRange range, IRegionPeer keeper, CancellationToken cancel)
        {
            Done.Add($"reconciled {range.Partition} from {keeper.Region}");
            return Task.FromResult(new ReconciledRange(range.Partition, range.To - range.From, 0));
        }

        public Task<string?> DiscardAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel)
        {
            Done.Add($"discarded {fork.Topic}");
            return Task.FromResult<string?>(null);
        }

        public Task<int> PartitionsAsync(Guid topicId, CancellationToken cancel) =>
            IsOut ? throw new IOException("no route to the cluster") : Task.FromResult(IsEmpty ? 0 : Ends.Length);

        public long LastFailover { get; private set; }

        public Task<HomeAnswer> AlterHomeAsync(Guid topicId, HomeTask task, IReadOnlyList<OffsetRange> cuts, CancellationToken cancel)
        {
            if (IsOut)
            {
                throw new IOException("no route to the cluster");
            }

            if (Error is { } error)
            {
                throw error;
            }

            Assert.Equal(Id, topicId);
            if (IsEmpty)
            {
                return Task.FromResult(new HomeAnswer(ErrorCode.UnknownTopicId, "The cluster has no topic with this id.", []));
            }

            if (task.FencingEpoch < _fencingEpoch)
            {
                return Task.FromResult(new HomeAnswer(ErrorCode.FencedLeaderEpoch, "stale", []));
            }

            (_fencingEpoch, Home, NeedsLease, LastFailover) = (task.FencingEpoch, task.HomeRegion, task.NeedsLease, task.LastFailover);
            if (RefusesCuts && cuts.Count > 0)
            {
                return Task.FromResult(new HomeAnswer(ErrorCode.OperationNotAttempted, "a broker is stopped", []));
            }

            foreach (var cut in cuts)
            {
                if (MissedCuts > 0)
                {
                    MissedCuts--;
                    continue;
                }

                Done.Add($"cut {cut.Partition} at {cut.From}");
                Ends = [.. Ends.Select((end, i) => i == cut.Partition ? cut.From : end)];
            }

            Notify();
            return Task.FromResult(new HomeAnswer(ErrorCode.None, null, Ends));
        }

        private void Notify()
        {
            foreach (var (region, reached) in _waiters)
            {
                if (Home == region)
                {
                    reached.TrySetResult();
                }
            }
        }
    }

    /// <summary>A ledger that answers only when it has received one command for each topic. It refuses each command, with the command's name as the message.</summary>
    private sealed class SlowLedger(IControlLedger ledger, int topics) : IControlLedger
    {
        private readonly Lock _gate = new();
        private TaskCompletionSource _all = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _received;

        public FederationImage Image => ledger.Image;

        public event Action? Changed
        {
            add => ledger.Changed += value;
            remove => ledger.Changed -= value;
        }

        public async ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default)
        {
            // This one is for all topics together.
            if (command is FederationCommand.PreferHome)
            {
                return await ledger.ExecuteAsync(command, cancel);
            }

            Task all;
            lock (_gate)
            {
                all = _all.Task;
                if (++_received == topics)
                {
                    _all.SetResult();
                    (_all, _received) = (new(TaskCreationOptions.RunContinuationsAsynchronously), 0);
                }
            }

            await all.WaitAsync(TimeSpan.FromSeconds(30), cancel);
            return new(FederationError.Conflict, command.GetType().Name);
        }
    }

    /// <summary>What the links report: the log ends of eu and of the replica in us.</summary>
    private sealed class Links(FakeCluster eu, FakeCluster us) : IMirrorView
    {
        /// <summary>What the gateways of us know; null if us is not asked.</summary>
        public GatewayReport? Gateways { get; set; }

        public GatewayReport? GatewaysOf(RegionId region) => region == Us ? Gateways : null;

        public IReadOnlyList<PartitionMirrorStatus> StatusOf(RegionId region) => region != Us ? [] :
            [.. us.Ends.Select((end, i) => new PartitionMirrorStatus(
                "demo.orders", i, "eu", "us", MirrorState.Following, eu.Ends[i], end, 5, null) { SilentMs = 70 })];

        public Task WaitUntilOpenAsync(FederatedTopic topic, RegionId region, CancellationToken cancel) => Task.CompletedTask;

        public IReadOnlyList<string> Troubles(RegionId region) => [];
    }
}

using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Core.Verification;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Partitions;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>The machine of region us, with clusters in memory. Each batch has one record.</summary>
public sealed class RegionMachineTests
{
    private readonly MachineDriver _driver = new(Us);
    private readonly RegionMachine _machine;

    // The end offsets in the regions that answer.
    private readonly Dictionary<RegionId, long[]> _ends = new() { [Us] = [10, 7], [Ap] = [30, 5] };
    private readonly List<RegionCall> _calls;
    private OrdersLedger _ledger = new();
    private PartitionMirrorStatus[] _link = [];
    private long _epoch = 2;
    private long _highWatermark = long.MaxValue;
    private ErrorCode _alterError;
    private bool _acceptsWrites;
    private Func<RegionCall.ReadRecords, byte[]> _batchAt = static read => PartitionWorld.Batch(records: 1, baseOffset: read.Offset);

    public RegionMachineTests() => (_machine, _calls) = (_driver.Machine, _driver.Calls);

    [Fact]
    public void A_new_home_gets_the_records_of_other_mirrors_partition_by_partition()
    {
        BeginFailover();
        Run(seconds: 0);
        Assert.Equal([30L, 7L], _ledger.Orders.HomeStart);
    }

    [Theory]
    [InlineData(FailoverMode.Auto, 1_000, "ap")]
    [InlineData(FailoverMode.Auto, 10, "us")]
    [InlineData(FailoverMode.Manual, 1_000, "us")]
    public void A_home_that_needs_long_for_the_records_of_its_lost_disk_hands_over_if_failover_is_automatic(
        FailoverMode mode, int appendMs, string home)
    {
        RestoreUs(mode, appendMs);
        Assert.Equal(home, _ledger.Orders.Home.Name);
        Assert.Equal(home == "us", _ends[Us][0] == 30);

        // In both cases, the loss report says where the lost disk's further records would begin.
        _ledger.Report([30, 5], home == "ap" ? [Ap, Ap, Us] : []);
        var report = Assert.Single(LossRules.Open(_ledger.Orders), static report => report.Home!.Region == Us);
        Assert.Equal([30L, 5L], report.Ranges.Select(static range => range.From));
        Assert.Equal((Loss.Possible, report.FencingEpoch), (LossReport.Of(_ledger.Orders).Loss, _ledger.Orders.LastMove!.FencingEpoch));
    }

    [Fact]
    public void Fetches_beyond_the_end_still_wait_in_a_region_that_has_handed_over()
    {
        MakeUsTheHome();
        _ledger.Do(RepairRules.Restore(_ledger.Orders, "us had an empty disk"));
        var ends = new ExpectedEnds(_machine, _ledger.Image, static _ => false);
        _ledger.Do(new FederationCommand.FailOverTopic("demo", "orders", "us", "ap"));
        Run(seconds: 1);
        Assert.Equal((Ap, long.MaxValue), (_ledger.Orders.Home, ends.Of(OrdersId, 0)));
    }

    [Fact]
    public void A_region_that_has_handed_over_does_not_get_its_topic_back_by_itself_while_it_lacks_the_records()
    {
        RestoreUs(FailoverMode.Auto, appendMs: 1_000);
        PartitionMirrorStatus[] link = [new("demo.orders", 0, "ap", "us", MirrorState.Connecting, -1, -1, -1, null)];
        var readiness = new FailoverReadiness(new([(Us, link, null)]));
        Assert.StartsWith("us has lost the records of orders", readiness.WhyNot(_ledger.Orders), StringComparison.Ordinal);
    }

    /// <summary>The ledger is from a backup, and does not know that us has been the home in epoch 2.</summary>
    [Fact]
    public void A_failover_does_not_use_an_epoch_in_which_the_new_home_has_accepted_writes()
    {
        _acceptsWrites = true;
        BeginFailover();
        Run(seconds: 1);
        Assert.True(_calls.OfType<RegionCall.AlterHome>().First().Task.FencingEpoch > _epoch);
    }

    /// <summary>The mirror has compacted its batch at offset 9, the last one of the new home.</summary>
    [Theory]
    [InlineData(3, 30)]
    [InlineData(64, 10)]
    public void A_new_home_does_not_continue_its_log_with_records_of_an_earlier_leader_epoch(int ownEpoch, long start)
    {
        _batchAt = read => read.Region == Us ? PartitionWorld.Batch(baseOffset: read.Offset, leaderEpoch: ownEpoch) : PartitionWorld.Batch(baseOffset: Math.Max(10, read.Offset), leaderEpoch: 3);
        BeginFailover();
        Run(seconds: 0);
        Assert.Equal([start, 7L], _ledger.Orders.HomeStart);
    }

    [Theory]
    [InlineData(true, 30)]
    [InlineData(false, 10)]
    public void With_an_rpo_a_new_home_waits_longer_for_a_mirror_that_starts_again(bool hasRpo, long start)
    {
        _ledger = new(hasRpo ? new() { ["rpo.max"] = "0" } : null);
        _ends.Remove(Ap, out var ends);
        BeginFailover();
        Run(seconds: 10);
        _ends[Ap] = ends!;
        Run(seconds: 1);
        Assert.Equal([start, 7L], _ledger.Orders.HomeStart);
    }

    [Fact]
    public void With_an_rpo_a_new_home_waits_until_the_other_mirrors_copy_no_more_from_the_old_home()
    {
        (_ledger, _epoch) = (new(new() { ["rpo.max"] = "0" }), 1);
        BeginFailover();
        Run(seconds: 1);
        (_ends[Ap], _epoch) = ([35, 5], 2);
        Run(seconds: 1);
        Assert.Equal([35L, 7L], _ledger.Orders.HomeStart);
    }

    [Fact]
    public void A_new_home_waits_for_records_that_a_mirror_has_not_committed_again_after_an_election()
    {
        _highWatermark = 20;
        BeginFailover();
        Run(seconds: 1);
        _highWatermark = 30;
        Run(seconds: 1);
        Assert.Equal([30L, 7L], _ledger.Orders.HomeStart);
    }

    [Fact]
    public void A_new_home_that_has_lost_records_since_it_was_drained_copies_them_back_first()
    {
        _ledger.Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        _ledger.Report([30, 7], Eu, Us);
        _ends[Eu] = [30, 7];
        _ = new HomeTasks(_machine, compares: true);
        Run(seconds: 1);
        Assert.Null(_ledger.Orders.Move);
        Assert.Equal([30L, 7L], _ends[Us]);
    }

    [Fact]
    public void A_move_does_not_hide_that_the_old_home_has_fewer_records_than_the_new_one()
    {
        _ledger.Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        _ledger.Report([3, 7], Eu);
        _ = new HomeTasks(_machine, compares: true);
        Run(seconds: 1);
        _ledger.Report([10, 7], Eu, Eu);
        Assert.Equal(Eu, Assert.Single(LossRules.Open(_ledger.Orders)).Home!.Region);
    }

    [Fact]
    public void A_home_that_has_lost_records_since_it_became_the_home_copies_them_back_instead_of_handing_over()
    {
        _ledger.FailOver(Us, [30, 5]);
        _ledger.Report([30, 5], Ap);
        _ledger.Do(new FederationCommand.MoveTopic("demo", "orders", "ap"));
        _ = new HomeTasks(_machine, compares: true);
        Run(seconds: 1);
        Assert.Equal((Us, 30), (_ledger.Orders.Home, _ends[Us][0]));
    }

    [Fact]
    public void The_records_of_an_earlier_home_in_a_mirror_are_no_evidence_about_the_present_one()
    {
        _ledger.FailOver(Us, [14, 9]);
        _ledger.Report([14, 9], Eu);
        var reports = new MirrorReports([(Eu, [new PartitionMirrorStatus("demo.orders", 0, "us", "eu", MirrorState.Connecting, -1, 15, -1, null)], null)]);
        Assert.Equal([new OffsetRange(0, 14, 14)], reports.EvidenceOf(_ledger.Orders, Eu).Ranges);

        _ledger.Do(new FederationCommand.MoveTopic("demo", "orders", "eu"));
        _ledger.Do(new FederationCommand.NoteFenced("demo", "orders", _ledger.Orders.FencingEpoch, [14, 9]));
        Assert.Equal([new OffsetRange(0, 14, 14), new(1, 0, 9)], reports.EvidenceOf(_ledger.Orders, Eu).Ranges);
    }

    [Fact]
    public void A_broker_that_starts_behind_a_mirror_accepts_no_writes_even_if_the_mirror_stops_answering()
    {
        MakeUsTheHome();
        var checks = new ReplicaChecks(_machine, _ledger.Image);
        Run(seconds: 0, isLedgerWritable: false);
        _ends.Remove(Ap);
        Run(seconds: 120, isLedgerWritable: false);
        Assert.True(checks.IsHeld(OrdersId));
    }

    [Fact]
    public void A_broker_that_starts_waits_only_some_seconds_for_mirrors_that_do_not_answer()
    {
        MakeUsTheHome();
        _ends.Remove(Ap);
        var checks = new ReplicaChecks(_machine, _ledger.Image);
        Run(seconds: 5);
        Assert.True(checks.IsHeld(OrdersId));
        Run(seconds: 6);
        Assert.False(checks.IsHeld(OrdersId));
        _ends[Ap] = [10, 7];
        Run(seconds: 2);
        Assert.True(_machine.IsIdle);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void A_broker_that_starts_leaves_out_leader_epochs_if_a_mirror_does_not_answer(bool answers, int gaps)
    {
        MakeUsTheHome();
        _ledger.Report([0, 0], Eu);
        (_ends[Ap], _ends[answers ? Eu : Ap]) = ([10, 7], [10, 7]);
        var checks = new ReplicaChecks(_machine, _ledger.Image);
        Run(seconds: 20);
        Assert.Equal((false, gaps), (checks.IsHeld(OrdersId), _calls.OfType<RegionCall.SkipLeaderEpochs>().Count()));
    }

    [Theory]
    [InlineData(10, false)]
    [InlineData(30, true)]
    public void With_an_rpo_a_broker_that_starts_waits_until_it_is_compared_with_a_mirror(long mirrorEnd, bool isBehind)
    {
        _ledger = new(new() { ["rpo.max"] = "0" });
        MakeUsTheHome();
        _ends.Remove(Ap);
        var checks = new ReplicaChecks(_machine, _ledger.Image);
        Run(seconds: 120);
        Assert.Equal((false, true), (checks.IsHeld(OrdersId), checks.IsUncompared(OrdersId)));
        _ends[Ap] = [mirrorEnd, 7];
        Run(seconds: 1, isLedgerWritable: false);
        Assert.Equal(isBehind, checks.IsUncompared(OrdersId));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_mirror_that_starts_expects_records_until_it_has_reached_an_end_that_its_link_has_heard(bool isInOldLedger)
    {
        var ends = new ExpectedEnds(_machine, isInOldLedger ? _ledger.Image : FederationImage.Empty, static _ => false);
        Run(seconds: 60);
        Assert.Equal(long.MaxValue, ends.Of(OrdersId, 0));
        Hear(30, -1);
        Assert.Equal((30, long.MaxValue), (ends.Of(OrdersId, 0), ends.Of(OrdersId, 1)));
        _ends[Us] = [30, 7];
        Hear(50, 7);
        Assert.Equal((-1, null), (ends.Of(OrdersId, 0), _machine.Deadline));

        void Hear(params long[] homeEnds)
        {
            _link = [.. homeEnds.Select((end, i) => new PartitionMirrorStatus("demo.orders", i, "eu", "us", MirrorState.Following, end, end, 0, null))];
            Run(seconds: 3);
        }
    }

    [Fact]
    public void The_mirror_of_a_bundle_always_expects_records_because_its_consumers_get_their_offsets_from_the_home()
    {
        var ends = new ExpectedEnds(_machine, _ledger.Image, static _ => false);
        _link = [.. _ends[Us].Select((end, i) => new PartitionMirrorStatus("demo.orders", i, "eu", "us", MirrorState.Following, end, end, 0, null))];
        Run(seconds: 3);
        Assert.Equal(-1, ends.Of(OrdersId, 0));
        _ledger.Do(new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us", "ap"]));
        Run(seconds: 60);
        Assert.Equal(long.MaxValue, ends.Of(OrdersId, 0));
        _ledger.Do(new FederationCommand.AlterBundle("demo", "app", [], ["orders"]));
        Run(seconds: 0);
        Assert.Equal(-1, ends.Of(OrdersId, 0));
    }

    [Fact]
    public void A_home_that_starts_expects_records_until_it_has_copied_them_back()
    {
        MakeUsTheHome();
        var ends = new ExpectedEnds(_machine, _ledger.Image, new ReplicaChecks(_machine, _ledger.Image).IsHeld);
        Assert.Equal(long.MaxValue, ends.Of(OrdersId, 0));
        Run(seconds: 1);
        Assert.True(_ledger.Orders.Move!.IsRestore);
        Assert.Equal(long.MaxValue, ends.Of(OrdersId, 0));
        _epoch = _ledger.Orders.FencingEpoch;
        _ = new HomeTasks(_machine, compares: true);
        Run(seconds: 1);
        Assert.Equal((30, -1), (_ends[Us][0], ends.Of(OrdersId, 0)));
    }

    [Theory]
    [InlineData(GapMarkers.RecordsProducerId, true)]
    [InlineData(7, false)]
    public void A_home_that_starts_copies_back_what_the_link_has_written_to_Apache_Kafka(long producerId, bool restores)
    {
        MakeUsTheHome();
        _ledger.Image = _ledger.Image.WithTopic(_ledger.Orders.WithKafkaReplica(Ap, new(Ap, Guid.NewGuid(), IsFilling: false)));
        _batchAt = read =>
        {
            var batch = new RecordBatchBuilder { BaseOffset = read.Offset, ProducerId = producerId };
            batch.Append(0, new byte[1], new byte[1]);
            return batch.Build();
        };
        _ = new ReplicaChecks(_machine, _ledger.Image);
        Run(seconds: 1);
        Assert.Equal(restores, _ledger.Orders.Move is { IsRestore: true });
    }

    [Fact]
    public void A_broker_that_has_ended_a_failover_holds_writes_until_its_ledger_knows_that()
    {
        _acceptsWrites = true;
        _ledger.Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us", new([], SilentMs: 70)));
        var checks = new ReplicaChecks(_machine, _ledger.Image);
        Run(seconds: 20);
        Assert.True(checks.IsHeld(OrdersId));
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(1, 0)]
    public void The_question_about_skipped_records_does_not_make_an_old_disk_the_home(long epoch, int questions)
    {
        MakeUsTheHome();
        _epoch = epoch;
        SkippedRecordsCount.Start(_machine);
        Run(seconds: 1);
        Assert.Equal(questions, _calls.OfType<RegionCall.AlterHome>().Count());
    }

    [Fact]
    public void A_removed_mirror_cannot_be_added_again_while_its_cluster_may_still_carry_out_a_deletion()
    {
        _ledger.Do(new FederationCommand.RemoveMirror("demo", "orders", "us"));
        _ledger.Do(_ledger.Orders.FormerMirrorIn(Us)!.Report(_ledger.Orders, FormerMirrorState.Deleting));
        _ends.Remove(Us, out var ends);
        _ = new MirrorDeletions(_machine);
        Run(seconds: 5);
        Assert.Equal(FormerMirrorState.Deleting, _ledger.Orders.FormerMirrorIn(Us)!.State);

        // The cluster answers again. It has the replica, and the checks before a deletion fail.
        _ends[Us] = ends!;
        Run(seconds: 2);
        Assert.Equal(FormerMirrorState.Kept, _ledger.Orders.FormerMirrorIn(Us)!.State);
    }

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 30)]
    public void A_removed_mirror_stays_until_the_home_has_the_offsets_of_its_groups(bool arrives, int seconds)
    {
        _ledger.Do(new FederationCommand.RemoveMirror("demo", "orders", "us"));
        var inHome = -1L;
        _ = new MirrorDeletions(_machine);
        object? AnswerWithGroup(RegionCall call) => call switch
        {
            RegionCall.ReadReplicas read => new ReplicaState[] { new(OrdersId, read.Region == Eu ? null : "eu", 1, [50, 7]) },
            RegionCall.Compare compare => compare.Cut,
            ReadGroupOffsets { Region: var region } =>
                new RegionOffset[] { new("app", new("demo.orders", 0), region == Us ? 40 : inHome, HasMembers: false, IsShare: false) },
            _ => Answer(call),
        };

        _driver.Run(_ledger, seconds: 3, AnswerWithGroup);
        Assert.Empty(_calls.OfType<RegionCall.AlterHome>());
        inHome = arrives ? 40 : -1;
        _driver.Run(_ledger, seconds, AnswerWithGroup);
        Assert.Contains(_calls, static call => call is RegionCall.AlterHome { Task.DeletesMirror: true });
    }

    [Fact]
    public void Records_that_were_deleted_inside_a_batch_do_not_return_with_it()
    {
        (_ends[Us], _ends[Ap]) = ([0, 0], [100, 0]);
        _batchAt = static _ => PartitionWorld.Batch(records: 100);
        BeginFailover();
        _driver.Run(_ledger, seconds: 0, call => call switch
        {
            RegionCall.ReadRecords { Offset: < 75 } => (Array.Empty<byte>(), 75L),
            RegionCall.AppendRecords { Records.IsEmpty: true } => new AppendAnswer(ErrorCode.None, null, 100),
            _ => Answer(call),
        });
        var appends = _calls.OfType<RegionCall.AppendRecords>();
        Assert.Equal([(0L, 75L), (100, 75)], appends.Select(static append => (append.CompleteFrom, append.LogStart)));
    }

    [Fact]
    public void A_former_home_keeps_its_removed_mirror_until_its_transactions_there_are_aborted()
    {
        _ledger.Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "ap", new([], SilentMs: 70)));
        _ledger.Report([30, 7], Ap, Ap, Us, Eu);
        _ledger.Do(new FederationCommand.RemoveMirror("demo", "orders", "us"));
        var (isOpen, aborts) = (true, 0);
        _ = new MirrorDeletions(_machine);
        object? AnswerWithTransaction(RegionCall call) => call switch
        {
            RegionCall.ReadReplicas read => new ReplicaState[] { new(OrdersId, read.Region == Ap ? null : "ap", _epoch, [10, 7]) },
            RegionCall.Compare compare => compare.Cut,
            ReadGroupOffsets => Array.Empty<RegionOffset>(),
            KafkaCall<MetadataRequest, MetadataResponse> => new MetadataResponse { Brokers = [new() { Host = "broker", Port = 1 }] },
            KafkaCall<ListTransactionsRequest, ListTransactionsResponse> =>
                new ListTransactionsResponse { TransactionStates = isOpen ? [new() { TransactionalId = "demo.job" }] : [] },
            KafkaCall<DescribeTransactionsRequest, DescribeTransactionsResponse> => new DescribeTransactionsResponse
            {
                TransactionStates = [new() { TransactionState = "Ongoing", Topics = [new() { Topic = "demo.orders" }] }],
            },
            KafkaCall<InitProducerIdRequest, InitProducerIdResponse> => new InitProducerIdResponse { ProducerEpoch = (short)++aborts },
            _ => Answer(call),
        };

        _driver.Run(_ledger, seconds: 3, AnswerWithTransaction);
        Assert.NotEqual(0, aborts);
        Assert.Empty(_calls.OfType<RegionCall.AlterHome>());
        isOpen = false;
        _driver.Run(_ledger, seconds: 3, AnswerWithTransaction);
        Assert.Contains(_calls, static call => call is RegionCall.AlterHome { Task.DeletesMirror: true });
    }

    [Fact]
    public void A_failover_leaves_a_new_topic_alone_that_has_got_the_name_of_its_topic()
    {
        _machine.Start(new MoveRequest([_ledger.Orders], "us") { IsFailover = true, AcceptsLoss = true }.Run(_machine));
        Run(seconds: 1);
        _ledger.Do(new FederationCommand.DeleteTopic("demo", "orders"));
        _ledger.Do(new FederationCommand.ForgetTopic("demo", "orders"));
        _ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 2, "eu", ["us"], new Dictionary<string, string>()));
        _ledger.Do(new FederationCommand.NoteHome("demo", "orders", Guid.NewGuid()));
        Run(seconds: 60);
        Assert.Equal((Eu, true, null), (_ledger.Orders.Home, _machine.IsIdle, _machine.Failure));
    }

    [Fact]
    public void A_request_does_not_report_success_for_a_move_that_another_one_has_cancelled()
    {
        var request = new MoveRequest([_ledger.Orders], "us") { AcceptsWait = true };
        _machine.Start(request.Run(_machine));
        Run(seconds: 5);
        _ledger.Do(new FederationCommand.CancelMove("demo", "orders"));
        Run(seconds: 60);
        Assert.Equal("the move of topic orders was cancelled, and its home is still eu", Assert.Single(request.Outcomes).Refusal);
    }

    [Fact]
    public void A_request_does_not_report_the_restore_of_the_old_home_as_its_move()
    {
        var request = new MoveRequest([_ledger.Orders], "us") { AcceptsWait = true };
        _machine.Start(request.Run(_machine));
        Run(seconds: 5);
        _ledger.Do(RepairRules.Restore(_ledger.Orders, "an empty disk"));
        Run(seconds: 60);
        Assert.True(_ledger.Orders.Move?.IsRestore);
        Assert.Equal("the move of topic orders was cancelled, and its home is still eu", Assert.Single(request.Outcomes).Refusal);
    }

    /// <summary>The disk has the end offsets 10 and 7. <see cref="StampRulesTests"/> has the topics that do not show its age.</summary>
    [Theory]
    [InlineData(10, Loss.None)]
    [InlineData(20, Loss.Possible)]
    public void A_disk_that_lacks_records_which_the_new_home_got_keeps_the_report_open(long start, Loss loss)
    {
        MakeUsTheHome();
        _ledger.FailOver(Ap, [start, 7]);
        _ = new HomeTasks(_machine, compares: false);
        Run(seconds: 1);
        Assert.Equal((loss, LossEvidence.Return), (LossReport.Of(_ledger.Orders).Loss, LossReport.Of(_ledger.Orders).Evidence));
    }

    [Fact]
    public void A_region_reports_the_part_of_a_fork_that_it_has_lost_and_the_home_appends_the_rest()
    {
        _ledger.FailOver(Ap, [5, 7]);
        var name = _ledger.Return(Us, new(0, 5, 30));
        _ledger.Report([5, 7], Eu);
        _ledger.FailOver(Us, [10, 7]);
        (_epoch, _ends[Ap]) = (3, [10, 7]);
        _ = new ReplicaChecks(_machine, new HomeTasks(_machine, compares: false));
        _ = new ForkSettlement(_machine);
        Run(seconds: 1);
        _ledger.Do(new FederationCommand.SettleFork("demo", "orders", name, Discard: false));
        Run(seconds: 1);
        Assert.Equal([new ReconciledRange(0, 5, 0)], ForkRules.Find(_ledger.Orders, name)!.Reconciled);
        Assert.Equal([new OffsetRange(0, 10, 30)], Assert.Single(LossRules.Open(_ledger.Orders), static report => report.Home!.Region == Us).Ranges);
    }

    [Fact]
    public void A_home_whose_old_disk_lacks_empty_partitions_adds_them_again()
    {
        var driver = new MachineDriver(Eu);
        var found = new MetadataResponse { Topics = [new() { Name = "demo.orders", TopicId = OrdersId, Partitions = [new()] }] };
        _ = new ReplicaChecks(driver.Machine, new HomeTasks(driver.Machine, compares: false));
        driver.Run(_ledger, seconds: 1, call => call switch
        {
            RegionCall.ReadReplicas { Region: null } => new ReplicaState[] { new(OrdersId, null, 1, [5]) },
            RegionCall.ReadReplicas => new ReplicaState[] { new(OrdersId, "eu", 1, [5, 0]) },
            KafkaCall<MetadataRequest, MetadataResponse> => found,
            _ => new RegionFailure("no answer"),
        });
        var grow = Assert.Single(driver.Calls.OfType<KafkaCall<CreatePartitionsRequest, CreatePartitionsResponse>>());
        Assert.Equal(2, grow.Request.Topics[0].Count);
    }

    /// <summary>A ledger from a backup has given ap the epoch in which us was the home.</summary>
    [Fact]
    public void A_cluster_that_takes_a_failover_for_a_planned_move_gets_a_higher_epoch()
    {
        _ledger.FailOver(Ap, [5, 7]);
        var epoch = _ledger.Orders.FencingEpoch;
        _alterError = ErrorCode.ConcurrentTransactions;
        _ = new HomeTasks(_machine, compares: false);
        Run(seconds: 0);
        Assert.Equal(Ap, _ledger.Orders.Home);
        Assert.True(_ledger.Orders.FencingEpoch > epoch);
    }

    [Theory]
    [InlineData(9, 1, false)]
    [InlineData(9, 6, true)]
    [InlineData(10, 6, false)]
    public void A_mirror_on_Kafka_is_compared_if_it_stays_one_offset_ahead_of_an_idle_home(long homeEnd, int seconds, bool isCompared)
    {
        _ledger.Image = _ledger.Image.WithTopic(_ledger.Orders.WithKafkaReplica(Us, new(Us, OrdersId, IsFilling: false)));
        (_epoch, _ends[Eu], _link) = (1, [homeEnd, 7], [new("demo.orders", 0, "eu", "us", MirrorState.Following, 9, 10, 0, null)]);
        _ = new ReplicaChecks(_machine, new HomeTasks(new(Us, 1), compares: true));
        _driver.Run(_ledger, seconds, call => (call as RegionCall.Compare)?.Cut ?? Answer(call));
        Assert.Equal(isCompared, _calls.OfType<RegionCall.Compare>().Any());
    }

    private void BeginFailover()
    {
        _ledger.Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us", new([], SilentMs: 70)));
        _ = new HomeTasks(_machine, compares: true);
    }

    private void RestoreUs(FailoverMode mode, int appendMs)
    {
        MakeUsTheHome();
        _ledger.Image = _ledger.Image.WithTopic(_ledger.Orders with { Failover = mode });
        _ledger.Do(RepairRules.Restore(_ledger.Orders, "us had an empty disk"));
        (_ends[Us], _driver.AppendTime) = ([0, 0], TimeSpan.FromMilliseconds(appendMs));
        _ = new HomeTasks(_machine, compares: true);
        Run(seconds: 60);
    }

    private void MakeUsTheHome()
    {
        _ledger.FailOver(Us, [0, 0]);
        _ledger.Report([0, 0], Ap);
    }

    /// <summary>Answers the machine's calls at once, and lets time pass.</summary>
    private void Run(int seconds, bool isLedgerWritable = true) => _driver.Run(_ledger, seconds, call =>
    {
        var isSilent = call is RegionCall.ReadReplicas read && !_ends.ContainsKey(read.Region ?? Us);
        return isSilent || (call is RegionCall.Execute && !isLedgerWritable) ? new RegionFailure("no answer") : Answer(call);
    });

    private string? SourceIn(RegionId? region) => region is null && (_acceptsWrites || !_ledger.Orders.IsStartUnknown) ? null : "us";

    private object? Answer(RegionCall call) => call switch
    {
        RegionCall.Execute execute => _ledger.Do(execute.Command),
        RegionCall.AlterHome => new AlterAnswer(_alterError, null, [.. _ends[Us]], []),
        RegionCall.ReadReplicas read =>
            read.Topics.Select(id => new ReplicaState(id, SourceIn(read.Region), _epoch, _ends[read.Region ?? Us])).ToArray(),
        RegionCall.ReconcileFork { Range: var range } => new ReconciledRange(range.Partition, range.To - range.From, 0),
        RegionCall.ReadRecords read => (read.Offset < _highWatermark ? _batchAt(read) : [], read.Offset),
        ProbeLog(var region, var topic, var partition, var offset, var withRecord) =>
            LogProbe.Of(offset < _highWatermark ? _batchAt(new(region, topic, partition, offset)) : [], offset, withRecord),
        RegionCall.AppendRecords append => new AppendAnswer(ErrorCode.None, null, _ends[Us][append.Partition] = new RecordBatchHeader(append.Records.Span).NextOffset),
        RegionCall.ReadReports => new MirrorReports(_link.Length == 0 ? [] : [(Us, _link, null)]),
        RegionCall.HasTopic => true,
        RegionCall.CountPartitions => _ends[Us].Length,
        _ => null,
    };
}

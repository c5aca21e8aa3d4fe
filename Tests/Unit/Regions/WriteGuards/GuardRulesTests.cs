using Broker.Core.Configs;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Core.LogCopies;
using Federation.Core.Mirroring;
using Federation.Core.WriteGuards;
using Protocol.Wire.Records;

namespace Tests.Unit.WriteGuards;

public sealed class GuardRulesTests
{
    private readonly KafkaLedger _ledger = new();

    [Fact]
    public void The_ledger_keeps_rpo_max_although_Kafka_reports_none()
    {
        _ledger.SetRpo("5", FederationError.Invalid);
        _ledger.SetRpo("5s");
        _ledger.Do(new FederationCommand.NoteSettings("demo", "orders", "eu", new Dictionary<string, string> { ["retention.ms"] = "1" }));
        Assert.Equal(["retention.ms", "rpo.max"], _ledger.Orders.Configs.Keys);
        var guarded = GuardedTopics.None.Follow(_ledger.Image);
        Assert.Same(_ledger.Orders, guarded.Find("", _ledger.Orders.IdIn(new("us"))!.Value));

        _ledger.Do(KafkaRpo.CommandOf(_ledger.Orders, new(new Dictionary<string, string?> { ["rpo.max"] = null })));
        Assert.Equal(["retention.ms"], _ledger.Orders.Configs.Keys);
        Assert.Equal((true, false), (guarded.HasAny("demo"), guarded.Follow(_ledger.Image).HasAny("demo")));
    }

    [Fact]
    public void A_topic_on_Apache_Kafka_can_have_both_guarantees()
    {
        Assert.Single(_ledger.Do(new FederationCommand.SetFailover("demo", "orders", FailoverMode.Auto)));
        var changes = new SettingChanges(new Dictionary<string, string?> { ["rpo.max"] = "0" });
        Assert.Null(KafkaRpo.WhyRefused(_ledger.Image, _ledger.Orders, changes));
    }

    [Fact]
    public void The_ledger_reads_rpo_max_as_the_brokers_do()
    {
        var random = new Random(42);
        for (var i = 0; i < 5_000; i++)
        {
            var text = string.Concat(random.GetItems<string>(["0", "7", "99999", "s", "ms", "m", "-", " ", "."], random.Next(5)));
            Assert.Equal(TimeText.Read(text), RpoRules.MaxOf(new Dictionary<string, string> { ["rpo.max"] = text }));
        }
    }

    [Fact]
    public void A_fork_is_not_appended_while_its_own_replica_would_have_to_confirm_that()
    {
        var fork = new TopicFork(new("us"), 2, "orders.fork", [new(0, 0, 1)]) { InTopic = "orders" };
        Assert.Null(GuardRules.WhyNotAppended(_ledger.Orders with { Forks = [fork] }));
        _ledger.SetRpo("0");
        Assert.NotNull(GuardRules.WhyNotAppended(_ledger.Orders with { Forks = [fork] }));
        Assert.Null(GuardRules.WhyNotAppended(_ledger.Orders with { Forks = [fork], Mirrors = [new("us"), new("ap")] }));
    }

    [Fact]
    public void A_commit_in_a_lost_home_stays_in_doubt_after_the_region_is_removed()
    {
        FailOverToUs();
        _ledger.Do(new FederationCommand.RemoveRegion("eu", null, AcceptsLoss: true));

        Assert.Empty(_ledger.Orders.Cuts);
        Assert.True(_ledger.Orders.MayHaveLostRecordsOf(new("eu"), begunMs: 0));
    }

    [Fact]
    public void After_a_lost_home_has_truncated_only_its_earlier_transactions_are_in_doubt()
    {
        FailOverToUs();
        _ledger.Do(new FederationCommand.NoteRejoined("demo", "orders", new("eu"), _ledger.Orders.FencingEpoch));
        var truncatedMs = _ledger.Orders.TruncatedMs!.Value;

        Assert.True(_ledger.Orders.MayHaveLostRecordsOf(new("eu"), begunMs: truncatedMs - 1));
        Assert.False(_ledger.Orders.MayHaveLostRecordsOf(new("eu"), begunMs: truncatedMs + 1));
        Assert.False(_ledger.Orders.MayHaveLostRecordsOf(new("us"), begunMs: truncatedMs - 1));
    }

    [Fact]
    public void A_new_home_on_Kafka_gathers_the_committed_records_between_other_transactions()
    {
        byte[][] log = [Record(1), Record(2), Marker(1, false), Record(1), Record(-1), Marker(1, true), Record(1)];
        log.Index().ToList().ForEach(static batch => RecordBatch.PatchOffsets(batch.Item, batch.Index, 0));
        var committed = new CommittedRange();
        Assert.Empty(log.SelectMany(batch => committed.Scan(batch)));
        Assert.Equal(6, committed.OpenFrom);

        var copy = RebuiltBatches.Split(log[..6].Select(batch => committed.Filter(batch, end: 0)));
        Assert.Equal([0L, 1, 2, 3, 4, 5], copy.Select(static batch => new RecordBatchHeader(batch.Span).BaseOffset));
        Assert.Equal([true, true, true, false, false, true], copy.Select(static batch => new RecordBatchHeader(batch.Span).IsControl));

        static byte[] Marker(long producer, bool commits) => new TransactionMarker(commits, 0).ToBatch(producer, 0, 0);

        static byte[] Record(long producer)
        {
            var batch = new RecordBatchBuilder { ProducerId = producer, IsTransactional = producer >= 0 };
            batch.Append(0, new byte[1], new byte[1]);
            return batch.Build();
        }
    }

    private void FailOverToUs()
    {
        _ledger.Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us"));
        _ledger.Do(new FederationCommand.NoteFenced("demo", "orders", _ledger.Orders.FencingEpoch, [7, 7]) { IsFailover = true });
        _ledger.Do(new FederationCommand.NotePromoted("demo", "orders", new("us"), _ledger.Orders.FencingEpoch, [7, 7]));
    }
}

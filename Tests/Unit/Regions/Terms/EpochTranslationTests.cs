using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Federation.Core.Terms;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Homes;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Terms;

/// <summary>
/// The topic orders has failed over from eu to us at the offsets 5 and 7. Only ap has followed, with its mirror on Apache Kafka.
/// </summary>
public sealed class EpochTranslationTests
{
    private const int BatchBytes = RecordBatchHeader.SizeBytes;
    private const string Name = "demo.orders";

    private static readonly Guid IdInAp = new("00000000-0000-0000-0000-0000000000aa");

    private readonly OrdersLedger _ledger = new();
    private readonly int _before;
    private readonly int _after;

    public EpochTranslationTests()
    {
        _ledger.Do(new FederationCommand.NoteKafkaReplica("demo", "orders", OrdersId, 1, Ap, IdInAp, IsFilling: false));
        _before = Fetch(Ap, Name, Guid.Empty)[0];
        _ledger.FailOver(Us, [5, 7]);
        _ledger.Report([5, 7], Ap);
        _after = Fetch(Ap, Name, Guid.Empty)[0];
    }

    [Fact]
    public void Batches_name_their_term_whether_a_fetch_has_names_or_ids()
    {
        Assert.Equal((1, 2), (HomeEpochs.FencingEpochOf(_before), HomeEpochs.FencingEpochOf(_after)));
        Assert.Equal([_after, _after], Fetch(Ap, "", IdInAp));
        Assert.Equal([0, 0], Fetch(Ap, "demo.other", Guid.Empty));
    }

    [Fact]
    public void So_do_those_that_a_broker_in_the_same_process_passes_as_a_file() =>
        Assert.Equal([_after, _after], Fetch(Ap, Name, Guid.Empty, isFile: true));

    [Fact]
    public void Messages_of_older_formats_keep_their_checksums() => Assert.Equal([0, 0], Fetch(Ap, Name, Guid.Empty, magic: 1));

    [Fact]
    public void Until_all_gateways_are_upgraded_they_show_the_clusters_epochs() =>
        Assert.Equal([0, 0], Fetch(Ap, Name, Guid.Empty, isUpgraded: false));

    [Fact]
    public void A_topic_that_has_never_been_on_Apache_Kafka_needs_no_translation()
    {
        var ours = new OrdersLedger();
        ours.FailOver(Us, [5, 7]);
        Assert.All([Eu, Us, Ap], region => Assert.True(new TenantEpochs(ours.Image, "demo", region, isUpgraded: true).IsEmpty));
    }

    [Fact]
    public void A_fetch_with_the_epoch_of_its_last_record_learns_of_the_truncation()
    {
        (long?, int) Ask(long offset, int epoch)
        {
            var fetch = new FetchRequest { Topics = [new() { TopicId = IdInAp }] };
            fetch.Topics[0].Partitions.Add(new() { Partition = 1, FetchOffset = offset, LastFetchedEpoch = epoch });
            var diverged = Gateway(Ap).TakeLastEpochs(fetch);
            return (diverged?[0].Partitions[0].DivergingEpoch.EndOffset, fetch.Topics[0].Partitions[0].LastFetchedEpoch);
        }

        Assert.Equal([(7, -1), (null, -1), (null, -1)], [Ask(9, _before), Ask(7, _before), Ask(9, _after)]);
    }

    [Fact]
    public void A_commit_ends_with_its_term_and_the_cluster_gets_no_epoch_that_it_does_not_know()
    {
        var commit = new TxnOffsetCommitRequest { Topics = [new() { Name = Name }] };
        commit.Topics[0].Partitions = [.. new[] { _after, -1 }.Select(static epoch => Offset(epoch))];
        Assert.False(Gateway(Ap).HasLostInput(commit, static name => name));
        commit.Topics[0].Partitions.Add(Offset(_before));
        Assert.True(Gateway(Ap).HasLostInput(commit, static name => name));

        Gateway(Ap).ToCluster(commit);
        Assert.Equal([(9, -1), (9, -1), (5, -1)],
            commit.Topics[0].Partitions.Select(static p => (p.CommittedOffset, p.CommittedLeaderEpoch)));

        static TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic.TxnOffsetCommitRequestPartition Offset(int epoch) =>
            new() { CommittedOffset = 9, CommittedLeaderEpoch = epoch };
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Members_get_the_epochs_of_commits_only_where_records_have_them(bool isUpgraded)
    {
        var answer = new OffsetFetchResponse { Groups = [new() { Topics = [new() { Name = Name }, new() { Name = "demo.other" }] }] };
        answer.Groups[0].Topics.ForEach(static topic => topic.Partitions.Add(new() { CommittedLeaderEpoch = 7 }));
        Gateway(Ap, isUpgraded).ToTenant(answer);
        Assert.Equal([-1, 7], answer.Groups[0].Topics.Select(static topic => topic.Partitions[0].CommittedLeaderEpoch));
    }

    [Fact]
    public void A_consumer_of_the_present_term_waits_in_a_region_that_has_yet_to_truncate()
    {
        var answer = new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset { EndOffset = 9 };
        Gateway(Eu).Complete(Name, answer, _after, mayBeAhead: false);
        Assert.Equal(ErrorCode.OffsetNotAvailable, (ErrorCode)answer.ErrorCode);
    }

    /// <summary>The gateway has missed the end of a switch, and the consumer has read up to 43 in its new region.</summary>
    [Theory]
    [InlineData(true, 2, Term.NotTruncated)]
    [InlineData(true, 1, 5)]
    [InlineData(false, 2, 38)]
    public void A_mirror_that_lags_sends_a_leaving_consumer_back_only_for_a_failover(bool isLeaving, long readInFencingEpoch, long end)
    {
        var ours = new OrdersLedger();
        ours.FailOver(Us, [5, 7]);
        ours.Report([5, 7], Ap);
        var asked = HomeEpochs.FirstLeaderEpochOf(readInFencingEpoch);
        var answer = new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset { LeaderEpoch = asked, EndOffset = 38 };
        new EpochTranslation(Arrival.None, new(ours.Image, "demo", Ap, isUpgraded: true)).Complete(Name, answer, asked, isLeaving);
        Assert.Equal(end, answer.EndOffset);
    }

    /// <summary>The log of ap has the leader epoch 4 up to offset 9, and none of epoch 5 any more.</summary>
    [Theory]
    [InlineData(5, 5)]
    [InlineData(4, 9)]
    public void A_consumer_whose_records_were_replaced_by_those_of_an_earlier_epoch_goes_back_to_the_term(int epoch, long end)
    {
        var ours = new OrdersLedger();
        ours.FailOver(Us, [5, 7]);
        ours.Report([5, 7], Ap);
        var answer = new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset { LeaderEpoch = 4, EndOffset = 9 };
        new EpochTranslation(Arrival.None, new(ours.Image, "demo", Ap, isUpgraded: true)).Complete(Name, answer, epoch, mayBeAhead: false);
        Assert.Equal(end, answer.EndOffset);
    }

    [Fact]
    public void The_cluster_is_asked_with_the_ledgers_fencing_epoch_if_the_terms_will_answer()
    {
        Assert.Equal(
            (HomeEpochs.LabelOf(2, slot: 0), -1, 7),
            (Gateway(Us).ToQuestion(Name, _before), Gateway(Us).ToQuestion(Name, -1), Gateway(Us).ToQuestion("demo.other", 7)));
    }

    [Fact]
    public void Only_a_position_that_the_topic_is_known_to_have_reached_waits_for_a_mirror()
    {
        bool Waits(RegionId region, long offset) =>
            new ReplicaEpochs(_ledger.Image, _ledger.Orders, "demo", region, true).MayArrive(1, offset);
        Assert.Equal((true, false, false, true), (Waits(Ap, 7), Waits(Ap, 8), Waits(Us, 7), Waits(Eu, 8)));
    }

    [Fact]
    public void A_session_ends_with_a_term_but_not_with_other_changes()
    {
        var before = new TenantEpochs(_ledger.Image, "demo", Ap, isUpgraded: true);
        _ledger.Report([5, 7], Eu);
        Assert.True(new TenantEpochs(_ledger.Image, "demo", Ap, isUpgraded: true).Continues(before));
        _ledger.FailOver(Eu, [8, 8]);
        _ledger.Report([8, 8], Ap);
        Assert.False(new TenantEpochs(_ledger.Image, "demo", Ap, isUpgraded: true).Continues(before));
    }

    private EpochTranslation Gateway(RegionId region, bool isUpgraded = true) =>
        new(Arrival.None, new(_ledger.Image, "demo", region, isUpgraded));

    /// <summary>The epochs that a client gets for two batches, after which the answer ends within a third one.</summary>
    private int[] Fetch(RegionId region, string name, Guid id, byte magic = 2, bool isUpgraded = true, bool isFile = false)
    {
        var batch = new byte[BatchBytes];
        (batch[11], batch[16]) = (BatchBytes - RecordBatchHeader.LengthOverheadBytes, magic);
        RecordBatch.WriteCrc(batch);
        byte[] bytes = [.. batch, .. batch, .. batch[..14]];
        using var file = new InPieces(bytes);
        var answer = new FetchResponse { Responses = [new() { Topic = name, TopicId = id }] };
        answer.Responses[0].Partitions.Add(new() { Records = isFile ? new(file) : new(bytes) });
        Gateway(region, isUpgraded).ToTenant(answer);

        var sent = answer.Responses[0].Partitions[0].Records.Memory.ToArray();
        Assert.Equal((bytes.Length, true), (sent.Length, RecordBatch.HasValidCrc(sent.AsSpan(0, BatchBytes))));
        return [.. sent.Chunk(BatchBytes).Take(2).Select(static one => new RecordBatchHeader(one).PartitionLeaderEpoch)];
    }

    private sealed class InPieces(byte[] bytes) : IExternalBytes
    {
        public int LengthBytes => bytes.Length;

        public int CopyTo(int offset, Span<byte> destination)
        {
            var piece = bytes.AsSpan(offset, Math.Min(50, destination.Length));
            piece.CopyTo(destination);
            return piece.Length;
        }

        public void Dispose()
        {
        }
    }
}

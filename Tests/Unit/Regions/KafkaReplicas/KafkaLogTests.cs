using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Mirroring;

namespace Tests.Unit.KafkaReplicas;

/// <summary>Appends to Apache Kafka: their limits, and what late requests and other writers do to them.</summary>
public sealed class KafkaLogTests
{
    private readonly KafkaModel _model = new();
    private readonly RegionMachine _machine = new(new("eu"), 4);
    private readonly KafkaTopic _topic = new("demo.orders");
    private readonly ModelLog _stored;
    private readonly KafkaLog _log;

    // While this is not null, it gets the requests with markers, and they have no answer.
    private List<KafkaCall>? _delayed;

    public KafkaLogTests() => (_stored, _log) = (_model.Create(_topic.Name, 1).Logs[0], new(_machine, _topic, 0));

    [Fact]
    public void A_gap_may_need_more_markers_than_one_producer_id_has()
    {
        Assert.Null(Append(offset: 40_000, logStart: 0));
        Assert.Equal((40_000, 1), (_stored.Entries[^1].Offset, _stored.Entries[^1].Value));
    }

    [Fact]
    public void A_cluster_that_refuses_markers_gets_no_record_at_a_wrong_offset()
    {
        _model.RefusesMarkers = true;
        Assert.Contains("the cluster refuses WriteTxnMarkers", Append(offset: 3, logStart: 0), StringComparison.Ordinal);
        Assert.Equal((ErrorCode.PolicyViolation, 0), (_log.Error, _stored.End));
        Assert.Null(Append(offset: 0, logStart: 0));
    }

    [Fact]
    public void No_marker_follows_a_record_that_another_process_has_copied_before_the_home_deleted_it()
    {
        var other = new KafkaLog(_machine, _topic, 0);
        Assert.Null(Append(offset: 0, logStart: 0));
        Assert.Null(Append(offset: 1, logStart: 0, other, from: 1));
        Assert.Equal("it ends at offset 2 instead of 1", Append(offset: 2, logStart: 2, from: 1));
        Assert.Equal(2, _stored.End);
    }

    [Fact]
    public void A_batch_that_Kafka_takes_for_a_repeated_one_does_not_count_as_written()
    {
        Assert.Null(Append(offset: 0, logStart: 0));
        Assert.Null(Append(offset: 1, logStart: 0, new KafkaLog(_machine, _topic, 0), from: 1));
        Assert.Equal("another request has written the records from offset 1 on", Append(offset: 1, logStart: 0, from: 1));
    }

    [Fact]
    public void A_record_that_a_clients_write_has_shifted_stops_the_mirror()
    {
        Assert.Null(Append(offset: 0, logStart: 0));
        _stored.Produce(ModelLog.BatchOf([(2, 2)], new()));
        Assert.EndsWith("the record of offset 1 has got offset 2", Append(offset: 1, logStart: 0, from: 1), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(new long[] { 1 }, true)]
    [InlineData(new long[] { 1, 2 }, true)]
    [InlineData(new long[] { 9, 2 }, false)]
    [InlineData(new long[] { 1, 9 }, false)]
    [InlineData(new long[] { 1, 2, 3, 4 }, false)]
    public void A_clients_records_stop_the_mirror_unless_the_home_has_them_at_the_same_offsets(long[] written, bool continues)
    {
        _stored.Produce(ModelLog.BatchOf(written.Select(static value => (value, 1L)), new()));
        var home = new KafkaAppend([ModelLog.BatchOf([(1, 1), (2, 1), (3, 1)], new())], From: 0, LogStart: 0);
        Assert.NotNull(Append(home));
        Assert.Equal(continues, Append(home with { From = written.Length }) is null);
        Assert.Equal(continues ? [1, 2, 3] : written, _stored.Entries.Select(static entry => entry.Value));
    }

    [Fact]
    public void Markers_that_arrive_after_their_repetition_take_no_offsets()
    {
        var late = _delayed = [];
        Assert.NotNull(Append(offset: 3, logStart: 0));
        _delayed = null;
        Assert.Null(Append(offset: 3, logStart: 0, new KafkaLog(_machine, _topic, 0)));
        late[0].SendWith(_model);
        Assert.Equal(4, _stored.End);
    }

    [Theory]
    [InlineData(0, "the mirror on Apache Kafka has another record at offset 0")]
    [InlineData(1, null)]
    public void A_last_record_that_the_home_lacks_stops_the_mirror_unless_the_home_has_deleted_it(long logStart, string? failure)
    {
        Assert.Null(Append(offset: 0, logStart: 0));
        Assert.Equal(failure, Append(offset: 2, logStart, new KafkaLog(_machine, _topic, 0), from: 1, coversLastOffset: true));
    }

    [Theory]
    [InlineData(1, null)]
    [InlineData(2, "the mirror on Apache Kafka has another record at offset 0")]
    public void The_record_before_a_last_marker_is_compared(int value, string? failure)
    {
        Assert.Null(Append(new([ModelLog.BatchOf([(1, 1)], new()), MirrorDriver.Marker(1)], From: 0, LogStart: 0)));
        Assert.Equal(failure, Append(new([ModelLog.BatchOf([(1, value)], new()), MirrorDriver.Marker(1)], From: 2, LogStart: 0)));
    }

    [Fact]
    public void A_last_record_in_tiered_storage_is_compared_too()
    {
        _stored.Produce(ModelLog.BatchOf([(2, 2)], new()));
        _model.Downloads = 1;
        Assert.Equal("the mirror on Apache Kafka has another record at offset 0", Append(offset: 0, logStart: 0, from: 1));
    }

    [Theory]
    [InlineData(Limits.MaxKafkaGap + 1, 0)]
    [InlineData(Limits.MaxKafkaLogStart + 1, Limits.MaxKafkaLogStart + 1)]
    public void Too_many_offsets_are_refused_before_anything_is_written(long offset, long logStart)
    {
        Assert.Contains("at most", Append(offset, logStart), StringComparison.Ordinal);
        Assert.Equal((ErrorCode.PolicyViolation, 0), (_log.Error, _stored.End));
    }

    /// <summary>Appends one record. Returns why that has failed, or null.</summary>
    private string? Append(long offset, long logStart, KafkaLog? log = null, long from = 0, bool coversLastOffset = false)
    {
        var batch = ModelLog.BatchOf([(1, 1)], new() { BaseOffset = offset });
        return Append(new([batch], from, logStart) { CoversLastOffset = coversLastOffset, IsHidden = true }, log);
    }

    private string? Append(KafkaAppend records, KafkaLog? log = null)
    {
        var append = RegionCall.All.One((log ?? _log).Append(records)) with { MayFail = true };
        var (outbox, calls) = (new Outbox<RegionCall>(), new Queue<KafkaCall>());
        _machine.Start([_topic.Find(), append]);
        KafkaCall? call = null;
        do
        {
            var isLate = _delayed is not null && call is KafkaCall<WriteTxnMarkersRequest, WriteTxnMarkersResponse>;
            _delayed?.AddRange(isLate ? [call!] : []);
            var (answer, failure) = isLate ? (null, new RegionFailure("no answer")) : (call?.SendWith(_model), (RegionFailure?)null);
            _machine.Step(new(FederationImage.Empty, null, call, answer, failure), default, outbox);
            foreach (var next in outbox.Effects)
            {
                calls.Enqueue((KafkaCall)next);
            }

            outbox.Clear();
        }
        while (calls.TryDequeue(out call));
        return append.Failure?.Message;
    }
}

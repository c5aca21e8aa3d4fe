using System.Text;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.LogCopies;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>
/// The fork of a compacted topic. Each word is a batch with one record: "a=1" a value, "a" a tombstone, "+a=1" a value in a transaction,
/// and "commit" and "abort" its end.
/// </summary>
public sealed class KeyMergeTests
{
    private readonly List<byte[]> _topic = [];

    [Theory]
    [InlineData("a=1 b=1 c=1 a=2 d", "b=9 c", "", "a=2 d")]
    [InlineData("a=1 b=1", "+a=9 abort +b=9 commit", "", "a=1")]
    [InlineData("a=1 +a=2 +b=2 abort +c=1 commit +d=1", "", "", "a=1 c=1")]
    [InlineData("a=1 b=1", "", "a=9", "b=1")]
    [InlineData("a=1 b=1", "+a=9", "commit", "b=1")]
    [InlineData("a=1 b=1", "+a=9", "abort", "a=1 b=1")]
    public void The_topic_gets_the_last_value_of_each_key_that_was_not_written_since(
        string fork, string topic, string meanwhile, string added)
    {
        Write(topic);
        var before = _topic.Count + Words(meanwhile).Length;
        Assert.Equal(Words(added).Length, Merge(fork, meanwhile).Appended);
        Assert.Equal(Words(added), _topic.Skip(before).SelectMany(RecordsOf));
        Assert.Equal(0, Merge(fork, meanwhile: "").Appended);
    }

    private static string[] Words(string text) => text.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static byte[] BatchOf(string word, int offset)
    {
        if (word is "commit" or "abort")
        {
            var marker = new TransactionMarker(word == "commit", 0).ToBatch(7, 0, 1_000);
            RecordBatch.PatchOffsets(marker, offset, 0);
            return marker;
        }

        var (parts, isOpen) = (word.TrimStart('+').Split('=').Select(Encoding.UTF8.GetBytes).ToList(), word.StartsWith('+'));
        var batch = new RecordBatchBuilder { BaseOffset = offset, ProducerId = isOpen ? 7 : -1, IsTransactional = isOpen };
        batch.Append(1_000, parts[0], parts.ElementAtOrDefault(1));
        return batch.Build();
    }

    private static List<string> RecordsOf(byte[] batch)
    {
        var words = new List<string>();
        using var record = new RecordReader(batch);
        while (record.MoveNext())
        {
            var value = record.Value.IsNull ? "" : $"={Encoding.UTF8.GetString(record.Value.Span)}";
            words.Add(Encoding.UTF8.GetString(record.Key.Span) + value);
        }

        return words;
    }

    private long End() => _topic.Count == 0 ? 0 : new RecordBatchHeader(_topic[^1]).NextOffset;

    private void Write(string words) => Array.ForEach(Words(words), word => _topic.Add(BatchOf(word, (int)End())));

    /// <param name="meanwhile">Producers write this after the procedure has read the topic for the first time.</param>
    private ReconciledRange Merge(string fork, string meanwhile)
    {
        var (ledger, driver) = (new OrdersLedger(new() { ["cleanup.policy"] = "compact" }), new MachineDriver(Eu));
        var (range, appends, result) = (new OffsetRange(0, 0, Words(fork).Length), 0, default(ReconciledRange));
        byte[] kept = [.. Words(fork).Select(BatchOf).SelectMany(static batch => batch)];
        driver.Machine.Start(new ForkMerge(driver.Machine, ledger.Orders, new(Eu, 2, "fork", [range]), range).Run(done => result = done));
        driver.Run(ledger, seconds: 1, call => call switch
        {
            KafkaCall<MetadataRequest, MetadataResponse> => new MetadataResponse
            {
                Brokers = [new() { NodeId = 1, Host = "broker", Port = 9092 }],
                Topics = [new() { Name = "demo.orders", TopicId = OrdersId, Partitions = [new() { LeaderId = 1 }] }],
            },
            KafkaCall<FetchRequest, FetchResponse> => Fetch(),
            ForkMerge.ReadFork read => (kept, read.Offset),
            KafkaCall<MirrorAppendRequest, MirrorAppendResponse> append =>
                Append(append.Request.Partitions[0], ++appends == 2 ? meanwhile : ""),
            _ => (object?)null,
        });
        return Assert.IsType<ReconciledRange>(result);
    }

    private FetchResponse Fetch()
    {
        var response = new FetchResponse { Responses = [new()] };
        byte[] records = [.. _topic.SelectMany(static batch => batch)];
        response.Responses[0].Partitions.Add(new() { HighWatermark = End(), LastStableOffset = End(), Records = new(records) });
        return response;
    }

    private MirrorAppendResponse Append(MirrorAppendRequest.PartitionBatches asked, string before)
    {
        Write(before);
        var isRefused = asked.ExpectedEnd >= 0 && asked.ExpectedEnd != End();
        if (!isRefused && asked.Records.Memory.ToArray() is [_, ..] batch)
        {
            RecordBatch.PatchOffsets(batch, End(), 0);
            _topic.Add(batch);
        }

        var error = isRefused ? ErrorCode.OffsetOutOfRange : ErrorCode.None;
        return new() { Partitions = [new() { ErrorCode = (short)error, LogEndOffset = End() }] };
    }
}

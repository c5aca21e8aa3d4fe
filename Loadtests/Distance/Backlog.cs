using System.Net.Sockets;
using System.Text;
using Confluent.Kafka;
using Loadtests.Load;
using Loadtests.Scenarios;
using Protocol.Transport;
using Protocol.Wire.Messages;

namespace Loadtests.Distance;

/// <summary>A topic with uncompressed JSON, as one region's gateway shows it.</summary>
internal sealed class Backlog(Listener gateway, DistanceOptions options) : IAsyncDisposable
{
    public const string Topic = "history";

    private const int RecordBytes = 1000;
    private const short ListOffsetsVersion = 7;

    // Values repeat only after more bytes than a link compresses together. A prime, so that each partition gets all of them.
    private const int DistinctValues = 20_011;

    private readonly long _records = (long)(options.Megabytes * 1e6 / RecordBytes);
    private FrameClient? _client;

    /// <summary>Writes the records. Throws <see cref="LoadException"/> if some are not acknowledged.</summary>
    public async Task FillAsync()
    {
        var (random, values) = (new Random(1), new byte[DistinctValues][]);
        var config = ClientSettings.Producer(gateway.Clients, lingerMs: 20);
        (config.EnableDeliveryReports, config.BatchSize) = (false, 256 * 1024);
        using var producer = new ProducerBuilder<Null, byte[]>(config).Build();
        for (var i = 0L; i < _records; i++)
        {
            var value = values[i % DistinctValues] ??= Json(random);
            producer.Produce(new TopicPartition(Topic, (int)(i % options.Partitions)), new() { Value = value });
            if ((i % 50_000 == 0 || i == _records - 1) && producer.Flush(TimeSpan.FromMinutes(2)) > 0)
            {
                break;
            }
        }

        if (!await IsCompleteAsync().ConfigureAwait(false))
        {
            throw new LoadException("the backlog could not be written");
        }
    }

    /// <summary>Whether consumers can read all records. False while the region does not answer.</summary>
    public async Task<bool> IsCompleteAsync()
    {
        var request = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = Topic }] };
        for (var partition = 0; partition < options.Partitions; partition++)
        {
            request.Topics[0].Partitions.Add(new() { PartitionIndex = partition, Timestamp = -1 });
        }

        try
        {
            _client ??= await ClientSettings.ConnectAsync(gateway).ConfigureAwait(false);
            using var reply = await _client.CallAsync<ListOffsetsRequest, ListOffsetsResponse>(request, ListOffsetsVersion)
                .ConfigureAwait(false);

            // Leaves the connection's event loop.
            await Task.Yield();
            var ends = reply.Message.Topics.SelectMany(static topic => topic.Partitions);
            return ends.Sum(static end => end.ErrorCode == 0 ? end.Offset : 0) == _records;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            await DisposeAsync().ConfigureAwait(false);
            return false;
        }
    }

    public ValueTask DisposeAsync() => Interlocked.Exchange(ref _client, null)?.DisposeAsync() ?? default;

    private static byte[] Json(Random random)
    {
        string[] states = ["created", "paid", "packed", "shipped", "returned"];
        var json = new StringBuilder("[");
        while (true)
        {
            var order = $$"""{"order":"{{random.GetHexString(12)}}","customer":{{random.Next(100_000)}},"cents":{{random.Next(50_000)}},"""
                + $$"""
                    "currency":"EUR","state":"{{states[random.Next(states.Length)]}}","time":{{1_800_000_000 + random.Next(3600)}}},
                    """;
            if (json.Length + order.Length > RecordBytes)
            {
                json[^1] = ']';
                return Encoding.ASCII.GetBytes(json.ToString().PadRight(RecordBytes));
            }

            json.Append(order);
        }
    }
}

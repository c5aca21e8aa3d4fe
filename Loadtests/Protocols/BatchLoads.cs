using System.Diagnostics;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loadtests.Bench;
using Loadtests.Load;
using Loadtests.Registry;
using Loadtests.Scenarios;
using Protocol.Contracts.Records;

namespace Loadtests.Protocols;

/// <summary>
/// Writes batches as fast as possible in each protocol. All loads have the same number of unanswered requests, and each batch goes to one partition. The clients do as little
/// as they can, because they share the processors with the server. Each method returns records per second, and throws if a record is not stored.
/// </summary>
internal sealed class BatchLoads(BenchRegion region, ProtocolsBenchOptions options)
{
    public const int Records = 100;
    public const int Partitions = 6;
    public const int InFlight = Connections * InFlightOfConnection;

    private const int Connections = 2;

    /// <summary>What an idempotent Kafka producer may have.</summary>
    private const int InFlightOfConnection = 5;

    private readonly byte[] _value = ClientSettings.Incompressible(options.ValueBytes);

    public Task<double> KafkaAsync(string topic) => CountAsync(Connections, async (stored, stop) =>
    {
        var hasFailed = false;
        await using var producer = await BatchProducer.ConnectAsync(new(region.Open), topic, Partitions, options.ValueBytes, new(1), (_, _, isStored) =>
        {
            hasFailed |= !isStored;
            stored();
        }).ConfigureAwait(false);
        await Task.Factory.StartNew(
            () =>
            {
                while (!stop.IsCancellationRequested)
                {
                    producer.Send(0, Records);
                }

                producer.Drain();
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).ConfigureAwait(false);
        Check(!hasFailed, "the Kafka protocol");
    });

    public Task<double> GrpcAsync(string topic) => CountAsync(Connections, async (stored, stop) =>
    {
        using var channel = GrpcChannel.ForAddress(region.GrpcUrl);
        var (service, requests) = (new RecordService.RecordServiceClient(channel), GrpcRequests(topic));
        await Task.WhenAll(Enumerable.Range(0, InFlightOfConnection).Select(async first =>
        {
            for (var turn = first; !stop.IsCancellationRequested; turn++)
            {
                await service.ProduceAsync(requests[turn % Partitions], cancellationToken: CancellationToken.None).ConfigureAwait(false);
                stored();
            }
        })).ConfigureAwait(false);
    });

    public Task<double> GrpcStreamAsync(string topic) => CountAsync(Connections, async (stored, stop) =>
    {
        using var channel = GrpcChannel.ForAddress(region.GrpcUrl);
        using var call = new RecordService.RecordServiceClient(channel).ProduceStream(cancellationToken: CancellationToken.None);
        var requests = GrpcRequests(topic);
        for (var turn = 0; !stop.IsCancellationRequested; turn++)
        {
            if (turn >= InFlightOfConnection)
            {
                Check(await call.ResponseStream.MoveNext(CancellationToken.None).ConfigureAwait(false) && call.ResponseStream.Current.Error is null, "ProduceStream");
                stored();
            }

            await call.RequestStream.WriteAsync(requests[turn % Partitions], CancellationToken.None).ConfigureAwait(false);
        }

        await call.RequestStream.CompleteAsync().ConfigureAwait(false);
        await call.ResponseStream.ReadAllAsync(CancellationToken.None).CountAsync(CancellationToken.None).ConfigureAwait(false);
    });

    /// <summary>The format `binary` of Confluent's REST Proxy v2.</summary>
    public Task<double> HttpAsync(string topic)
    {
        var body = Encoding.ASCII.GetBytes($$"""{"records":[{{string.Join(',', Enumerable.Repeat($"{{\"value\":\"{Convert.ToBase64String(_value)}\"}}", Records))}}]}""");
        var requests = Enumerable.Range(0, Partitions)
            .Select(partition => HttpConnection.Post($"/kafka/topics/{topic}/partitions/{partition}", "application/vnd.kafka.binary.v2+json", body)).ToList();
        return CountAsync(InFlight, (stored, stop) => Task.Factory.StartNew(
            () =>
            {
                using var http = new HttpConnection(new Uri(region.Url).Port);
                for (var turn = Random.Shared.Next(Partitions); !stop.IsCancellationRequested; turn++)
                {
                    // The status is also 200 if only some records are refused.
                    var (status, answer) = http.Ask(requests[turn % Partitions]);
                    Check(status == 200 && answer.Span.Count("\"error_code\":null"u8) == Records, "HTTP");
                    stored();
                }
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default));
    }

    private static void Check(bool isStored, string protocol)
    {
        if (!isStored)
        {
            throw new LoadException($"a batch was not stored over {protocol}");
        }
    }

    private List<ProduceRequest> GrpcRequests(string topic) =>
    [
        .. Enumerable.Range(0, Partitions).Select(partition =>
            new ProduceRequest { Topic = topic, Records = { Enumerable.Repeat(new NewRecord { Partition = partition, Value = ByteString.CopyFrom(_value) }, Records) } }),
    ];

    /// <param name="client">Writes until it is stopped, and calls its action for each stored batch.</param>
    private async Task<double> CountAsync(int clients, Func<Action, CancellationToken, Task> client)
    {
        var batches = 0L;
        using var stop = new CancellationTokenSource();
        var running = Task.WhenAll(Enumerable.Range(0, clients).Select(_ => Task.Run(() => client(() => Interlocked.Increment(ref batches), stop.Token))));
        await Task.Delay(options.WarmUp).ConfigureAwait(false);
        var (before, since) = (Interlocked.Read(ref batches), Stopwatch.GetTimestamp());
        await Task.Delay(options.Measured).ConfigureAwait(false);
        var perSecond = (Interlocked.Read(ref batches) - before) * Records / Stopwatch.GetElapsedTime(since).TotalSeconds;
        await stop.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        return perSecond;
    }
}

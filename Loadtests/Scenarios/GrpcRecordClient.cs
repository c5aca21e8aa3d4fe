using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Protocol.Contracts.Records;

namespace Loadtests.Scenarios;

/// <summary>Writes each record with a call of Produce, and reads with Read.</summary>
internal sealed class GrpcRecordClient : IRecordClient
{
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(60);

    private readonly GrpcChannel _channel;
    private readonly RecordService.RecordServiceClient _service;
    private readonly string _topic;
    private string _from = "earliest";

    private GrpcRecordClient(GrpcChannel channel, string topic) => (_channel, _service, _topic) = (channel, new(channel), topic);

    /// <summary>Asks the region for the address of its gRPC service. Throws <see cref="LoadException"/> if it has none.</summary>
    /// <param name="http">A client of the region's HTTP address. It also carries the calls, with its credential, and is disposed with the result.</param>
    public static async Task<IRecordClient> ConnectAsync(HttpClient http, string topic, CancellationToken cancel)
    {
        try
        {
            using var answer = await http.GetAsync("/kafka/endpoints", cancel).WaitAsync(AnswerLimit, cancel).ConfigureAwait(false);
            await LoadTarget.CheckAsync(answer, $"{http.BaseAddress}", cancel).ConfigureAwait(false);
            var endpoints = JsonElement.Parse(await answer.Content.ReadAsStringAsync(cancel).ConfigureAwait(false));
            return endpoints.TryGetProperty("grpc", out var grpc) && grpc.GetString() is { } address
                ? new GrpcRecordClient(GrpcChannel.ForAddress(address, new() { HttpClient = http, DisposeHttpClient = true }), topic)
                : throw new LoadException($"the region at {http.BaseAddress} does not serve gRPC: its configuration needs http.listeners.grpc");
        }
        catch (Exception e)
        {
            http.Dispose();
            if (e is TimeoutException or JsonException)
            {
                throw new LoadException($"{http.BaseAddress} did not name its gRPC address: {e.Message}", e);
            }

            throw;
        }
    }

    public async Task<string?> WriteAsync(byte[] value, CancellationToken cancel)
    {
        try
        {
            var request = new ProduceRequest { Topic = _topic, Records = { new NewRecord { Value = UnsafeByteOperations.UnsafeWrap(value) } } };
            await _service.ProduceAsync(request, cancellationToken: cancel).ConfigureAwait(false);
            return null;
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            return $"{e.StatusCode}";
        }
    }

    public async Task FollowAsync(Action<ReadOnlySpan<byte>> arrived, CancellationToken cancel)
    {
        try
        {
            using var call = _service.Read(new() { Topic = _topic, From = _from, Follow = true }, cancellationToken: cancel);
            await foreach (var response in call.ResponseStream.ReadAllAsync(cancel).ConfigureAwait(false))
            {
                foreach (var record in response.Records)
                {
                    arrived(record.Value.Span);
                }

                _from = response.Cursor;
            }
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException)
        {
            // If a record never arrives, its iteration fails.
        }
    }

    public void Dispose() => _channel.Dispose();
}

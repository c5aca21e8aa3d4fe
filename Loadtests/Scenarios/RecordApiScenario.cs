using System.Diagnostics;
using Loadtests.Load;

namespace Loadtests.Scenarios;

/// <summary>Applications without a Kafka client write single records over HTTP or gRPC, and another one in the same region follows the topic.</summary>
public sealed class RecordApiScenario : IScenario
{
    /// <summary>Writing a record until it is acknowledged.</summary>
    public const string Produce = "produce";

    /// <summary>From writing a record until the reader receives it.</summary>
    public const string EndToEnd = "end-to-end";

    private readonly LoadTarget _target;
    private readonly int _partitions;
    private readonly string _topic;
    private readonly byte[] _value;
    private readonly Func<string, CancellationToken, Task<IRecordClient>> _connect;
    private IRecordClient? _client;
    private Arrivals? _arrivals;
    private long _number;

    private RecordApiScenario(LoadTarget target, LoadOptions options, string name, Func<string, CancellationToken, Task<IRecordClient>> connect) =>
        (_target, _partitions, _topic, _value, _connect) = (target, options.Partitions, LoadTopics.New(name), ClientSettings.Incompressible(options.ValueBytes), connect);

    public IReadOnlyList<Promise> Promises { get; } = [new(Produce, P99Below: 10), new(EndToEnd, P99Below: 50)];

    /// <summary>One request for each record, and server-sent events.</summary>
    public static RecordApiScenario Http(LoadTarget target, LoadOptions options) =>
        new(target, options, "http", (topic, _) => Task.FromResult<IRecordClient>(new HttpRecordClient(target.TenantHttp(), topic)));

    /// <summary>One call of Produce for each record, and the stream of Read.</summary>
    public static RecordApiScenario Grpc(LoadTarget target, LoadOptions options) =>
        new(target, options, "grpc", (topic, cancel) => GrpcRecordClient.ConnectAsync(target.TenantHttp(), topic, cancel));

    public async Task StartAsync(CancellationToken cancel)
    {
        _client = await _connect(_topic, cancel).ConfigureAwait(false);
        await _target.CreateTopicAsync(_topic, _partitions, [], cancel).ConfigureAwait(false);
        _arrivals = new Arrivals(_client);
    }

    public async Task<IReadOnlyList<StepResult>> RunAsync(long due, CancellationToken cancel)
    {
        var (number, value) = (Interlocked.Increment(ref _number), _value.ToArray());
        BitConverter.TryWriteBytes(value, number);
        var arrival = _arrivals!.Expect(number);
        var error = await _client!.WriteAsync(value, cancel).ConfigureAwait(false);
        var written = new StepResult(Produce, Stopwatch.GetElapsedTime(due).TotalMilliseconds, error is null ? value.Length : 0, error);
        return error is not null ? [written] : [written, await Arrivals.MeasureAsync(EndToEnd, arrival, due, value.Length).ConfigureAwait(false)];
    }

    public async ValueTask DisposeAsync()
    {
        if (_arrivals is not null)
        {
            await _arrivals.DisposeAsync().ConfigureAwait(false);
            await _target.DeleteTopicAsync(_topic).ConfigureAwait(false);
        }

        _client?.Dispose();
    }
}

using System.Net.Sockets;
using System.Runtime.InteropServices;
using Broker.Node;
using Broker.Node.Tiering;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;

const int Stopped = 0;
const int Failed = 1;
const int BadCommandLine = 2;

if (!BrokerCommandLine.TryParse(args, out var line, out var problem))
{
    Console.Error.WriteLine($"{problem}\nTry --help.");
    return BadCommandLine;
}

if (line.WantsHelp)
{
    Console.Out.WriteLine(BrokerCommandLine.Help);
    return Stopped;
}

using var logs = LoggerFactory.Create(builder => builder
    .SetMinimumLevel(line.IsVerbose ? LogLevel.Debug : LogLevel.Information)
    .AddConsole(static console =>
    {
        // The ready line has standard output for itself.
        console.LogToStandardErrorThreshold = LogLevel.Trace;

        // Requests wait for the log when the queue is full, so it is long.
        console.MaxQueueLength = 100_000;
    })
    .AddSimpleConsole(console =>
    {
        console.SingleLine = true;
        console.TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ ";
        console.UseUtcTimestamp = true;
        console.ColorBehavior = LoggerColorBehavior.Disabled;
    }));

var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
using var terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
using var interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);

try
{
    // Liveness probes get an answer while the broker recovers its logs or waits for its controllers.
    BrokerNode? started = null;
    using var metrics = line.Metrics is { } endPoint
        ? MetricsEndpoint.Start(endPoint, () => started is null ? null : MetricsOf(started), () => started is null ? "starting" : started.NotReadyReason)
        : null;
    using var store = line.Store?.Open(line.Options.Clock);
    var tiering = store is null ? null : new TieringOptions(store) { CacheBytes = line.CacheBytes ?? TieringOptions.DefaultCacheBytes };
    var size = Protocol.Transport.ThisProcess.Size with { Heaps = Hosting.Heaps.Count };
    var options = line.Options with { Logger = logs.CreateLogger("broker"), Tiering = tiering, Size = size };
    await using var node = started = await BrokerNode.StartAsync(options);
    Console.Out.WriteLine($"READY {node.EndPoints[0]} {node.ClusterId}");
    await Task.WhenAny(stop.Task, node.StoppedItself);
    await node.StopAsync();
    if (node.StoppedItself.IsCompleted)
    {
        Console.Error.WriteLine(await node.StoppedItself);
        return Failed;
    }

    return Stopped;
}
catch (Exception e) when (e is BrokerStartException or SocketException)
{
    Console.Error.WriteLine(e.Message);
    return Failed;
}

void Stop(PosixSignalContext context)
{
    // A second signal ends the process at once.
    context.Cancel = stop.TrySetResult();
}

static string MetricsOf(BrokerNode node)
{
    using var writer = new StringWriter();
    node.WriteMetrics(writer);
    return writer.ToString();
}

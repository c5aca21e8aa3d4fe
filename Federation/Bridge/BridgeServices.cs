using Federation.Bridge.Reading;
using Federation.Bridge.Sessions;
using Microsoft.Extensions.Logging;

namespace Federation.Bridge;

/// <summary>What all requests of a bridge share. The bridge owns it. Thread-safe.</summary>
internal sealed partial class BridgeServices : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();

    public BridgeServices(BridgeOptions options)
    {
        Options = options;
        Cursors = new(options.Secret.Span);
        Tickets = new(options.Secret.Span);
        Entrance = new(options);
        Registry = new(options);
        Sessions = new(this);
    }

    public BridgeOptions Options { get; }

    public BridgeMetrics Metrics { get; } = new();

    public CursorCodec Cursors { get; }

    public ReadTickets Tickets { get; }

    public Entrance Entrance { get; }

    public RegistryClient Registry { get; }

    public SessionPool Sessions { get; }

    /// <summary>See <see cref="BridgeNode.GrpcUrl"/>.</summary>
    public Uri? GrpcUrl { get; set; }

    /// <summary>Cancelled when streams have to end.</summary>
    public CancellationToken Stopping => _stopping.Token;

    public Task EndStreamsAsync() => _stopping.CancelAsync();

    /// <summary>Converts an exception to the error that the client gets. Logs unexpected exceptions.</summary>
    public Problem ProblemOf(Exception failure)
    {
        if (failure is ProblemException known)
        {
            return known.Problem;
        }

        if (failure is OperationCanceledException)
        {
            return ProblemKind.Unavailable.Because(Stopping.IsCancellationRequested ? "this gateway is stopping" : "the request was cancelled");
        }

        LogFailed(Options.Logger, failure);
        return ProblemKind.Failed.Because("the request failed in the gateway, whose log has the reason");
    }

    public void Dispose()
    {
        Sessions.Dispose();
        Registry.Dispose();
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "a request for records has failed")]
    private static partial void LogFailed(ILogger logger, Exception cause);
}

using System.Diagnostics;

namespace Federation.Control;

/// <summary>Starts the spans of traces for work that is not a request. Without the setting for traces, there are none.</summary>
public static class Spans
{
    /// <summary>The name under which an exporter subscribes to the spans.</summary>
    public const string SourceName = "Federation";

    private static readonly ActivitySource Source = new(SourceName);

    /// <summary>Whether spans are exported.</summary>
    internal static bool AreExported => Source.HasListeners();

    /// <summary>Starts a span within the current one. It ends when it is disposed. Null if it is not recorded.</summary>
    /// <param name="name">The kind of work, without names of tenants or topics.</param>
    public static Activity? Start(string name) => Source.StartActivity(name);

    /// <summary>Starts the span for a received message, within the sender's trace if the message has a valid `traceparent`.</summary>
    internal static Activity? Receive(string name, string? traceParent) =>
        Source.StartActivity(name, ActivityKind.Consumer, ActivityContext.TryParse(traceParent, null, isRemote: true, out var parent) ? parent : default);
}

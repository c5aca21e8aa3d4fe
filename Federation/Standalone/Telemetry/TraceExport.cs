using System.Diagnostics;
using Federation.Control;
using Federation.Core.Health;
using Hosting;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Federation.Standalone.Telemetry;

/// <summary>
/// Sends the spans of this process to a collector, on a thread of its own. Spans that the collector does not accept are dropped. Only this class uses OpenTelemetry's
/// libraries, so a process without traces does not load them. Thread-safe.
/// </summary>
internal sealed class TraceExport : IDisposable
{
    private const string GrpcCall = "Grpc.Net.Client.GrpcOut";
    private const int MaxWaitingSpans = 8192;
    private const int SendEveryMs = 1000;
    private const int SendTimeoutMs = 10_000;
    private const int StopTimeoutMs = 500;
    private static readonly TimeSpan TestEvery = TimeSpan.FromSeconds(5);

    private readonly Exporter _exporter;
    private readonly TracerProvider _provider;
    private readonly ITimer _testing;

    /// <param name="region">The region of this process; null if it runs several.</param>
    /// <param name="node">The name of this process; null if it runs the whole federation.</param>
    public TraceExport(TraceOptions options, string? region, string? node, Clock clock, ILogger logger)
    {
        _exporter = new(options, logger);
        _provider = Sdk.CreateTracerProviderBuilder()
            .SetResourceBuilder(ResourceBuilder.CreateEmpty()
                .AddService("federation", region, typeof(TraceExport).Assembly.GetName().Version?.ToString(3), autoGenerateServiceInstanceId: false, node)
                .AddTelemetrySdk().AddEnvironmentVariableDetector())
            .SetSampler(new CallsWithinTraces())
            .AddSource(Spans.SourceName, "System.Net.Http", "Grpc.Net.Client")
            .AddAspNetCoreInstrumentation(static requests => requests.Filter = static context => TracedRequests.Includes(context.Request))
            .AddProcessor(new ReadableNames())
            .AddProcessor(new BatchActivityExportProcessor(_exporter, MaxWaitingSpans, SendEveryMs, SendTimeoutMs))
            .Build();

        // Many processes have no spans for days. Their finding must begin and end nevertheless.
        _testing = clock.Provider.CreateTimer(_ => (_exporter.IsAccepted == true ? null : Spans.Start("test the collector"))?.Dispose(), null, TimeSpan.Zero, TestEvery);
    }

    /// <summary>The finding about a collector that has not accepted the last spans.</summary>
    public IReadOnlyList<Finding> Findings() => _exporter.IsAccepted == false ? [FindingKind.TracesNotExported.About(FindingSubject.OwnRegion, _exporter.Problem)] : [];

    /// <summary>Waits shortly for the last spans to be sent, but only for a collector that has accepted the previous ones.</summary>
    public void Dispose()
    {
        _testing.Dispose();
        _provider.Shutdown(_exporter.IsAccepted == true ? StopTimeoutMs : 0);
        _provider.Dispose();
    }

    private static OtlpExporterOptions OptionsOf(TraceOptions options)
    {
        var otlp = new OtlpExporterOptions
        {
            Endpoint = options.Collector,
            Protocol = options.IsGrpc ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf,
            TimeoutMilliseconds = SendTimeoutMs,
        };
        if (options.AsWritten is { } written)
        {
            var create = otlp.HttpClientFactory;
            otlp.HttpClientFactory = () => new(new CollectorPaths(create(), options.Collector, written));
        }

        return otlp;
    }

    /// <summary>Follows the decision of a span's parent. A request to another server gets a span only as a part of work that has one.</summary>
    private sealed class CallsWithinTraces : Sampler
    {
        private readonly ParentBasedSampler _byParent = new(new AlwaysOnSampler());

        public override SamplingResult ShouldSample(in SamplingParameters samplingParameters)
        {
            // gRPC starts an activity for each call, also for one that gets no span. Background work that a request has started still has the request's span.
            var work = Activity.Current is { OperationName: GrpcCall } call ? call.Parent : Activity.Current;
            return samplingParameters.Kind == ActivityKind.Client && work is not { IsStopped: false } ? new(SamplingDecision.Drop) : _byParent.ShouldSample(samplingParameters);
        }
    }

    /// <summary>Replaces the names that describe libraries instead of requests.</summary>
    private sealed class ReadableNames : BaseProcessor<Activity>
    {
        public override void OnEnd(Activity data) => data.DisplayName = data.OperationName == GrpcCall && data.GetTagItem("grpc.method") is string method
            ? method.TrimStart('/')
            : data.DisplayName.Replace("/{**rest}", "(forwarded)", StringComparison.Ordinal);
    }

    private sealed class Exporter(TraceOptions options, ILogger logger) : OtlpTraceExporter(OptionsOf(options))
    {
        private const int NothingSent = -1;
        private volatile int _lastResult = NothingSent;

        /// <summary>Whether the collector has accepted the last spans; null before the first ones.</summary>
        public bool? IsAccepted => _lastResult is var result and not NothingSent ? result == (int)ExportResult.Success : null;

        public string Problem { get; } =
            $"the trace collector {options.Collector.Authority} cannot be reached, or does not accept OTLP over {(options.IsGrpc ? "gRPC" : "HTTP")}; spans are dropped";

        public override ExportResult Export(in Batch<Activity> activityBatch)
        {
            var result = base.Export(activityBatch);
            if (result != ExportResult.Success && IsAccepted != false)
            {
                logger.LogWarning("{Problem}", Problem);
            }

            _lastResult = (int)result;
            return result;
        }
    }
}

using System.Collections;
using Federation.Control.Events;
using Federation.Standalone.Regions;
using Federation.Standalone.Telemetry;
using Protocol.Transport;

namespace Federation.Standalone.Run;

/// <summary>Reads the settings with which a process reports to other systems.</summary>
internal static class ReportingReader
{
    private const int OtlpGrpcPort = 4317;
    private const string OtlpPath = "/v1/traces";

    /// <summary>Adds the settings to the options of a process.</summary>
    public static FederationOptions Read(ConfigNode root, FederationOptions options) => options with
    {
        LogFormat = root.Section("log").Choice("format", LogFormat.Text, ("text", LogFormat.Text), ("json", LogFormat.Json)),
        Traces = ReadTraces(root.Section("traces")),
        Regions = [WithEvents(options.Regions[0], ReadEvents(root.Section("events"))), .. options.Regions.Skip(1)],
    };

    /// <summary>The same and the feature level for `fed up`, which has no file. The options are null after a mistake.</summary>
    public static (FederationOptions? Options, IReadOnlyList<ConfigMistake> Mistakes) Read(IDictionary environment, FederationOptions options)
    {
        var variables = ConfigFile.OfVariables(environment);
        options = Read(variables.Root!, options) with { HoldsFeatureLevel = RegionFile.ReadHold(variables.Root!) };
        return (variables.Mistakes.Count == 0 ? options : null, variables.Mistakes);
    }

    /// <summary>Processes without the role control ignore the settings, so that all processes of a region can have the same environment.</summary>
    private static RegionOptions WithEvents(RegionOptions region, RabbitMqOptions? events) =>
        region.Control is { } control ? region with { Control = control with { Events = events } } : region;

    private static RabbitMqOptions? ReadEvents(ConfigNode events)
    {
        var (authority, senders) = (events.ExistingFile("authority", static path => TrustedAuthorities.Read(path)), events.List("senders"));
        if (events.Secret("rabbitmq") is not { } text)
        {
            return null;
        }

        if (RabbitMqOptions.Parse(text) is not { } options)
        {
            events.Mistake("rabbitmq", "is not the URL of RabbitMQ; write it as amqps://user:password@host:5671/virtual-host, or with amqp for no TLS, and percent-encode special characters");
            return null;
        }

        if (authority is not null && !options.HasTls)
        {
            events.Mistake("authority", "has no effect without TLS; begin the URL in `events.rabbitmq` with amqps, or remove this setting");
        }

        return options with { Authority = authority, Senders = senders };
    }

    private static TraceOptions? ReadTraces(ConfigNode traces)
    {
        var isGrpc = traces.Choice<bool?>("protocol", null, ("http", false), ("grpc", true));
        if (traces.Text("otlp") is not { } text)
        {
            return null;
        }

        // The message does not repeat the text, which may have a password.
        if (!Uri.TryCreate(text, UriKind.Absolute, out var url) || url is not { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" })
        {
            traces.Mistake("otlp", "is not the URL of a collector; write it as http://collector:4318, and put credentials into OTEL_EXPORTER_OTLP_HEADERS");
            return null;
        }

        if (isGrpc ?? url.Port == OtlpGrpcPort)
        {
            return new(url, IsGrpc: true);
        }

        var address = url.AbsoluteUri.TrimEnd('/');
        var collector = new Uri(address.EndsWith(OtlpPath, StringComparison.Ordinal) ? address : address + OtlpPath);
        return new(collector, IsGrpc: false) { AsWritten = url.AbsolutePath == "/" || url == collector ? null : url };
    }
}

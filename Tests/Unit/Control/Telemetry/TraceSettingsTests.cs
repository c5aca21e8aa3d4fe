using System.Collections;
using System.Net;
using Federation.Standalone.Run;
using Federation.Standalone.Telemetry;
using Microsoft.AspNetCore.Http;

namespace Tests.Unit.Telemetry;

public sealed class TraceSettingsTests
{
    [Theory]
    [InlineData("otlp: http://collector:4318", "http://collector:4318/v1/traces", false)]
    [InlineData("otlp: https://collector/otlp/v1/traces", "https://collector/otlp/v1/traces", false)]
    [InlineData("otlp: https://collector/otlp", "https://collector/otlp/v1/traces", false)]
    [InlineData("otlp: https://collector/api/otlp/", "https://collector/api/otlp/v1/traces", false)]
    [InlineData("otlp: http://collector:4317", "http://collector:4317/", true)]
    [InlineData("otlp: http://collector:4317, protocol: http", "http://collector:4317/v1/traces", false)]
    [InlineData("otlp: http://collector:9, protocol: gRPC", "http://collector:9/", true)]
    public void The_port_decides_the_protocol_unless_it_is_set(string settings, string url, bool isGrpc)
    {
        var (options, _) = RegionFile.Read(ConfigFile.Parse("region.yaml", $"region: eu\ntraces: {{{settings}}}", new Hashtable { ["FED_LOG_FORMAT"] = "json" }));
        Assert.Equal((new Uri(url), isGrpc, LogFormat.Json), (options!.Traces!.Collector, options.Traces.IsGrpc, options.LogFormat));
    }

    [Theory]
    [InlineData("FED_TRACES_OTLP", "collector:4318")]
    [InlineData("FED_TRACES_OTLP", "http://user:secret@collector")]
    [InlineData("FED_TRACES_PROTOCOL", "udp")]
    [InlineData("FED_LOG_FORMAT", "xml")]
    [InlineData("FED_FEATURE_LEVEL", "held")]
    [InlineData("FED_EVENTS_RABBITMQ", "http://user:secret@rabbitmq")]
    public void A_wrong_value_prevents_the_start(string variable, string value)
    {
        var (options, mistakes) = ReportingReader.Read(new Hashtable { [variable] = value }, new() { DataFolder = "", Regions = [new() { Region = new("eu"), Cluster = [] }] });
        Assert.Null(options);
        Assert.Equal(variable, Assert.Single(mistakes).Place);
        Assert.DoesNotContain("secret", mistakes[0].Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/v1/topics", false, false, true)]
    [InlineData("/health/ready", false, true, false)]
    [InlineData("/registry/health", false, false, false)]
    [InlineData("/federation.quorum.v1.ControlQuorum/Decide", true, true, true)]
    [InlineData("/federation.quorum.v1.ControlQuorum/Decide", true, false, false)]
    [InlineData("/federation.quorum.v1.ControlQuorum/Ask", true, true, false)]
    [InlineData("/federation.link.v1.Link/Follow", true, true, false)]
    public void Probes_streams_and_periodic_calls_get_no_span(string path, bool isGrpc, bool hasParent, bool isTraced)
    {
        var request = new DefaultHttpContext().Request;
        (request.Method, request.Path, request.ContentType) = (isGrpc ? "POST" : "GET", path, isGrpc ? "application/grpc" : null);
        request.Headers.TraceParent = hasParent ? "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01" : null;
        Assert.Equal(isTraced, TracedRequests.Includes(request));
    }

    [Theory]
    [InlineData("/spans/v1/traces", 2)]
    [InlineData("/spans", 3)]
    public void A_path_works_as_a_base_and_as_a_complete_path(string served, int requests)
    {
        var file = ConfigFile.Parse("region.yaml", "region: eu\ntraces: {otlp: 'http://collector/spans'}", new Hashtable());
        var (traces, collector) = (RegionFile.Read(file).Options!.Traces!, new CollectorInMemory(served));
        using var http = new HttpClient(new CollectorPaths(new(collector), traces.Collector, traces.AsWritten!));
        Assert.True(http.Send(new(HttpMethod.Post, traces.Collector)).IsSuccessStatusCode);
        Assert.True(http.Send(new(HttpMethod.Post, traces.Collector)).IsSuccessStatusCode);
        Assert.Equal(requests, collector.Requests);
    }

    private sealed class CollectorInMemory(string path) : HttpMessageHandler
    {
        public int Requests { get; private set; }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Requests++;
            var status = request.RequestUri!.AbsolutePath == path ? HttpStatusCode.OK : HttpStatusCode.NotFound;
            return Task.FromResult(new HttpResponseMessage(status));
        }
    }
}

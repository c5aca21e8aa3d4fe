using System.Diagnostics;
using System.Text.Json;
using Federation.Standalone.Telemetry;
using Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Tests.Unit.Telemetry;

public sealed class LogLinesTests
{
    private static readonly Clock Clock = new(new FakeTimeProvider(new DateTimeOffset(2026, 3, 4, 5, 6, 7, 89, TimeSpan.Zero)));

    [Theory]
    [InlineData("eu.broker", "eu.broker")]
    [InlineData("SchemaRegistry.State", "registry")]
    [InlineData("Microsoft.AspNetCore.Server.Kestrel", "http")]
    public void A_line_has_the_date_and_a_readable_source(string category, string source) =>
        Assert.Equal($"2026-03-04T05:06:07.089Z warn {source}: one two", Write(LogFormat.Text, category, "one\ntwo"));

    [Fact]
    public void Any_message_is_one_line_of_JSON()
    {
        var line = Write(LogFormat.Json, "audit", "\"é\"\r\n\0\ud800", new IOException("why"));
        Assert.DoesNotContain('\n', line);
        var json = JsonElement.Parse(line);
        Assert.Equal(
            ["2026-03-04T05:06:07.089Z", "warn", "audit", "\"é\"\r\n\0\ufffd", "System.IO.IOException: why"],
            ((string[])["time", "level", "source", "message", "exception"]).Select(name => json.GetProperty(name).GetString()));
        Assert.Equal("""{"tenant":"acme","count":"3"}""", json.GetProperty("fields").GetRawText());
    }

    [Fact]
    public void Only_lines_within_a_recorded_span_have_its_trace()
    {
        using var span = new Activity("request").Start();
        Assert.DoesNotContain("trace", Write(LogFormat.Text, "audit", "x"), StringComparison.Ordinal);
        span.ActivityTraceFlags = ActivityTraceFlags.Recorded;
        Assert.EndsWith($"x trace={span.TraceId}", Write(LogFormat.Text, "audit", "x"), StringComparison.Ordinal);
        Assert.Equal(span.TraceId.ToHexString(), JsonElement.Parse(Write(LogFormat.Json, "audit", "x")).GetProperty("traceId").GetString());
    }

    private static string Write(LogFormat format, string category, string message, Exception? cause = null)
    {
        using var text = new StringWriter();
        KeyValuePair<string, object?>[] state = [new("Tenant", "acme"), new("Count", 3), new("{OriginalFormat}", "{Tenant} {Count}")];
        new LogLines(format, Clock).Write(new LogEntry<KeyValuePair<string, object?>[]>(LogLevel.Warning, category, 12345, state, cause, (_, _) => message), null, text);
        return text.ToString()[..^Environment.NewLine.Length];
    }
}

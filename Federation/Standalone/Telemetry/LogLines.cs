using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;

namespace Federation.Standalone.Telemetry;

/// <summary>The form of a process's log lines.</summary>
internal enum LogFormat
{
    /// <summary>For people.</summary>
    Text,

    /// <summary>One JSON object in each line.</summary>
    Json,
}

/// <summary>Writes each log entry as one line: the date and time in UTC, the level, the source, the message, and the id of the trace that it belongs to.</summary>
internal sealed class LogLines(LogFormat format, Clock clock) : ConsoleFormatter(FormatterName)
{
    private const string FormatterName = "federation";
    private const string Template = "{OriginalFormat}";

    // A log is no web page, so quotes and letters of other scripts stay readable.
    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    // Libraries name their loggers after their classes. The first match counts.
    private static readonly (string Prefix, string Source)[] Sources =
    [
        ("SchemaRegistry.", "registry"), ("Federation.Control.", "control"), ("Grpc.", "grpc"), ("Yarp.", "http"), ("Microsoft.AspNetCore.", "http"), ("Microsoft.", "runtime"),
    ];

    /// <summary>The loggers of a process, which write to standard error.</summary>
    /// <param name="lowest">Returns the lowest level that is written at present.</param>
    public static ILoggerFactory CreateLoggers(LogFormat format, Func<LogLevel> lowest) => LoggerFactory.Create(logging => logging
        .AddFilter(level => level >= lowest())
        .AddFilter("audit", LogLevel.Information)
        .AddFilter("Microsoft", LogLevel.Warning)
        .AddFilter("Grpc", LogLevel.Warning)
        .AddFilter("Yarp", LogLevel.Error)
        .AddConsole(static console =>
        {
            console.FormatterName = FormatterName;
            console.LogToStandardErrorThreshold = LogLevel.Trace;

            // Requests wait for the log when the queue is full, because no line of the audit log may be lost. So the queue is long.
            console.MaxQueueLength = 100_000;
        })
        .Services.AddSingleton<ConsoleFormatter>(new LogLines(format, Clock.System)));

    public override void Write<TState>(in LogEntry<TState> logEntry, IExternalScopeProvider? scopeProvider, TextWriter textWriter)
    {
        var time = clock.Provider.GetUtcNow().ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
        var (level, source, message) = (NameOf(logEntry.LogLevel), SourceOf(logEntry.Category), logEntry.Formatter(logEntry.State, logEntry.Exception));

        // Background work that a request has started still has the request's span when that has ended.
        var span = Activity.Current is { Recorded: true, IsStopped: false } current ? current : null;
        if (format == LogFormat.Text)
        {
            var rest = $"{(logEntry.Exception is { } cause ? $" {cause}" : "")}{(span is null ? "" : $" trace={span.TraceId}")}";
            textWriter.WriteLine(Kernel.ControlCharacters.Escape($"{time} {level} {source}: {message}{rest}".ReplaceLineEndings(" ")));
            return;
        }

        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, Readable))
        {
            json.WriteStartObject();
            json.WriteString("time", time);
            json.WriteString("level", level);
            json.WriteString("source", source);
            json.WriteString("message", message);
            if (logEntry.Exception is { } exception)
            {
                json.WriteString("exception", exception.ToString());
            }

            if (span is not null)
            {
                json.WriteString("traceId", span.TraceId.ToHexString());
                json.WriteString("spanId", span.SpanId.ToHexString());
            }

            WriteFields(json, logEntry.State as IEnumerable<KeyValuePair<string, object?>> ?? []);
            json.WriteEndObject();
        }

        textWriter.WriteLine(Encoding.UTF8.GetString(bytes.WrittenSpan));
    }

    /// <summary>All values are texts, because log stores refuse a field whose type changes from line to line.</summary>
    private static void WriteFields(Utf8JsonWriter json, IEnumerable<KeyValuePair<string, object?>> state)
    {
        json.WriteStartObject("fields");
        foreach (var (name, value) in state.Where(static field => field.Key != Template).DistinctBy(static field => field.Key, StringComparer.OrdinalIgnoreCase))
        {
            json.WriteString(JsonNamingPolicy.CamelCase.ConvertName(name), Convert.ToString(value, CultureInfo.InvariantCulture));
        }

        json.WriteEndObject();
    }

    private static string SourceOf(string category) => Array.Find(Sources, source => category.StartsWith(source.Prefix, StringComparison.Ordinal)).Source ?? category;

    private static string NameOf(LogLevel level) => level switch
    {
        LogLevel.Trace or LogLevel.Debug => "debug",
        LogLevel.Information => "info",
        LogLevel.Warning => "warn",
        LogLevel.Error => "error",
        _ => "fatal",
    };
}

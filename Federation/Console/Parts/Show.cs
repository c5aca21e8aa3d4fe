using System.Globalization;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Parts;

/// <summary>Numbers, times and texts as pages show them. A value that is null or negative is unknown, and never shown as 0. Pure.</summary>
internal static class Show
{
    public const string Unknown = "unknown";

    private static readonly string[] ByteUnits = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];
    private static readonly string[] CountUnits = ["", "k", "M", "G", "T", "P", "E"];

    public static string Count(long? count) => count is >= 0 ? count.Value.ToString("N0", CultureInfo.InvariantCulture) : Unknown;

    /// <summary>A count with its noun, such as "1 topic" or "2 topics".</summary>
    public static string Count(long count, string noun) => $"{Count(count)} {noun}{(count == 1 ? "" : "s")}";

    /// <summary>The first names of a list that may have hundreds.</summary>
    public static string Some(string[] names) =>
        names.Length <= 4 ? string.Join(", ", names) : $"{string.Join(", ", names[..3])} and {Count(names.Length - 3)} more";

    /// <param name="tenants">Null for the whole federation.</param>
    public static string Role(string role, string[]? tenants) => $"{role} of {(tenants is null ? "the federation" : Some(tenants))}";

    public static string Roles(OperatorResource user) => user.AdminOf is [_, ..]
        ? $"{Role("admin", user.AdminOf)}; {Role("viewer", user.Tenants is null ? null : user.ViewerOf)}"
        : Role(user.Role, user.Tenants);

    public static string Bytes(double? bytes) => bytes is >= 0 ? Scaled(Math.Round(bytes.Value), ByteUnits, " ") : Unknown;

    public static string ByteRate(double? bytes) => bytes is >= 0 ? $"{Bytes(bytes)}/s" : Unknown;

    public static string Rate(double? count) => count is >= 0 ? $"{Scaled(count.Value, CountUnits, "")}/s" : Unknown;

    public static string RecordRate(double? count) => Rate(count).Replace("/s", " records/s", StringComparison.Ordinal);

    public static string List<T>(T[] items) => items.Length == 0 ? "–" : string.Join(", ", items);

    public static string State(string state, string? reason) => reason is null ? state : $"{state}: {reason}";

    public static string Percent(double share) => string.Create(CultureInfo.InvariantCulture, $"{100 * share:0} %");

    public static string Seconds(double? seconds) => Duration(1000 * seconds);

    public static string Duration(double? ms) => ms switch
    {
        null or < 0 => Unknown,
        0 => "0 s",
        < 1000 => $"{ms:0} ms",
        < 10_000 => $"{ms / 1000:0.#} s",
        < 120_000 => $"{ms / 1000:0} s",
        < 7_200_000 => $"{ms / 60_000:0} min",
        < 172_800_000 => $"{ms / 3_600_000:0.#} h",
        _ => $"{ms / 86_400_000:#,0.#} days",
    };

    /// <summary>In UTC. A record's timestamp can be any number.</summary>
    public static string Time(long ms, string format = "yyyy-MM-dd HH:mm:ss") => ms is >= 0 and <= 253_402_300_799_999
        ? DateTimeOffset.FromUnixTimeMilliseconds(ms).ToString(format, CultureInfo.InvariantCulture)
        : ms == -1 ? "none" : $"{ms} ms";

    public static string Time(DateTimeOffset time) => $"{Time(time.ToUnixTimeMilliseconds())} UTC";

    /// <summary>Adds the zone to a time that the user has written as pages show it. Other texts stay as they are.</summary>
    public static string WithZone(string text) =>
        $"{text.Replace("UTC", "", StringComparison.Ordinal).Trim()}Z" is var zoned && Kernel.Moments.TryParse(zoned, DateTimeOffset.UnixEpoch, out _, out _) ? zoned : text;

    /// <summary>Whether a topic is the commit log of a bundle, which pages do not count among the topics.</summary>
    public static bool IsCommitLog(string topic) => topic.StartsWith("__bundle_commits.", StringComparison.Ordinal);

    /// <summary>A client's library. The region's own HTTP and gRPC services are Kafka clients for their callers.</summary>
    public static string Library(string software, string version) => software switch
    {
        "" => "not named",
        "federation-http" => "HTTP, such as this console",
        "federation-grpc" => "gRPC",
        _ => $"{software} {version}",
    };

    /// <summary>A topic setting in a unit that is easy to read; null if its value needs none.</summary>
    public static string? Setting(string name, string? value) => (name.Split('.')[^1], long.TryParse(value, CultureInfo.InvariantCulture, out var number) ? number : (long?)null) switch
    {
        ("ms" or "bytes" or "messages", -1 or long.MaxValue) => "no limit",
        ("ms" or "bytes", -2) when name.StartsWith("local.retention.", StringComparison.Ordinal) => $"the same as {name["local.".Length..]}",
        ("ms", > 0 and var ms) => Duration(ms),
        ("bytes", > 0 and var bytes) => Bytes(bytes),
        _ => null,
    };

    /// <summary>A message of an API as a sentence. Its first word stays as it is if it may be a name.</summary>
    public static string Sentence(string text) =>
        (text.Split(' ')[0] is "a" or "an" or "the" or "there" or "this" or "no" or "tenant" or "topic" or "group" or "region" or "partition" or "broker" or "type" or "only"
            ? char.ToUpperInvariant(text[0]) + text[1..] : text) + (text.EndsWith('.') || text.EndsWith(':') ? "" : ".");

    /// <summary>Cuts a tenant's text, and writes the characters that are invisible or that reorder what follows them as escapes.</summary>
    public static string Visible(string text, int maxChars) =>
        Kernel.Search.ShownText.Visible(text[..Math.Min(maxChars, text.Length)]) + (text.Length > maxChars ? "…" : "");

    private static string Scaled(double value, string[] units, string gap)
    {
        var unit = 0;
        for (; value >= 999.5 && unit < units.Length - 1; unit++)
        {
            value /= 1000;
        }

        return $"{value.ToString(value < 100 ? "0.#" : "0", CultureInfo.InvariantCulture)}{gap}{units[unit]}";
    }
}

using System.Globalization;
using Federation.Core.Homes;
using Kernel;
using Protocol.Contracts.Control;
using QuotaService.Core.Quotas;

namespace Federation.Control.Topics;

/// <summary>
/// Converts settings of topics and brokers that have a unit, such as `retention.ms=7d` or `segment.bytes=1GiB`, to the plain numbers that clusters take. The end of a
/// setting's name says which unit its number has. Choices get the spelling that clusters require. Pure.
/// </summary>
public static class SettingUnits
{
    /// <summary>The most settings in one change. Apache Kafka has fewer than 50 for topics.</summary>
    internal const int MaxChanges = 100;

    private const string RpoMax = "rpo.max";
    private static readonly (string Suffix, long Ms)[] Times = [(".ms", 1), (".seconds", 1_000), (".minutes", 60_000), (".hours", 3_600_000)];

    /// <summary>The settings of topics that take words. Their defaults for brokers have the same names, or begin with `log.`.</summary>
    private static readonly (string Name, string[] Words)[] Choices =
    [
        ("cleanup.policy", ["compact", "delete"]),
        ("compression.type", ["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]),
        ("message.timestamp.type", ["CreateTime", "LogAppendTime"]),
    ];

    /// <summary>Returns the value for the cluster, or the reason why there is none. Values without a unit are unchanged, because the cluster checks them.</summary>
    public static (string Value, string? Why) Convert(string name, string value)
    {
        if (!value.Any(char.IsAsciiLetter))
        {
            return (value, null);
        }

        if (Array.Find(Choices, choice => name == choice.Name || name == $"log.{choice.Name}").Words is { } words)
        {
            return (string.Join(',', value.Split(',').Select(word => Choice.Find(word.Trim(), words) ?? word)), null);
        }

        string why;
        if (name == RpoMax)
        {
            // Brokers store this text, and those of all versions read seconds and milliseconds.
            return Durations.TryParse(value, out var ms, out why) ? (ms % 1000 == 0 ? $"{ms / 1000}s" : $"{ms}ms", null) : (value, why);
        }

        if (name.EndsWith(".bytes", StringComparison.Ordinal))
        {
            return Quantity.TryParse(value, isRate: false, out var bytes, out why) ? (bytes.ToString(CultureInfo.InvariantCulture), null) : (value, why);
        }

        return Array.Find(Times, time => name.EndsWith(time.Suffix, StringComparison.Ordinal)) is not { Ms: > 0 and var unitMs } ? (value, null)
            : Durations.TryParse(value, unitMs, out var count, out why) ? (count.ToString(CultureInfo.InvariantCulture), null)
            : (value, why);
    }

    /// <summary>Converts all settings. If one of them cannot be converted, returns null and the reason, with the setting's name.</summary>
    public static (Dictionary<string, string>? Settings, string? Why) Convert(IReadOnlyDictionary<string, string> settings)
    {
        var converted = new Dictionary<string, string>(settings, StringComparer.Ordinal);

        // JSON may have null instead of a text.
        foreach (var (name, text) in settings.Where(static setting => setting.Value is not null))
        {
            (converted[name], var why) = Convert(name, text);
            if (why is not null)
            {
                return (null, $"{name}: {why}");
            }
        }

        return (converted, null);
    }

    /// <summary>Reads changes of a topic's settings, in which `default` resets a setting. If one is invalid, returns null, its name and the reason.</summary>
    internal static (SettingChanges? Changes, string Name, string? Why) ReadChanges(IReadOnlyDictionary<string, string> settings)
    {
        if (settings.Count > MaxChanges)
        {
            return (null, "", $"at most {MaxChanges} settings can be changed at once");
        }

        var values = new Dictionary<string, string?>(StringComparer.Ordinal);
        foreach (var (name, text) in settings)
        {
            // JSON may have null instead of a text.
            if (name.Length is 0 or > Limits.MaxTopicNameChars || text is not { Length: <= Limits.MaxConfigValueChars })
            {
                return (null, name, $"a setting has a name of 1 to {Limits.MaxTopicNameChars} characters, and a value of at most {Limits.MaxConfigValueChars}");
            }

            string? why = null;
            if (Choice.Find(text, AlterTopicBody.DefaultValue) is null)
            {
                (values[name], why) = Convert(name, text);
            }
            else
            {
                values[name] = null;
            }

            if (why is not null)
            {
                return (null, name, $"{name}: {why}");
            }
        }

        return (new(values), "", null);
    }
}

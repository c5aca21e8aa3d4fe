using System.Collections.Immutable;
using Protocol.Wire;

namespace Broker.Core.Configs;

/// <summary>
/// Reads a topic's settings from another cluster, whose Kafka version may have other settings or allow other values. A mirror gets the settings that this
/// broker supports: an unsupported setting must not stop mirroring.
/// </summary>
internal static class ForeignTopicConfigs
{
    // Kafka 3.x has one bound for both directions. Kafka 4.0 replaced it with the two settings below.
    private const string OldTimestampBound = "message.timestamp.difference.max.ms";
    private static readonly string[] TimestampBounds = ["message.timestamp.after.max.ms", "message.timestamp.before.max.ms"];

    // The link does not send these settings, because they name a cluster's own brokers.
    private static readonly string[] Local = ["follower.replication.throttled.replicas", "leader.replication.throttled.replicas"];

    /// <summary>Adds the settings that the link does not send. A mirror needs them while its replicas move.</summary>
    /// <param name="present">The present settings of the mirror.</param>
    public static ImmutableSortedDictionary<string, string> WithLocal(ImmutableSortedDictionary<string, string> sent, ImmutableSortedDictionary<string, string> present) =>
        sent.SetItems(present.Where(config => Local.Contains(config.Key) && !sent.ContainsKey(config.Key)));

    /// <summary>The settings that this broker supports, and a readable remark for each setting that differs from the source's.</summary>
    public static (ImmutableSortedDictionary<string, string> Configs, ImmutableArray<string> Remarks) Read(IReadOnlyList<KeyValuePair<string, string?>> given)
    {
        var configs = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        var remarks = ImmutableArray.CreateBuilder<string>();
        foreach (var (name, value) in given.Where(c => c.Value is not null).OrderBy(c => c.Key, StringComparer.Ordinal))
        {
            if (name == OldTimestampBound)
            {
                foreach (var bound in TimestampBounds.Where(bound => !given.Any(c => c.Key == bound)))
                {
                    Take(bound, value!, configs, remarks);
                }
            }
            else
            {
                Take(name, value!, configs, remarks);
            }
        }

        return (configs.ToImmutable(), remarks.ToImmutable());
    }

    private static void Take(string name, string value, ImmutableSortedDictionary<string, string>.Builder configs, ImmutableArray<string>.Builder remarks)
    {
        if (TopicConfigs.Find(HomeDefaults.IsDefault(name) ? name[HomeDefaults.Prefix.Length..] : name) is not { } definition)
        {
            remarks.Add($"{ConfigDefinition.Shown(name)} is not known here");
        }
        else if (definition.TryParse(value, out var canonical, out var problem))
        {
            configs[name] = canonical;
        }
        else if (canonical.Length > 0 && definition.Rule.Nearest(canonical) is { } nearest)
        {
            configs[name] = nearest;
            remarks.Add($"{name} is {nearest} instead of {canonical}");
        }
        else
        {
            remarks.Add($"{name} is left out: {problem}");
        }
    }
}

using System.Collections.Frozen;
using System.Collections.Immutable;

namespace Broker.Core.Configs;

/// <summary>
/// The settings of brokers, by the names of Apache Kafka 4.3. All of them can be read and set. Some have no effect here
/// (<see cref="HasEffect"/>); they exist because Kafka's tools read and write them.
/// </summary>
public static partial class BrokerConfigs
{
    /// <summary>Limits that operators set for a time. As in Apache Kafka, they have no default and are described only for brokers that have them.</summary>
    private const string ThrottlesTable = """
        follower.replication.throttled.rate LONG - d 0
        leader.replication.throttled.rate LONG - d 0
        replica.alter.log.dirs.io.max.bytes.per.second LONG - d 0
        """;

    private static readonly FrozenDictionary<string, ConfigDefinition> ByName = Define().ToFrozenDictionary(d => d.Name, StringComparer.Ordinal);

    private static readonly FrozenSet<string> Throttles = ConfigTable.Parse(ThrottlesTable).Select(d => d.Name).ToFrozenSet(StringComparer.Ordinal);

    /// <summary>The settings that every broker has, in the order of their names.</summary>
    public static IReadOnlyList<ConfigDefinition> All { get; } =
        [.. ByName.Values.Where(d => !Throttles.Contains(d.Name)).OrderBy(d => d.Name, StringComparer.Ordinal)];

    // The settings that this broker uses itself, and the defaults of the topic settings that it uses.
    private static readonly FrozenSet<string> Obeyed = new[]
    {
        "auto.create.topics.enable", "num.partitions", "default.replication.factor", "delete.topic.enable", "producer.id.expiration.ms",
        "offsets.topic.num.partitions", "offsets.topic.segment.bytes", "offset.metadata.max.bytes",
        "offsets.retention.minutes", "offsets.retention.check.interval.ms",
        "group.initial.rebalance.delay.ms", "group.min.session.timeout.ms", "group.max.session.timeout.ms", "group.max.size",
        "transaction.max.timeout.ms", "transactional.id.expiration.ms", "transaction.remove.expired.transaction.cleanup.interval.ms",
        "transaction.state.log.num.partitions", "transaction.state.log.replication.factor", "transaction.state.log.min.isr", "transaction.state.log.segment.bytes",
        "socket.request.max.bytes", "max.connections", "connections.max.idle.ms",
        "broker.session.timeout.ms", "broker.heartbeat.interval.ms", "initial.broker.registration.timeout.ms", "offsets.topic.replication.factor",
        "auto.leader.rebalance.enable", "leader.imbalance.check.interval.seconds",
        "log.cleaner.enable", "log.cleaner.backoff.ms", "log.cleaner.dedupe.buffer.size", "log.cleaner.io.buffer.load.factor", "log.cleaner.io.buffer.size",
        "log.cleaner.io.max.bytes.per.second", "log.cleaner.threads", "num.replica.fetchers", Kernel.SizeSetting.Uploads,
        "follower.replication.throttled.rate", "leader.replication.throttled.rate",
        "fetch.max.bytes", "replica.selector.class", "max.incremental.fetch.session.cache.slots", "log.retention.check.interval.ms",
        "replica.lag.time.max.ms", "replica.fetch.max.bytes", "replica.fetch.response.max.bytes", "replica.fetch.wait.max.ms", "max.request.partition.size.limit",
        RemoteConfigs.SystemEnable, "remote.log.manager.task.interval.ms", "remote.list.offsets.request.timeout.ms",
        "remote.log.manager.copy.max.bytes.per.second", "remote.log.manager.fetch.max.bytes.per.second",
    }.Concat(TopicConfigs.All.Where(d => TopicConfigs.HasEffect(d.Name)).SelectMany(d => d.Synonyms).Select(s => s.Name))
        .Concat(ByName.Keys.Where(static name => (name.StartsWith("group.consumer.", StringComparison.Ordinal) || name.StartsWith("group.share.", StringComparison.Ordinal))
            && name is not ("group.share.assignors" or "group.share.max.partition.max.record.locks")))
        .ToFrozenSet(StringComparer.Ordinal);

    // The broker has command-line options for these, so they cannot also be set as properties.
    private static readonly FrozenSet<string> Options = new[]
    {
        "node.id", "broker.id", "listeners", "advertised.listeners", "log.dir", "log.dirs", "broker.rack", "process.roles",
    }.ToFrozenSet(StringComparer.Ordinal);

    /// <summary>The setting of that name, or null.</summary>
    public static ConfigDefinition? Find(string name) => ByName.GetValueOrDefault(name);

    /// <summary>Whether the setting has an effect in this broker.</summary>
    public static bool HasEffect(string name) => Obeyed.Contains(name);

    /// <summary>Whether it follows from an option of the broker and cannot be set as a property.</summary>
    public static bool IsOption(string name) => Options.Contains(name);

    /// <summary>
    /// All settings for the same value, for example in hours, minutes and milliseconds. The first that is set takes effect. Most settings have
    /// no synonym: then only the setting itself.
    /// </summary>
    public static ImmutableArray<string> SynonymsOf(string name) => name switch
    {
        "log.roll.ms" or "log.roll.hours" => ["log.roll.ms", "log.roll.hours"],
        "log.roll.jitter.ms" or "log.roll.jitter.hours" => ["log.roll.jitter.ms", "log.roll.jitter.hours"],
        "log.retention.ms" or "log.retention.minutes" or "log.retention.hours" => ["log.retention.ms", "log.retention.minutes", "log.retention.hours"],
        "log.flush.interval.ms" => ["log.flush.interval.ms", "log.flush.scheduler.interval.ms"],
        _ => [name],
    };

    private static IEnumerable<ConfigDefinition> Define()
    {
        // If a broker setting is the default of a topic setting, both allow the same values.
        var rules = TopicConfigs.All
            .Where(d => d.Synonyms.Length == 1 && d.Type is ConfigType.String or ConfigType.List)
            .ToDictionary(d => d.Synonyms[0].Name, d => d.Rule, StringComparer.Ordinal);
        foreach (var table in (string[])[SecurityTable, CoordinatorsTable, LogsTable, ServerTable, ThrottlesTable])
        {
            foreach (var definition in ConfigTable.Parse(table))
            {
                yield return rules.TryGetValue(definition.Name, out var rule) ? definition with { Rule = rule } : definition;
            }
        }
    }
}

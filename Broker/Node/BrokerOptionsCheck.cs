using System.Globalization;
using Broker.Core.Configs;
using Broker.Node.Fetching;
using Kernel;
using Microsoft.Extensions.Logging;

namespace Broker.Node;

/// <summary>Checks the options before the broker changes anything on disk.</summary>
internal static partial class BrokerOptionsCheck
{
    // Kafka has no upper limit for these settings; this broker does.
    private static readonly (string Name, int Limit)[] Limited =
    [
        ("fetch.max.bytes", Limits.MaxFetchBytes), ("socket.request.max.bytes", Limits.MaxFrameBytes), ("max.connections", Limits.MaxConnectionsPerListener),
        ("offset.metadata.max.bytes", Limits.MaxOffsetMetadataUnits),
    ];

    /// <summary>Returns the settings that the broker starts with. Throws <see cref="BrokerStartException"/> if an option is invalid.</summary>
    public static StaticBrokerConfigs Run(BrokerOptions options)
    {
        if (WhyRefused(options) is { } why)
        {
            throw new BrokerStartException(why);
        }

        if (!StaticBrokerConfigs.TryCreate(options.NodeId, PropertiesOf(options), FromOptions(options), out var configs, out var problem))
        {
            throw new BrokerStartException(problem);
        }

        foreach (var name in options.Properties.Keys.Where(name => !BrokerConfigs.HasEffect(name)))
        {
            LogWithoutEffect(options.Logger, name);
        }

        foreach (var (name, limit) in Limited)
        {
            if (configs.Values.TryGetValue(name, out var value) && long.Parse(value, CultureInfo.InvariantCulture) > limit)
            {
                LogLimited(options.Logger, name, value, limit);
            }
        }

        if (configs.Values.GetValueOrDefault("replica.selector.class") is { Length: > 0 } selector && selector != RackAwareReplicaSelector.ClassName)
        {
            LogUnknownSelector(options.Logger, selector, RackAwareReplicaSelector.ClassName);
        }

        return configs;
    }

    /// <summary>
    /// In a cluster, the session timeout is 3 s instead of Kafka's 9 s: no other work delays heartbeats here, so missing heartbeats are a stronger sign of a
    /// failure.
    /// </summary>
    private static IReadOnlyDictionary<string, string> PropertiesOf(BrokerOptions options)
    {
        var all = new Dictionary<string, string>(options.Properties, StringComparer.Ordinal);
        AddSizes(all, options);
        if (options.Controllers.Count == 0)
        {
            return all;
        }

        all.TryAdd("broker.session.timeout.ms", "3000");
        all.TryAdd("broker.heartbeat.interval.ms", "500");
        return all;
    }

    /// <summary>Adds the computed sizes that differ from Kafka's defaults, so that DescribeConfigs shows them.</summary>
    private static void AddSizes(Dictionary<string, string> properties, BrokerOptions options)
    {
        foreach (var setting in SizeSetting.OfKafka.Where(setting => options.Tiering is not null || setting.Name != SizeSetting.Uploads))
        {
            var value = setting.Get(options.Size).ToString(CultureInfo.InvariantCulture);
            if (value != BrokerConfigs.Find(setting.Name)!.Default)
            {
                properties.TryAdd(setting.Name, value);
            }
        }
    }

    private static string? WhyRefused(BrokerOptions options)
    {
        if (string.IsNullOrWhiteSpace(options.DataDirectory))
        {
            return "A data directory is needed.";
        }

        if (options.NodeId < 0)
        {
            return $"Node id {options.NodeId} is negative.";
        }

        if (options.NodeId == int.MaxValue)
        {
            return $"Node id {options.NodeId} is too large.";
        }

        if (options.Controllers.GroupBy(c => c.NodeId).FirstOrDefault(g => g.Count() > 1) is { } repeated)
        {
            return $"Controller {repeated.Key} is named more than once: {string.Join(", ", repeated)}.";
        }

        if (options.Controllers.Count > Consensus.RaftMachine.MaxVoters)
        {
            return $"{options.Controllers.Count} controllers are more than {Consensus.RaftMachine.MaxVoters}. Three or five are enough for any cluster; other brokers follow them.";
        }

        if (options.IsOnlyController && options.Controllers.All(c => c.NodeId != options.NodeId))
        {
            return $"Node {options.NodeId} has no broker, so it has to be one of the controllers: {string.Join(", ", options.Controllers)}.";
        }

        if (options.RegionSlot is < 0 or >= Limits.MaxRegionSlots)
        {
            return $"Region slot {options.RegionSlot} is not from 0 to {Limits.MaxRegionSlots - 1}.";
        }

        if (options.ClusterId is { } id && (id.Length is 0 or > Limits.MaxTopicNameChars || id.AsSpan().IndexOfAnyExceptInRange('!', '~') >= 0))
        {
            return $"A cluster id is 1 to {Limits.MaxTopicNameChars} printable ASCII characters.";
        }

        if (options.Listeners.Count == 0)
        {
            return "At least one listener is needed.";
        }

        return options.Listeners.FirstOrDefault(l => l.AdvertisedHost.Length == 0 || l.AdvertisedHost is "0.0.0.0" or "::") is { } hidden
            ? $"Listener {hidden.Name} on {hidden.Bind} needs a host that clients can connect to (advertise)."
            : null;
    }

    /// <summary>Settings that Kafka's tools read, and that follow from this broker's options.</summary>
    private static Dictionary<string, string> FromOptions(BrokerOptions options)
    {
        var node = options.NodeId.ToString(CultureInfo.InvariantCulture);
        var settings = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["node.id"] = node,
            ["broker.id"] = node,
            ["process.roles"] = options.IsOnlyController ? "controller" : "broker,controller",
            ["controller.listener.names"] = "CONTROLLER",
            ["listeners"] = string.Join(',', options.Listeners.Select(l => $"{l.Name}://{l.Bind}")),
            ["advertised.listeners"] = string.Join(
                ',', options.Listeners.Select(l => $"{l.Name}://{l.AdvertisedHost}:{(l.AdvertisedPort == 0 ? l.Bind.Port : l.AdvertisedPort)}")),
            ["log.dirs"] = options.DataDirectory,
        };
        if (options.Tiering is not null)
        {
            settings[RemoteConfigs.SystemEnable] = "true";
        }

        if (options.Rack is { } rack)
        {
            settings["broker.rack"] = rack;
        }

        return settings;
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "Property {Name} is known and shown, but this broker behaves the same whatever it is.")]
    private static partial void LogWithoutEffect(ILogger logger, string name);

    [LoggerMessage(Level = LogLevel.Warning, Message = "replica.selector.class {Name} is unknown, so all consumers read from leaders. The only supported class is {Known}.")]
    private static partial void LogUnknownSelector(ILogger logger, string name, string known);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Property {Name} is {Value}, but this broker goes no further than {Limit}.")]
    private static partial void LogLimited(ILogger logger, string name, string value, int limit);
}

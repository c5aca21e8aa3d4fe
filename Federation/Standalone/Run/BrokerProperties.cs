using Broker.Core.Configs;
using Federation.Control.Topics;
using Kernel;

namespace Federation.Standalone.Run;

/// <summary>Reads Kafka's broker properties, and reports those that a broker refuses, each at its own line.</summary>
internal static class BrokerProperties
{
    private static readonly string[] Units = ["ms", "seconds", "minutes", "hours", "bytes"];

    /// <param name="isUsed">Whether this process runs a broker. Without one, wrong properties do not prevent its start.</param>
    /// <param name="isAlone">Whether the broker is the only one of its cluster.</param>
    public static IReadOnlyDictionary<string, string> Read(ConfigNode properties, bool isUsed, bool isAlone)
    {
        var all = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var name in properties.Names)
        {
            if (properties.Text(name) is not { } text)
            {
                continue;
            }

            var (value, wrongUnit) = SettingUnits.Convert(name, text);
            all[name] = value;
            if (WhyRefused(name, value, wrongUnit) is { } why)
            {
                properties.Mistake(name, why, preventsStart: isUsed);
            }
            else if (isAlone && name == "default.replication.factor" && value.Trim() != "1")
            {
                properties.Mistake(name, $"is {value}, but a cluster of one broker refuses such topics; write 1, or name the cluster's `broker.controllers`", preventsStart: false);
            }
        }

        return all;
    }

    /// <summary>What is wrong with a property, in words that follow its name; null if nothing is.</summary>
    public static string? WhyRefused(string name, string value, string? wrongUnit)
    {
        if (BrokerConfigs.Find(name) is not { } property)
        {
            var nearest = Spelling.Nearest(name, BrokerConfigs.All.Select(static known => known.Name));
            return $"is not a broker property{(nearest is null ? "; remove it" : $"; did you mean {nearest}?")}";
        }

        if (BrokerConfigs.IsOption(name))
        {
            return "follows from other settings; remove it, and write `data`, `broker.id`, `broker.rack` and `broker.listeners` instead";
        }

        if (property.TryParse(value, out var canonical, out var problem))
        {
            return null;
        }

        if (wrongUnit is not null)
        {
            return wrongUnit;
        }

        // Without a canonical form, the value is not of the property's type.
        return canonical.Length > 0 ? $"'{value}' is not possible: {property.Rule.WhyIllegal(canonical)}" : property.Type switch
        {
            ConfigType.Boolean => $"'{value}' is not possible; write true or false",
            ConfigType.Short or ConfigType.Int or ConfigType.Long => $"'{value}' is not possible; write a whole number{UnitOf(name)}",
            _ => $"'{value}' is not possible: {problem}",
        };
    }

    private static string UnitOf(string name) =>
        Array.Find(Units, known => name.EndsWith($".{known}", StringComparison.Ordinal)) is { } unit ? $" of {unit}" : "";
}

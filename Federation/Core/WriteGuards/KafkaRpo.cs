using System.Collections.Immutable;
using System.Globalization;
using Federation.Core.ApacheKafka;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.Homes.MoveRules;

namespace Federation.Core.WriteGuards;

/// <summary>Apache Kafka refuses settings that it does not know. So the ledger stores rpo.max and rpo.regions in its place. Pure.</summary>
internal static class KafkaRpo
{
    public static readonly ImmutableArray<string> Names = [RpoRules.MaxConfig, RpoRules.RegionsConfig];

    /// <summary>Completes the settings that a region's cluster has reported for a topic.</summary>
    /// <param name="topic">Null if the ledger does not have it.</param>
    public static ImmutableSortedDictionary<string, string> Complete(
        ImmutableSortedDictionary<string, string> reported, FederatedTopic? topic, RegionId region) =>
        topic?.IsOnKafka(region) == true ? With(reported, topic) : reported;

    /// <summary>An adopted topic on Apache Kafka cannot bring them along, so it gets those of the topic that it replaces.</summary>
    public static FederationCommand.CreateTopic Inherit(FederationCommand.CreateTopic adoption, FederatedTopic replaced) =>
        replaced.KafkaReplicas.Any(replica => replica.Region.Name == adoption.Home)
        && adoption.Mirrors.Count >= RpoRules.RegionsOf(replaced.Configs)
            ? adoption with { Configs = With(replaced.Configs.Clear(), replaced).SetItems(adoption.Configs) }
            : adoption;

    /// <summary>Why Federation's brokers would refuse the values, and so a mirror could not have them; null if they are valid.</summary>
    public static string? WhyInvalid(IReadOnlyDictionary<string, string> settings)
    {
        if (RpoRules.Applies(settings) && RpoRules.MaxOf(settings) is null)
        {
            return $"{RpoRules.MaxConfig} must be a time such as 500ms or 5s, or 0";
        }

        var isCount = int.TryParse(
            settings.GetValueOrDefault(RpoRules.RegionsConfig, "1"), NumberStyles.None, CultureInfo.InvariantCulture, out var count);
        return isCount && count is > 0 and < Limits.MaxRegions ? null
            : $"{RpoRules.RegionsConfig} must be a number from 1 to {Limits.MaxRegions - 1}";
    }

    /// <summary>Why Apache Kafka keeps a topic from getting these changes; null if it does not.</summary>
    public static string? WhyRefused(FederationImage image, FederatedTopic topic, SettingChanges changes)
    {
        if (!changes.Values.Any(static change => change.Value is not null && RpoRules.IsSetting(change.Key)))
        {
            return null;
        }

        var after = topic with { Configs = changes.ApplyTo(topic.Configs) };
        if (!topic.UsesKafka())
        {
            return CutRules.WhyRefused(image, after);
        }

        return WhyInvalid(after.Configs) ?? KafkaRules.WhyRefused(after, image.BundleOf(topic) is not null);
    }

    /// <summary>The command for those of some changes that are about these settings.</summary>
    public static FederationCommand.SetRpo CommandOf(FederatedTopic topic, SettingChanges changes) => new(
        topic.Tenant.Name,
        topic.Name,
        changes.ApplyTo([]).Where(static setting => RpoRules.IsSetting(setting.Key)).ToDictionary(),
        [.. Names.Where(name => changes.Values.TryGetValue(name, out var value) && value is null)]);

    /// <summary>Before a home moves to Apache Kafka with its tenant: gives the ledger a change that a client has just made.</summary>
    /// <param name="moved">The topic with the settings of its old cluster.</param>
    public static IEnumerable<RegionCall> TakeOver(FederationImage image, FederatedTopic moved)
    {
        if (image.Topics.TryGetValue(moved.ClusterName, out var known) && With(known.Configs, moved) is var settings
            && !settings.SequenceEqual(known.Configs))
        {
            yield return new RegionCall.Execute(
                new FederationCommand.NoteSettings(known.Tenant.Name, known.Name, moved.Home.Name, settings));
        }
    }

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.SetRpo set)
    {
        if (!image.Topics.TryGetValue(QualifiedName.Of(set.Tenant, set.Name), out var topic))
        {
            return Refuse(FederationError.NotFound, $"tenant {set.Tenant} has no federated topic {set.Name}");
        }

        // The next home may have got its settings already.
        if (!topic.IsOnKafka(topic.Home) || topic.IsHandingOver || image.IsHeld(topic.Home, topic.Tenant))
        {
            return Refuse(FederationError.Conflict, $"topic {topic.Name} is moving; change its settings afterwards");
        }

        var after = topic with { Configs = topic.Configs.RemoveRange(set.Deleted).SetItems(set.Values) };
        if (WhyInvalid(after.Configs) is { } why)
        {
            return Refuse(FederationError.Invalid, why);
        }

        return after.Configs.SequenceEqual(topic.Configs) ? Unchanged(topic)
            : new([new FederationRecord.SettingsChanged(set.Tenant, set.Name, after.Configs)], new(FederationError.None, Topic: after));
    }

    private static ImmutableSortedDictionary<string, string> With(
        ImmutableSortedDictionary<string, string> settings, FederatedTopic from) =>
        settings.RemoveRange(Names).SetItems(from.Configs.Where(static setting => RpoRules.IsSetting(setting.Key)));
}

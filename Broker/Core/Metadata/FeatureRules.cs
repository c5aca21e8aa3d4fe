using Kernel.Machines;
using Protocol.Wire;

namespace Broker.Core.Metadata;

/// <summary>Decides the levels of the cluster's features.</summary>
public static class FeatureRules
{
    /// <summary>
    /// The highest level of the metadata log that this version reads. Nodes report what they read with each fetch of that log. The quorum raises its level once all do,
    /// and refuses older nodes from then on.
    /// </summary>
    public const int MetadataLevel = 5;

    /// <summary>The level of release d0d43aa, which reads all features.</summary>
    public const int FeaturesLevel = 4;

    private const sbyte Upgrade = 1;
    private const sbyte UnsafeDowngrade = 3;

    /// <summary>The records that give the highest level to each feature without one. A level that an operator has lowered stays.</summary>
    public static IReadOnlyList<ClusterRecord> Missing(ClusterImage image)
        => [.. Feature.All.Append(Feature.ManifestPages)
            .Where(feature => feature != Feature.EligibleLeaderReplicas && !image.Features.ContainsKey(feature.Name))
            .Select(static feature => new ClusterRecord.FeatureChanged(feature.Name, feature.MaxLevel))];

    /// <summary>Decides an operator's request. As in Apache Kafka, nothing changes if one update is refused.</summary>
    public static Decision<ClusterRecord, ClusterReply> Update(ClusterImage image, ClusterCommand.UpdateFeatures command)
    {
        var records = new Dictionary<string, ClusterRecord>(StringComparer.Ordinal);
        foreach (var update in command.Updates)
        {
            var feature = Feature.All.FirstOrDefault(feature => feature.Name == update.Name);
            var present = feature?.LevelIn(image);
            if (WhyRefused(update, feature, present) is { } why)
            {
                return new([], new ClusterReply.Done(ErrorCode.InvalidUpdateVersion, $"No feature was changed, because {update.Name} cannot have level {update.Level}: {why}"));
            }

            // If the request repeats a feature, its last update counts.
            records.Remove(update.Name);
            if (update.Level != present && !command.ValidateOnly)
            {
                records.Add(update.Name, new ClusterRecord.FeatureChanged(update.Name, update.Level));
            }
        }

        return new([.. records.Values], new ClusterReply.Done(ErrorCode.None));
    }

    private static string? WhyRefused(FeatureUpdate update, Feature? feature, short? present) =>
        update.UpgradeType is < Upgrade or > UnsafeDowngrade ? $"upgrade type {update.UpgradeType} is unknown."
        : feature is null ? "this cluster does not have the feature."
        : update.Level > feature.MaxLevel ? $"the highest level is {feature.MaxLevel}."
        : feature == Feature.EligibleLeaderReplicas && update.Level < feature.MaxLevel ? "the brokers always keep eligible leader replicas."
        : update.Level < 0 ? "the lowest level is 0."
        : update.Level < present && update.UpgradeType == Upgrade ? $"it has level {present}. Ask for a downgrade to lower it."
        : update.Level > present && update.UpgradeType != Upgrade ? $"it has level {present}. Ask for an upgrade to raise it."
        : null;
}

using Broker.Core.Metadata;
using Protocol.Wire.Records;

namespace Broker.Core.Sharing;

/// <summary>Decides to which topics brokers write dead letters. They write with their own rights, so a topic must allow it (KIP-1191).</summary>
public static class DeadLetterTopics
{
    /// <summary>Why dead letters cannot be written to a topic; null if they can.</summary>
    /// <param name="tenantPrefix">What a gateway puts before the names of the group's tenant; empty without a gateway, null if it is not known.</param>
    public static string? WhyUnusable(ClusterImage image, string name, string? tenantPrefix) =>
        WhyNotChosen(image, name, tenantPrefix) ?? (image.Find(name)!.Mirror is not { } origin ? null
            : $"The dead-letter topic {name} has its home in region {origin.Region}. "
                + "The group needs one whose home is the region in which it reads.");

    /// <summary>Why a group cannot name a topic; null if it can. It can name a mirror, which may become the home at any time.</summary>
    internal static string? WhyNotChosen(ClusterImage image, string name, string? tenantPrefix)
    {
        var isNamed = name.StartsWith(tenantPrefix + DeadLetter.TopicPrefix, StringComparison.Ordinal)
            || (tenantPrefix is null && name.AsSpan(name.IndexOf('.') + 1).StartsWith(DeadLetter.TopicPrefix, StringComparison.Ordinal));
        return !isNamed ? $"The dead-letter topic must belong to the group's tenant, and its name must begin with '{DeadLetter.TopicPrefix}'."
            : image.Find(name) is not { } topic ? $"The dead-letter topic {name} does not exist. Create it with {DeadLetter.EnableSetting}=true."
            : topic.Configs.GetValueOrDefault(DeadLetter.EnableSetting) != "true" ? $"Topic {name} does not take dead letters. Give it the setting {DeadLetter.EnableSetting}=true."
            : null;
    }
}

using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.Settings;
using Kernel.Ids;
using Protocol.Wire.Records;

namespace Federation.Core.Clients;

/// <summary>Finds out where an application's share groups would drop records in another region. Pure.</summary>
internal static class ShareGroupCheck
{
    /// <summary>The groups whose rejected records would be dropped, or would only wait. A broker writes dead letters to homes.</summary>
    /// <param name="settingsOf">Returns null for a region that has not answered.</param>
    public static IEnumerable<(bool IsObstacle, string Text)> OfDeadLetters(
        FederationImage image, MovingClient moving, Func<string, RegionSettings?> settingsOf)
    {
        var (client, from, to, _) = moving;
        string? TopicOf(string group, string region) => settingsOf(region)?.Groups
            .Find(one => one.Group == QualifiedName.Of(client.Tenant, group) && one.Name == DeadLetter.TopicSetting)?.Value;

        foreach (var group in client.ShareGroups)
        {
            var there = TopicOf(group, to);
            if (settingsOf(from) is null || settingsOf(to) is null)
            {
                yield return (true, $"the settings of share group {group} cannot be read");
            }
            else if (there is null && TopicOf(group, from) is not null)
            {
                yield return (true, $"share group {group} has no dead-letter topic in {to}");
            }
            else if (image.Topics.GetValueOrDefault(there ?? "") is { } topic && topic.Home.Name != to)
            {
                yield return (false, $"the records that share group {group} rejects wait until the home of {topic.Name} is {to}");
            }
        }
    }
}

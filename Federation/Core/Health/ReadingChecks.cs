using Federation.Core.Bundles;
using Federation.Core.Consumers;
using Kernel.Ids;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>Finds the groups outside bundles whose members read the same mirrored topic in several regions. Pure.</summary>
internal static class ReadingChecks
{
    // The longest sessions that brokers allow by default. A group that has moved can keep its former members for so long.
    private static readonly TimeSpan MaxClassicSession = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan MaxOtherSession = TimeSpan.FromMinutes(1);

    /// <summary>What one region contributes to <see cref="Join"/>, as far as the audience may see both the group and the topic.</summary>
    public static IReadOnlyList<GroupReading> In(DoctorFacts facts, Audience audience) =>
    [
        .. from one in facts.Groups
           from read in one.Readings
           where one.Aliases?.ContainsKey(read.Topic) == true
               || (facts.Image.Topics.GetValueOrDefault(read.Topic) is { Mirrors.IsEmpty: false } topic && topic.IsIn(facts.Region))
           let id = QualifiedName.Parse(read.Group)
           let reading = read with { Topic = QualifiedName.Of(id.Tenant, one.NameOf(read.Topic)) }
           where facts.Image.BundleOfId(id.Tenant, id.Name) is null
           where audience.Sees(FindingSubject.Group(reading.Group), facts.Image)
           where audience.Sees(FindingSubject.Topic(reading.Topic), facts.Image)
           select reading,
    ];

    /// <summary>One finding for each group. It names the first of its topics that several regions read.</summary>
    public static IEnumerable<Finding> Join(IEnumerable<(string Region, GroupReading Reading)> readings) => readings
        .GroupBy(static one => (one.Reading.Group, one.Reading.Topic))
        .Select(static same => (same.Key.Group, same.Key.Topic, Regions: LastingRegions([.. same])))
        .Where(static one => one.Regions.Count > 1)
        .OrderBy(static one => one.Topic, StringComparer.Ordinal).DistinctBy(static one => one.Group)
        .Select(static one => About(FindingSubject.Group(Shown(one.Group)), one.Topic, one.Regions));

    /// <summary>The regions that have had members for longer than a move explains. The last sample of a region may be old, too.</summary>
    private static List<string> LastingRegions(List<(string Region, GroupReading Reading)> same)
    {
        var session = same.Exists(static one => one.Reading.HasClassicMembers) ? MaxClassicSession : MaxOtherSession;
        return [.. same.Where(one => one.Reading.Duration > session + GroupWatch.MaxGap).Select(static one => one.Region).Distinct()];
    }

    private static Finding About(FindingSubject group, string topic, List<string> regions) => FindingKind.GroupInSeveralRegions.About(
        group,
        $"{Named(group)} has members that read {QualifiedName.Parse(topic).Name} in {string.Join(" and ", regions)}, "
        + "so each of these regions processes all its records");
}

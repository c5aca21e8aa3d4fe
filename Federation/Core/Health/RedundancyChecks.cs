using Federation.Core.Bundles;
using Federation.Core.Consumers;
using Federation.Core.Measurements;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>Finds the topics that would not survive the loss of a broker, or of their region.</summary>
internal static class RedundancyChecks
{
    private const int UsualReplicas = 3;

    /// <param name="topics">Topics that clients write to in this region.</param>
    public static IEnumerable<Finding> Of(IReadOnlyList<TopicSample> topics, DoctorFacts facts, Audience audience)
    {
        var single = topics.Where(static topic => topic.Partitions.Any(static partition => partition.Replicas.Count == 1));
        return (facts.Cluster.Brokers.Count is > 1 and var brokers ? single.Select(topic => OfReplicas(topic, brokers)) : OfOneBroker(single, facts, audience))
            .Concat(topics.Select(topic => OfMirrors(topic.Name, facts)).OfType<Finding>());
    }

    private static Finding OfReplicas(TopicSample topic, int brokers) => FindingKind.TopicOneReplica.About(
        FindingSubject.Topic(topic.Name),
        $"{Named(FindingSubject.Topic(topic.Name))} has only one replica, so it is unavailable while its broker is down, and lost with that broker's disk",
        $"Run `fed topic reassign {ArgumentsOf(topic.Name, "TOPIC")} --replicas {Math.Min(brokers, UsualReplicas)}` with this region's --url.")
        with { Partitions = topic.Partitions.Count(static partition => partition.Replicas.Count == 1) };

    /// <summary>With one broker, all topics have the same cause and the same remedy. So the region has one finding, or each tenant of an audience that sees only some.</summary>
    private static IEnumerable<Finding> OfOneBroker(IEnumerable<TopicSample> single, DoctorFacts facts, Audience audience) =>
        single.CountBy(topic => audience.Tenants is null ? FindingSubject.OwnRegion : FindingSubject.Tenant(topic.Tenant)).Select(same => FindingKind.ClusterOneBroker.About(
            same.Key,
            $"{Count(same.Value, "topic")}{(audience.Tenants is null ? "" : $" of {same.Key.Name}")} {(same.Value == 1 ? "has" : "have")} only one replica, "
            + $"because the cluster of {facts.Region} has one broker"));

    private static Finding? OfMirrors(string clusterName, DoctorFacts facts)
    {
        var (image, (tenant, name)) = (facts.Image, QualifiedName.Parse(clusterName));
        var federated = image.Topics.GetValueOrDefault(clusterName);
        if (federated is { Mirrors.IsEmpty: false }
            || image.Tenants.Find(tenant) is not { } account
            || Clients.ClientRules.RegionsOf(image, tenant).Order(StringComparer.Ordinal)
                .FirstOrDefault(region => region != facts.Region.Name && DataRegions.Allow(account, region)) is not { } other)
        {
            return null;
        }

        var routes = Clients.ClientRouting.Of(image, tenant).Routes;
        other = routes.Principals().Select(principal => routes.SpareOf(principal, facts.Region.Name)).OfType<string>().LastOrDefault(other);
        var (subject, arguments) = (FindingSubject.Topic(clusterName), ArgumentsOf(clusterName, "TOPIC"));
        var command = image.BundleOfTopic(tenant, name) is { } bundle ? $"fed bundle alter {bundle.Arguments} --mirror {other}"
            : federated is not null ? $"fed topic alter {arguments} --mirror {other}"
            : $"fed topic alter {arguments} --region {facts.Region} --mirror {other}";
        return FindingKind.TopicWithoutMirror.About(
            subject, $"{Named(subject)} has no mirror, so it cannot fail over if {facts.Region} is lost", $"If it has to survive that, run `{command}`.");
    }
}

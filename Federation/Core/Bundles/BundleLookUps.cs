using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Bundles;

/// <summary>Finds bundles and their members in the ledger. All names are the tenant's, without its prefix. Pure.</summary>
public static class BundleLookUps
{
    /// <summary>A tenant's bundles, sorted by name.</summary>
    public static System.Collections.Immutable.ImmutableArray<FederatedBundle> BundlesOf(this FederationImage image, string tenant) =>
        image.Bundles.TryGetValue(tenant, out var bundles) ? bundles : [];

    /// <summary>The bundles whose home is a region.</summary>
    public static IReadOnlyList<FederatedBundle> BundlesAt(this FederationImage image, RegionId home) =>
        [.. image.Bundles.Values.SelectMany(static bundles => bundles).Where(bundle => image.LogOf(bundle).Home == home)];

    /// <summary>A bundle by its name; null if there is none.</summary>
    public static FederatedBundle? FindBundle(this FederationImage image, string tenant, string name) => Find(image, tenant, name, static (bundle, name) => bundle.Name == name);

    /// <summary>The bundle that a topic belongs to, also if the topic does not exist yet; null if there is none.</summary>
    public static FederatedBundle? BundleOfTopic(this FederationImage image, string tenant, string topic) => Find(image, tenant, topic, static (bundle, topic) => bundle.Covers(topic));

    /// <summary>The bundle of a federated topic; null if there is none.</summary>
    public static FederatedBundle? BundleOf(this FederationImage image, FederatedTopic topic) => image.BundleOfTopic(topic.Tenant.Name, topic.Name);

    /// <summary>The bundle of a group or a transactional id; null if there is none.</summary>
    public static FederatedBundle? BundleOfId(this FederationImage image, string tenant, string id) =>
        Find(image, tenant, id, static (bundle, id) => id.StartsWith(bundle.Prefix, StringComparison.Ordinal));

    /// <summary>The commit log of one of the image's bundles. It has the bundle's home, mirrors and failover mode.</summary>
    public static FederatedTopic LogOf(this FederationImage image, FederatedBundle bundle) => image.Topics[bundle.LogClusterName];

    /// <summary>The commit log of one of the image's bundles, and then its other members by name.</summary>
    public static IReadOnlyList<FederatedTopic> MembersOf(this FederationImage image, FederatedBundle bundle) =>
        [image.LogOf(bundle), .. image.TopicsOf(bundle.Tenant).Where(topic => !topic.IsCommitLog && bundle.Covers(topic.Name))];

    /// <summary>The topics whose home changes when this one's does: for a commit log, all members of its bundle. Otherwise only the topic itself.</summary>
    public static IReadOnlyList<FederatedTopic> LedBy(this FederationImage image, FederatedTopic topic) =>
        topic.IsCommitLog && image.BundleOf(topic) is { } bundle ? image.MembersOf(bundle) : [topic];

    /// <summary>Whether a move or a failover has begun, and the new home has not confirmed yet that all members accept writes.</summary>
    public static bool IsMoving(this FederationImage image, FederatedBundle bundle) => image.LogOf(bundle).Move is { IsCancelled: false };

    /// <summary>Whether control decides by itself that the topic's home is lost. For a member of a bundle, the home has to have confirmed that for all members.</summary>
    public static bool FailsOverByItself(this FederationImage image, FederatedTopic topic) =>
        topic.IsLeased && (image.BundleOf(topic) is not { } bundle || image.MembersOf(bundle).All(static member => member.IsLeased));

    /// <summary>The topics on a cluster that belong to a bundle and are not federated, so that no other region has their records. Sorted by name.</summary>
    /// <param name="present">The cluster's names of its topics, with their numbers of partitions.</param>
    public static IReadOnlyList<(string Name, int Partitions)> Unadopted(this FederationImage image, FederatedBundle bundle, IReadOnlyDictionary<string, int> present)
    {
        var prefix = QualifiedName.PrefixOf(bundle.Tenant);
        return
        [
            .. present.Where(topic => topic.Key.StartsWith(prefix, StringComparison.Ordinal) && !image.Topics.ContainsKey(topic.Key))
                .Select(topic => (Name: topic.Key[prefix.Length..], Partitions: topic.Value)).Where(topic => bundle.Covers(topic.Name) && !FederatedBundle.IsLog(topic.Name))
                .OrderBy(static topic => topic.Name, StringComparer.Ordinal),
        ];
    }

    /// <summary>The command that makes a topic of the home's cluster a member.</summary>
    public static FederationCommand.CreateTopic AdoptionOf(this FederationImage image, FederatedBundle bundle, string topic, int partitions)
    {
        var log = image.LogOf(bundle);
        string[] mirrors = [.. log.Mirrors.Select(static mirror => mirror.Name)];
        return new(bundle.Tenant.Name, topic, partitions, log.Home.Name, mirrors, new Dictionary<string, string>()) { ExistsInHome = true };
    }

    /// <summary>
    /// Why a group cannot commit offsets for some topics in a transaction; null if it can. A shared topic fails over apart from its
    /// reader's bundle, so the group could keep the offsets of transactions that the cut removes, and skip their input.
    /// </summary>
    internal static string? WhyNoTransaction(this FederationImage image, string tenant, string group, IEnumerable<string> topics) =>
        image.BundleOfId(tenant, group) is { } bundle && topics.FirstOrDefault(name => image.AttachedAs(tenant, name) != null) is { } alias
            ? $"Transactions of bundle {bundle.Name} cannot commit offsets for the shared topic '{alias}', which does not fail over with "
                + $"it. Use a group and a transactional id that do not begin with '{bundle.Prefix}'."
            : null;

    // Gateways call this for each request, so it allocates nothing.
    private static FederatedBundle? Find(FederationImage image, string tenant, string name, Func<FederatedBundle, string, bool> matches)
    {
        foreach (var bundle in image.BundlesOf(tenant))
        {
            if (matches(bundle, name))
            {
                return bundle;
            }
        }

        return null;
    }
}

using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;

namespace Federation.Core.Clusters;

/// <summary>
/// The ledger as each cluster of a region sees it: with only the accounts, topics, bundles and leftovers of the tenants that live on this cluster. All else is as in the whole
/// image. A change is looked for once, however many clusters there are, and the parts of the other clusters stay the same objects. Immutable.
/// </summary>
public sealed class ClusterImages
{
    // Workers notice changes by reference, also those of a removed cluster until they are stopped.
    private static readonly TenantDirectory NoTenants = new() { Tenants = FederationImage.Empty.Tenants.Tenants.Clear() };

    private readonly RegionId _region;
    private readonly Dictionary<string, FederationImage> _images;

    /// <summary>Before the first record.</summary>
    public ClusterImages(RegionId region)
        : this(region, FederationImage.Empty, new() { [region.Name] = FederationImage.Empty })
    {
    }

    private ClusterImages(RegionId region, FederationImage whole, Dictionary<string, FederationImage> images) => (_region, Whole, _images) = (region, whole, images);

    /// <summary>The image that these are parts of.</summary>
    public FederationImage Whole { get; }

    /// <summary>Whether a cluster's workers have to look at the later of its images. A region's only cluster sees every change.</summary>
    public static bool Differ(FederationImage before, FederationImage after) => after.Scope is null || before != after with
    {
        Version = before.Version, CompletedCommands = before.CompletedCommands, Events = before.Events, Leases = before.Leases, LastUses = before.LastUses,
        Onboardings = before.Onboardings, SignIns = before.SignIns, KeyFingerprints = before.KeyFingerprints,
        EndedSessions = before.EndedSessions, Generations = before.Generations, AccessChanges = before.AccessChanges,
        ClusterStamps = before.ClusterStamps,
    };

    /// <summary>A cluster's image. That of a region's only cluster is the whole image. A cluster that is no member has no tenants.</summary>
    public FederationImage Of(string cluster) => _images.GetValueOrDefault(cluster) ?? PartOf(Whole, cluster, parts: null);

    /// <summary>The images for another state of the ledger, which need not be a later one.</summary>
    public ClusterImages With(FederationImage image)
    {
        if (!image.HasSeveralClusters(_region))
        {
            return new(_region, image, new() { [_region.Name] = image });
        }

        var images = image.ClustersOf(_region).ToDictionary(static cluster => cluster.Name, cluster => PartOf(image, cluster.Name, _images.GetValueOrDefault(cluster.Name)));
        var moved = (image.PlacementSteps.Since(Whole.PlacementSteps) ?? Changes(Whole.PlacementsIn(_region), image.PlacementsIn(_region)))
            .Where(tenant => Whole.PlacementOf(_region, tenant) != image.PlacementOf(_region, tenant)).ToHashSet(StringComparer.Ordinal);
        void Put(string key, bool exists, Func<FederationImage, FederationImage> remove, Func<FederationImage, FederationImage> set)
        {
            var (from, to) = (Whole.PlacementOf(_region, TenantOf(key)), image.PlacementOf(_region, TenantOf(key)));
            if ((from != to || !exists) && images.TryGetValue(from, out var left))
            {
                images[from] = remove(left);
            }

            if (exists && images.TryGetValue(to, out var entered))
            {
                images[to] = set(entered);
            }
        }

        // If the caller knows which keys may have changed or moved, the dictionary is not searched for them.
        void Update<T>(
            Func<FederationImage, ImmutableSortedDictionary<string, T>> read,
            Func<FederationImage, ImmutableSortedDictionary<string, T>, FederationImage> write,
            IEnumerable<string>? keys = null)
        {
            var (before, after) = (read(Whole), read(image));
            var ofMoved = moved.Count == 0 ? [] : after.Keys.Where(key => moved.Contains(TenantOf(key)));
            foreach (var key in keys ?? Changes(before, after).Concat(ofMoved))
            {
                Put(key, after.TryGetValue(key, out var value), part => write(part, read(part).Remove(key)), part => write(part, read(part).SetItem(key, value!)));
            }
        }

        var topics = image.TopicsChangedSince(Whole).Select(static change => (change.Name, Topic: change.After))
            .Concat(moved.SelectMany(tenant => image.TopicsOf(new(tenant))).Select(static topic => (Name: topic.ClusterName, Topic: (FederatedTopic?)topic)));
        foreach (var (name, topic) in topics)
        {
            Put(name, topic is not null, part => part.WithoutTopic(name), part => part.WithTopic(topic!));
        }

        Update(static part => part.Leaving, static (part, topics) => part with { Leaving = topics });
        Update(static part => part.ActiveActive, static (part, topics) => part with { ActiveActive = topics });
        Update(static part => part.Bundles, static (part, bundles) => part with { Bundles = bundles });
        Update(
            static part => part.Tenants.Tenants,
            static (part, tenants) => part with { Tenants = new() { Tenants = tenants } },
            image.Tenants.Steps.Since(Whole.Tenants.Steps)?.Union(moved));
        if (moved.Count > 0 || Whole.Leftovers != image.Leftovers)
        {
            var leftovers = image.Leftovers.ToLookup(left => image.PlacementOf(_region, TenantOf(left.Name)));
            foreach (var (name, part) in images.Where(part => !part.Value.Leftovers.SequenceEqual(leftovers[part.Key])).ToList())
            {
                images[name] = part with { Leftovers = [.. leftovers[name]] };
            }
        }

        return new(_region, image, images);
    }

    private static string TenantOf(string key) => key.IndexOf('.', StringComparison.Ordinal) is >= 0 and var dot ? key[..dot] : key;

    /// <summary>The keys that were added or removed, or have another value.</summary>
    private static IEnumerable<string> Changes<T>(ImmutableSortedDictionary<string, T> before, ImmutableSortedDictionary<string, T> after)
    {
        if (ReferenceEquals(before, after))
        {
            yield break;
        }

        using IEnumerator<KeyValuePair<string, T>> old = before.GetEnumerator(), now = after.GetEnumerator();
        var (hasOld, hasNow) = (old.MoveNext(), now.MoveNext());
        while (hasOld || hasNow)
        {
            var order = !hasOld ? 1 : !hasNow ? -1 : string.CompareOrdinal(old.Current.Key, now.Current.Key);
            if (order != 0 || !EqualityComparer<T>.Default.Equals(old.Current.Value, now.Current.Value))
            {
                yield return order < 0 ? old.Current.Key : now.Current.Key;
            }

            (hasOld, hasNow) = (order <= 0 ? old.MoveNext() : hasOld, order >= 0 ? now.MoveNext() : hasNow);
        }
    }

    /// <param name="parts">The cluster's last image; null if it has no tenants.</param>
    private FederationImage PartOf(FederationImage whole, string cluster, FederationImage? parts)
    {
        var from = parts ?? FederationImage.Empty;
        return whole with
        {
            Scope = (_region, cluster),
            Tenants = parts?.Tenants ?? NoTenants,
            TopicIndex = from.TopicIndex, Leaving = from.Leaving, ActiveActive = from.ActiveActive, Bundles = from.Bundles, Leftovers = from.Leftovers,
        };
    }
}

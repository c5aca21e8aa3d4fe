using Federation.Clusters.Tokens;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport;
using Protocol.Transport.Clusters;

namespace Federation.Clusters;

/// <summary>A region's clusters as the ledger has them now. The hosts of a process share one. Thread-safe.</summary>
public sealed class MemberClusters
{
    private readonly IFederationView _ledger;
    private readonly ReadOnlyMemory<byte> _secret;
    private readonly ClusterViews _views;
    private readonly ChangeFilter _changes;
    private readonly Lock _gate = new();
    private volatile Members _members;

    /// <param name="ledger">Null if there is none. Then the region has only its default cluster.</param>
    /// <param name="configured">How to reach the default cluster.</param>
    /// <param name="secret">The federation's secret, which decrypts the credentials of further clusters.</param>
    public MemberClusters(RegionId region, IFederationView? ledger, ClusterAddress configured, ReadOnlyMemory<byte> secret = default)
    {
        (Region, _ledger, _secret) = (region, ledger ?? new NoLedger(), secret);
        _views = new(region, _ledger);
        _changes = new(_ledger, () => _ledger.Image, static (before, after) => !HaveSameClusters(before, after));
        Configured = configured;
        var (entry, slot) = (FederationImage.Empty.ClusterOf(region), _ledger.Image.Regions.GetValueOrDefault(region.Name));
        _members = new(FederationImage.Empty.Clusters, [new(entry, slot, configured, ViewOf(region.Name))]);
    }

    /// <summary>Raised after a cluster or a placement has changed, in any region. Handlers return at once and do not throw.</summary>
    public event Action? Changed { add => _changes.Add(value); remove => _changes.Remove(value); }

    public RegionId Region { get; }

    /// <summary>The cluster from the region's configuration. It is another object after an import or a release.</summary>
    public MemberCluster Default => Current().All[0];

    /// <summary>The default cluster as the configuration names it. It translates no names, also if the cluster is imported.</summary>
    public ClusterAddress Configured { get; }

    /// <summary>The default cluster, and then the others by name. The list is the same object while they do not change.</summary>
    public IReadOnlyList<MemberCluster> All => Current().All;

    /// <summary>The machine's certificate, for brokers that accept only machines of the federation; null if it has none.</summary>
    public TlsClient? MachineTls { get; init; }

    /// <summary>For credentials that cannot be used.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Whether two images have the same clusters and placements. It compares two references.</summary>
    public static bool HaveSameClusters(FederationImage one, FederationImage other) =>
        ReferenceEquals(one.Clusters, other.Clusters) && ReferenceEquals(one.Placements, other.Placements);

    /// <summary>The address with the translation of names that a cluster's entry asks for.</summary>
    public static ClusterAddress WithNames(ClusterAddress address, FederatedCluster cluster)
    {
        address = address with { ImportedTenant = cluster.Owner is { } owner ? new TenantId(owner) : null, Excluded = cluster.Excluded };
        return cluster.Foreign is { } foreign ? address.Without(foreign.Topics, foreign.Groups) : address;
    }

    /// <summary>The region's cluster with this name; null if it has none.</summary>
    public MemberCluster? Find(string name) => Current().ByName.GetValueOrDefault(name);

    /// <summary>The cluster on which a tenant lives.</summary>
    public MemberCluster Of(string tenant)
    {
        while (true)
        {
            // The tenant may leave a cluster that is then removed, between the two steps.
            var image = _ledger.Image;
            if (Find(image.PlacementOf(Region, tenant)) is var cluster && (cluster is not null || ReferenceEquals(image, _ledger.Image)))
            {
                return cluster ?? Default;
            }
        }
    }

    /// <summary>See <see cref="MemberCluster.View"/>. The cluster need not be a member yet: it has no tenants until then.</summary>
    public IFederationView ViewOf(string cluster) => _views.Of(cluster);

    /// <summary>How this process reaches a further cluster of any region. Throws <see cref="InvalidDataException"/> if its credentials cannot be used.</summary>
    public ClusterAddress AddressOf(FederatedCluster cluster)
    {
        if (cluster.Name == Region.Name)
        {
            // Not a copy, which would share idle connections that translate the names of an earlier import.
            return cluster.Owner is null ? Configured : WithNames(new(Configured.Bootstrap) { Access = Configured.Access }, cluster);
        }

        var credentials = ClusterCredentials.Decrypt(cluster.Credentials, _secret.Span, cluster.Name);
        var tls = credentials.IsForMachines
            ? MachineTls ?? throw new InvalidDataException($"the brokers of {cluster.Name} accept only machines of the federation, and this one has no certificate")
            : credentials.IsEncrypted ? TlsClient.FromPem(credentials.Authority, credentials.Certificate, credentials.Key) : null;
        var address = new ClusterAddress([.. cluster.Addresses.Select(BootstrapAddress.Parse).OfType<System.Net.DnsEndPoint>()])
        {
            Access = credentials == ClusterCredentials.None ? null : new BrokerAccess
            {
                Tls = tls, User = credentials.User, Password = credentials.Password ?? "",
                Mechanism = credentials.Mechanism ?? BrokerAccess.ScramSha512,
            }.With(credentials.Tokens),
        };
        return WithNames(address, cluster);
    }

    /// <summary>Like <see cref="AddressOf"/>. If the credentials cannot be used, this logs the reason, and returns an address without brokers.</summary>
    public ClusterAddress AddressOrNone(FederatedCluster cluster)
    {
        try
        {
            return AddressOf(cluster);
        }
        catch (InvalidDataException e)
        {
            Logger.LogError("this process cannot use cluster {Cluster}: {Reason}", cluster.Name, e.Message);
            return new([]);
        }
    }

    private Members Current()
    {
        if (_members is var members && ReferenceEquals(members.From, _ledger.Image.Clusters))
        {
            return members;
        }

        lock (_gate)
        {
            var (image, known) = (_ledger.Image, _members);
            var all = image.ClustersOf(Region).Select(entry => known.ByName.GetValueOrDefault(entry.Name) is { } member && member.Reaches(entry) ? member
                : new MemberCluster(entry, image.SlotOf(entry), AddressOrNone(entry), ViewOf(entry.Name))).ToList();
            return _members = new(image.Clusters, all.SequenceEqual(known.All) ? known.All : all);
        }
    }

    /// <param name="From">The ledger's clusters.</param>
    private sealed record Members(object From, IReadOnlyList<MemberCluster> All)
    {
        public Dictionary<string, MemberCluster> ByName { get; } = All.ToDictionary(static cluster => cluster.Name, StringComparer.Ordinal);
    }

    private sealed class NoLedger : IFederationView
    {
        public event Action? Changed
        {
            add { }
            remove { }
        }

        public FederationImage Image => FederationImage.Empty;
    }
}

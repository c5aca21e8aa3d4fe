using System.Net;
using Federation.Clusters;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Tests.Unit.Control;
using Tests.Unit.Tenancy;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.SeveralClusters;

/// <summary>Workers follow a region's clusters, and each sees only its own tenants.</summary>
public sealed class ClusterWorkersTests
{
    private static readonly byte[] Secret = new byte[32];
    private readonly MemoryLedger _ledger = new(Clock.System, Accounts.Ledger().Image);
    private readonly MemberClusters _clusters;

    public ClusterWorkersTests() => _clusters = new(new("eu"), _ledger, new([new("localhost", 9092)]), Secret);

    [Fact]
    public async Task Workers_start_and_stop_with_their_clusters()
    {
        var started = new System.Collections.Concurrent.ConcurrentQueue<Worker>();
        Worker Start(MemberCluster cluster)
        {
            var worker = new Worker(cluster);
            started.Enqueue(worker);
            return worker;
        }

        var workers = new ClusterWorkers<Worker>(_clusters, Start);
        _ledger.Execute(ClusterRulesTests.Add("eu-2"));
        await Wait.UntilAsync(() => started.Count == 2);
        _ledger.Execute(new CreateTenant("acme", [], null) { Clusters = ["eu-2"] });
        var first = workers.Of("acme");
        Assert.Equal(("eu-2", 63, "eu"), (first.Cluster.Name, first.Cluster.Slot, workers.Of("demo").Cluster.Name));

        var credentials = new ClusterCredentials { User = "fed", Password = "new", Mechanism = "PLAIN" };
        _ledger.Execute(ClusterRulesTests.Add("eu-2") with { Credentials = credentials.Encrypt(Secret, "eu-2"), IsUpdate = true });
        var second = workers.Of("acme");
        Assert.Equal((true, "new", new DnsEndPoint("eu-2.example", 9092)), (first.IsStopped, second.Cluster.Address.Access?.Password, second.Cluster.Address.Bootstrap[0]));

        _ledger.Execute(new PlaceTenant("acme", "eu"));
        _ledger.Execute(new RemoveCluster("eu-2"));
        await Wait.UntilAsync(() => second.IsStopped);
        Assert.False(workers.Of("acme").IsStopped);
        await workers.DisposeAsync();
        Assert.Equal([true, true, true], started.Select(worker => worker.IsStopped));
    }

    [Fact]
    public void A_view_has_the_changes_of_its_own_tenants()
    {
        _ledger.Execute(ClusterRulesTests.Add("eu-2"));
        _ledger.Execute(new CreateTenant("acme", [], null) { Clusters = ["eu-2"] });
        var (own, other, changes) = (_clusters.Of("acme").View, _clusters.Default.View, new List<string>());
        own.Changed += () => changes.Add("eu-2");
        other.Changed += () => changes.Add("eu");
        _ledger.Execute(new CreateTopic("acme", "orders", 1, "eu", [], new Dictionary<string, string>()));
        Assert.Equal(["eu-2"], changes);
        Assert.Equal((1, 0, _ledger.Image.Version), (own.Image.Topics.Count, other.Image.Topics.Count, other.Image.Version));
        _ledger.Execute(new PlaceTenant("acme", "eu"));
        Assert.Equal((0, 0, 1, 3), (own.Image.Topics.Count, own.Image.Leaving.Count, other.Image.Topics.Count, changes.Count));
    }

    [Fact]
    public void An_imported_cluster_translates_names_and_damaged_credentials_reach_no_broker()
    {
        _ledger.Execute(ClusterRulesTests.Add("old") with { IsDraining = true });
        _ledger.Execute(ClusterRulesTests.Add("bad") with { Credentials = "AAAA" });
        _ledger.Execute(new CreateTenant("legacy", [], null) { Imports = "old" });
        Assert.Equal(new TenantId("legacy"), _clusters.Of("legacy").Address.ImportedTenant);
        Assert.Empty(_clusters.Find("bad")!.Address.Bootstrap);
    }

    private sealed class Worker(MemberCluster cluster) : IAsyncDisposable
    {
        private volatile bool _isStopped;

        public MemberCluster Cluster => cluster;

        public bool IsStopped => _isStopped;

        public ValueTask DisposeAsync()
        {
            _isStopped = true;
            return default;
        }
    }
}

using System.Net;
using System.Net.Sockets;
using Federation.Control.Clusters;
using Federation.Control.Regions;
using Federation.Control.Topics;
using Federation.Core.Health;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Tests.Unit.Tenancy;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.SeveralClusters;

/// <summary>What operators see of a cluster that does not answer, or not in the expected protocol.</summary>
public sealed class SilentClusterTests : IDisposable
{
    private static readonly RegionId Eu = new("eu");
    private readonly FederationLedger _ledger = Accounts.Ledger();
    private readonly TcpListener _server = new(IPAddress.Loopback, Ports.Free());

    public SilentClusterTests()
    {
        _server.Start();
        _ledger.Do(ClusterRulesTests.Add("eu-2"));
        _ledger.Do(new CreateTenant("acme", [], null) { Clusters = ["eu-2"] });
    }

    private ClusterAddress Address => new([new("127.0.0.1", ((IPEndPoint)_server.LocalEndpoint).Port)]);

    public void Dispose() => _server.Dispose();

    [Fact]
    public async Task A_request_without_a_limit_ends_when_no_broker_answers()
    {
        var failure = await Assert.ThrowsAsync<IOException>(
            () => new ClusterPing(Address, Clock.System).WhileItAnswersAsync(new TaskCompletionSource<int>().Task.WaitAsync, CancellationToken.None));
        Assert.StartsWith($"No broker of the cluster answers (no answer from {Address}", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\u0015\u0003\u0003\0\u0002\u0002P", "a TLS alert, so it expects TLS. The check has used neither TLS nor SASL. If the listener needs them, pass --command-config")]
    [InlineData("HTTP/1.1 400 Bad Request\r\n\r\n", "an HTTP answer, so this is not the port of a broker")]
    public async Task A_check_says_what_a_server_expects_instead(string answer, string reason)
    {
        var checking = new ClusterCheck("eu-3", Address, Address with { Bootstrap = [new("127.0.0.1", Ports.Free())] }, Clock.System).RunAsync(CancellationToken.None);
        using var client = await _server.AcceptSocketAsync();
        await client.ReceiveAsync(new byte[1024]);
        await client.SendAsync(System.Text.Encoding.Latin1.GetBytes(answer));
        var facts = await checking;
        Assert.Contains(reason, facts.Problem, StringComparison.Ordinal);
        Assert.Equal(ClusterFault.OtherProtocol, facts.Fault);
    }

    [Fact]
    public void Findings_about_a_topic_name_its_cluster_in_the_regions_that_have_several()
    {
        var finding = FindingKind.MirrorPaused.About(
            FindingSubject.Topic("acme.t"), "the cluster of eu, the cluster of eu-west", "Start the brokers of eu and the brokers of us, or run `fed failover --region eu`.");
        var named = Assert.Single(ClusterFindings.OfTenants(_ledger.Image, ClusterFindings.OfTenants(_ledger.Image, [finding])));
        Assert.Equal("cluster eu-2, the cluster of eu-west", named.Evidence);
        Assert.Equal("Start the brokers of cluster eu-2 and the brokers of us, or run `fed failover --region eu --cluster eu-2`.", named.Remedy);
    }

    [Theory]
    [InlineData("eu-2", "rpo-waiting", "replica-diverged")]
    [InlineData("eu", "replica-diverged")]
    public void No_producer_waits_on_a_cluster_that_its_tenant_has_left(string cluster, params string[] codes)
    {
        FindingKind[] kinds = [FindingKind.RpoWaiting, FindingKind.ReplicaDiverged];
        var findings = kinds.Select(static kind => kind.About(FindingSubject.Topic("acme.t"), "evidence"));
        Assert.Equal(codes, ClusterFindings.On(_ledger.Image, Eu, cluster, findings).Select(static finding => finding.Code));
    }

    [Fact]
    public void The_remedy_for_a_cluster_is_not_one_for_its_region()
    {
        var finding = Assert.Single(ClusterFindings.On(_ledger.Image, Eu, "eu-2", [FindingKind.ClusterUnreachable.About(FindingSubject.OwnRegion, "no answer")]));
        Assert.StartsWith("Start the brokers of cluster eu-2 ", finding.Remedy, StringComparison.Ordinal);
        Assert.Contains("`fed failover --region eu --cluster eu-2`", finding.Remedy, StringComparison.Ordinal);
    }

    [Fact]
    public void A_mirror_on_a_silent_cluster_is_not_being_created()
    {
        _ledger.Do(new CreateTopic("acme", "t", 1, "us", ["eu"], new Dictionary<string, string>()));
        _ledger.Do(new NoteCluster("eu-2", ClusterKind.Unknown, null, new(3, 0, IsReachable: false)));
        var report = new RegionReport([], new Dictionary<string, string?>(), []);
        var topic = TopicStates.Describe(
            _ledger.Image.Topics["acme.t"] with { HomeId = Guid.NewGuid() }, new Dictionary<RegionId, RegionReport> { [Eu] = report, [new("us")] = report }, _ledger.Image);
        Assert.Equal(("degraded", "cluster eu-2 does not answer"), (topic.State, topic.Reason));
    }
}

using System.Collections.Immutable;
using System.Net;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Control.Regions;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Core.Verification;
using Google.Protobuf;
using Grpc.Core;
using Hosting;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Peers;
using Protocol.Contracts.Quotas;
using Tests.Unit.Verification;

namespace Tests.Unit.Control;

/// <summary>Requests to a region on another machine.</summary>
public sealed class RemoteRegionTests : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private readonly string _folder = Directory.CreateTempSubdirectory("remote-region-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_request_does_not_wait_for_a_mirror_in_a_region_that_does_not_answer()
    {
        // The region's ledger lacks the topic, so its mirror never opens.
        using var store = ControlStore.Open(_folder, Clock.System);
        var peers = new PeerOptions { Ledger = store, Region = () => new FakeRegion("us"), Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, CancellationToken.None);

        // This clock is years behind, so the time limit for the region's report has already passed.
        using var region = new RemoteRegion(new RegionId("us"), new PeerChannel(server.Url), new Clock(new FakeTimeProvider()));
        var topic = new FederatedTopic(new TenantId("demo"), "orders", 1, new("eu"), [new RegionId("us")], 1, ImmutableSortedDictionary<string, string>.Empty);
        var failure = await Assert.ThrowsAsync<IOException>(() => region.WaitUntilMirroredAsync(topic, CancellationToken.None).WaitAsync(Limit));
        Assert.StartsWith("unreachable since", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_region_says_why_it_sends_no_records()
    {
        const string answer = "partition 0 of demo.orders has no leader";
        using var store = ControlStore.Open(_folder, Clock.System);
        var peers = new PeerOptions { Ledger = store, Region = () => new FakeRegion("us") { NoFork = answer }, Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, CancellationToken.None);
        using var region = new RemoteRegion(new RegionId("us"), new PeerChannel(server.Url), Clock.System);
        var failure = await Assert.ThrowsAnyAsync<IOException>(() => region.ReadForkAsync("demo.orders", 0, 0, CancellationToken.None));
        Assert.Contains(answer, failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_probe_has_the_digests_of_a_batch_and_not_its_bytes(bool withRecord)
    {
        var (batch, cancel) = (MemoryLog.Batch(10, 50_000, epoch: 3, transaction: 7), CancellationToken.None);
        using var store = ControlStore.Open(_folder, Clock.System);
        var us = new FakeRegion("us") { Fork = batch };
        var peers = new PeerOptions { Ledger = store, Region = () => us, Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, cancel);
        var channel = new PeerChannel(server.Url);
        using var region = new RemoteRegion(new RegionId("us"), channel, Clock.System);
        Assert.Equal(LogProbe.Of(batch, 12, withRecord), await region.ProbeAsync("demo.t", 0, 12, withRecord, cancel));

        var request = new ForkRequest { Region = "us", Fork = "demo.t", Offset = 12, WantsProbe = true, WithRecord = withRecord };
        using var call = channel.Client.ReadFork(request, cancellationToken: cancel);
        Assert.True(await call.ResponseStream.MoveNext(cancel));
        Assert.InRange(call.ResponseStream.Current.CalculateSize(), 1, 100);
        Assert.False(await call.ResponseStream.MoveNext(cancel));
    }

    [Fact]
    public async Task A_region_that_another_process_runs_is_found()
    {
        using var store = ControlStore.Open(_folder, Clock.System);
        var peers = new PeerOptions { Ledger = store, Region = () => new FakeRegion("us"), Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, CancellationToken.None);
        var addresses = new[] { new Uri($"http://127.0.0.1:{Ports.Free()}"), server.Url };
        Assert.Equal(server.Url, await RunningRegion.FindAsync(new("us"), addresses, secure: null, Clock.System, CancellationToken.None));
        Assert.Null(await RunningRegion.FindAsync(new("eu"), addresses, secure: null, Clock.System, CancellationToken.None));
    }

    [Fact]
    public async Task A_request_that_fails_unexpectedly_counts_as_unanswered()
    {
        // A closed channel throws another exception than a region that does not answer.
        var region = new RemoteRegion(new RegionId("us"), new PeerChannel(new Uri($"http://127.0.0.1:{Ports.Free()}")), Clock.System);
        region.Dispose();
        var report = await region.ReportAsync(CancellationToken.None).AsTask().WaitAsync(Limit);
        Assert.StartsWith("unreachable since", Assert.Single(report.Troubles), StringComparison.Ordinal);
    }

    /// <summary>Nobody has asked for the region's report since it did not answer.</summary>
    [Fact]
    public async Task A_region_that_has_returned_is_not_reported_as_unreachable()
    {
        var address = new IPEndPoint(IPAddress.Loopback, Ports.Free());
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        using var region = new RemoteRegion(new RegionId("us"), new PeerChannel(new Uri($"http://{address}")), new Clock(time));
        Assert.NotNull((await region.ReportAsync(CancellationToken.None).AsTask().WaitAsync(Limit)).SilentSinceMs);

        using var store = ControlStore.Open(_folder, Clock.System);
        var peers = new PeerOptions { Ledger = store, Region = () => new FakeRegion("us"), Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(address, peers, secure: null, CancellationToken.None);
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Null((await region.ReportAsync(CancellationToken.None).AsTask().WaitAsync(Limit)).SilentSinceMs);
    }

    /// <param name="answerMs">How long the region needs for an answer. A process that starts is slow.</param>
    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    public async Task A_request_succeeds_as_soon_as_the_region_has_started(int answerMs)
    {
        using var store = ControlStore.Open(_folder, Clock.System);
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow.AddMinutes(5));
        var (cancel, clock) = (CancellationToken.None, new Clock(time));
        FakeRegion? us = null;
        FakeRegion? Answer()
        {
            time.Advance(TimeSpan.FromMilliseconds(answerMs));
            return us;
        }

        var peers = new PeerOptions { Ledger = store, Region = Answer, Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, cancel);
        using var region = new RemoteRegion(new RegionId("us"), new PeerChannel(server.Url), clock);
        var failure = await Assert.ThrowsAsync<IOException>(() => region.ListTopicsAsync(cancel).WaitAsync(Limit));
        Assert.StartsWith("unreachable since", failure.Message, StringComparison.Ordinal);

        us = new("us");
        await region.ListTopicsAsync(cancel).WaitAsync(Limit);
        Assert.Null(region.Latest.SilentSinceMs);
    }

    [Fact]
    public async Task A_refusal_that_is_still_on_its_way_does_not_fail_a_later_request()
    {
        using var store = ControlStore.Open(_folder, Clock.System);
        var (cancel, clock) = (CancellationToken.None, new Clock(new FakeTimeProvider(DateTimeOffset.UtcNow.AddMinutes(5))));
        var refused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var arrives = new ManualResetEventSlim();
        FakeRegion? Answer() => refused.TrySetResult() && arrives.Wait(Limit, cancel) ? null : new("us");

        var peers = new PeerOptions { Ledger = store, Region = Answer, Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, cancel);
        using var region = new RemoteRegion(new RegionId("us"), new PeerChannel(server.Url), clock);
        var earlier = region.ReportAsync(cancel).AsTask();
        await refused.Task.WaitAsync(Limit);

        var later = region.ListTopicsAsync(cancel);
        arrives.Set();
        Assert.NotNull((await earlier.WaitAsync(Limit)).SilentSinceMs);
        await later.WaitAsync(Limit);
        Assert.Null(region.Latest.SilentSinceMs);
    }

    [Fact]
    public async Task A_control_node_that_is_starting_does_not_send_requests_to_itself()
    {
        using var store = ControlStore.Open(_folder, Clock.System);
        RemoteRegion? self = null;
        var peers = new PeerOptions { Ledger = store, Region = () => self, Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, CancellationToken.None);
        using var region = self = new RemoteRegion(new RegionId("us"), new PeerChannel(server.Url), Clock.System);
        var topic = new FederatedTopic(new TenantId("demo"), "orders", 1, new("us"), [], 1, ImmutableSortedDictionary<string, string>.Empty);
        foreach (var request in new Func<Task>[] { () => region.TryTopicAsync(topic, CancellationToken.None), () => region.ShareQuotasAsync([], CancellationToken.None) })
        {
            var failure = await Assert.ThrowsAsync<IOException>(() => request().WaitAsync(Limit));
            Assert.EndsWith("this control node is starting, or is a standby", failure.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_region_hears_what_the_gateways_of_its_other_processes_know_and_reports_it()
    {
        using var store = ControlStore.Open(_folder, Clock.System);
        var us = new FakeRegion("us");
        var peers = new PeerOptions { Ledger = store, Region = () => us, Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, CancellationToken.None);
        using var region = new RemoteRegion(new RegionId("us"), new PeerChannel(server.Url), Clock.System);
        var clients = new ConnectedClients("acme", new("librdkafka", "2.11.0"), 3) { Principals = ["User:app"] };
        var topic = Guid.NewGuid();
        AcknowledgedEnd[] ends = [new(topic, 0, 0, 5), new(topic, 7, 0, long.MaxValue), new(Guid.NewGuid(), 1, 3, 1)];
        await region.NoteGatewaysAsync("gateway-1", [clients], ends, CancellationToken.None).WaitAsync(Limit);
        var noted = Assert.Single(us.Clients["gateway-1"]);
        Assert.Equal(("acme", clients.Software, 3, "User:app"), (noted.Tenant, noted.Software, noted.Connections, Assert.Single(noted.Principals)));
        us.Gateways = us.Gateways! with { Silent = ["gateway-2"] };
        var known = (await region.ReportAsync(CancellationToken.None).AsTask().WaitAsync(Limit)).Gateways!;
        Assert.Equal(ends, known.Ends);
        Assert.Equal(["gateway-2"], known.Silent);
    }

    [Theory]
    [InlineData(-1, "^its clock is 3[56][0-9][0-9] s behind the clock of")]
    [InlineData(1, "^its clock is 3[56][0-9][0-9] s ahead of the clock of")]
    public async Task A_region_with_another_time_is_reported(int hours, string expected)
    {
        using var store = ControlStore.Open(_folder, Clock.System);
        var other = new Clock(new FakeTimeProvider(DateTimeOffset.UtcNow.AddHours(hours)));
        var peers = new PeerOptions { Ledger = store, Region = () => new FakeRegion("us"), Secret = default, Logger = NullLogger.Instance, Clock = other };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, CancellationToken.None);
        using var region = new RemoteRegion(new RegionId("us"), new PeerChannel(server.Url), Clock.System);
        var report = await region.ReportAsync(CancellationToken.None).AsTask().WaitAsync(Limit);
        Assert.Matches(expected, Assert.Single(report.Troubles));
    }

    [Fact]
    public async Task A_region_says_what_a_tenant_uses_of_its_limits()
    {
        using var store = ControlStore.Open(_folder, Clock.System);
        var used = new BucketUsage { Entity = new Entity { Tenant = "acme" }, Rate = 100, Used = 60 };
        var us = new FakeRegion("us") { Usage = [used, new BucketUsage { Entity = new Entity { Tenant = "other" } }] };
        var peers = new PeerOptions { Ledger = store, Region = () => us, Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, CancellationToken.None);
        using var region = new RemoteRegion(new RegionId("us"), new PeerChannel(server.Url), Clock.System);
        Assert.Equal([used], await region.ReadUsageAsync("acme", CancellationToken.None).WaitAsync(Limit));
    }
}

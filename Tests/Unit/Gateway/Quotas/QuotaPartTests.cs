using System.Net;
using System.Net.Sockets;
using Federation.Control.Ledger;
using Federation.Control.Quotas;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Standalone.Parts;
using Federation.Standalone.Regions;
using Grpc.Core;
using Grpc.Net.Client;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.RateLimits;
using Protocol.Wire;
using Protocol.Wire.Messages;
using QuotaService.Holder;
using QuotaService.Service;
using QuotaService.Service.Regions;
using Tests.Unit.Control;
using Tests.Unit.Gateway;

namespace Tests.Unit.Quotas;

/// <summary>When a region's quota service starts. One port is in use at first, and is freed when the region logs an error.</summary>
public sealed class QuotaPartTests : IDisposable, ILoggerProvider, ILogger
{
    private static readonly RegionId Eu = new("eu");
    private readonly TcpListener _other = new(IPAddress.Loopback, Ports.Free());
    private readonly TaskCompletionSource _enforced = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public QuotaPartTests() => _other.Start();

    public void Dispose() => _other.Dispose();

    [Fact]
    public async Task A_quota_service_that_cannot_start_is_started_again()
    {
        var clock = new Clock(new NoPauses());
        var ledger = new MemoryLedger(clock);
        ledger.Execute(new FederationCommand.SetQuotas("acme", "", "", [new("produce", 1)]));
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(this));

        // The gateways of the process do not need the advertised address, which may work only for other machines.
        var bind = (IPEndPoint)_other.LocalEndpoint;
        var role = new QuotaRole(new ListenerOptions("quotas", bind, new DnsEndPoint("quotas.invalid", bind.Port)));
        await using var part = new QuotaPart(new RegionContext(new RegionOptions { Region = Eu, Cluster = [] }, 0, FederationOf(ledger, clock, loggers)), role);
        await _enforced.Task.WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(new Uri($"http://{bind}"), part.Address);
        using var metrics = new StringWriter();
        part.WriteMetrics(metrics, "region=\"eu\"");
        Assert.Contains("fed_quota_service_up{region=\"eu\"} 1\n", metrics.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain(part.Findings(), finding => finding.Code == "quota-service-down");
    }

    [Fact]
    public async Task Envoy_gets_answers_before_the_first_quota_is_set_and_that_quota_applies()
    {
        var ledger = new MemoryLedger(Clock.System);
        var role = new QuotaRole(ListenerOptions.Loopback("quotas", Ports.Free()));
        await using var part = new QuotaPart(new RegionContext(new RegionOptions { Region = Eu, Cluster = [] }, 0, FederationOf(ledger, Clock.System, NullLoggerFactory.Instance)), role);
        await Wait.UntilAsync(async () => await AskAsync() == RateLimitResponse.Types.Code.Ok);
        Assert.Null(part.Address);

        ledger.Execute(new FederationCommand.SetQuotas("acme", "", "", [new("requests", 1)]));
        await Wait.UntilAsync(async () => await AskAsync() == RateLimitResponse.Types.Code.OverLimit);
        Assert.NotNull(part.Address);

        async Task<RateLimitResponse.Types.Code> AskAsync()
        {
            using var channel = GrpcChannel.ForAddress(role.Listener.Url);
            var request = new RateLimitRequest { Descriptors = { new RateLimitDescriptor { Entries = { new RateLimitDescriptor.Types.Entry { Key = "tenant", Value = "acme" } } } } };
            try
            {
                return (await new RateLimitService.RateLimitServiceClient(channel).ShouldRateLimitAsync(request)).OverallCode;
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unavailable)
            {
                return RateLimitResponse.Types.Code.Unknown;
            }
        }
    }

    [Fact]
    public async Task A_control_process_without_the_role_quota_divides_the_quotas_for_the_gateways_that_have_it()
    {
        var ledger = new MemoryLedger(Clock.System);
        ledger.Execute(new FederationCommand.SetQuotas("acme", "", "", [new("connections", 1000)]));
        var control = new ControlRole(ListenerOptions.Loopback("api", Ports.Free()), ListenerOptions.Loopback("peers", Ports.Free()));
        var context = new RegionContext(new RegionOptions { Region = Eu, Cluster = [], Control = control }, 0, FederationOf(ledger, Clock.System, NullLoggerFactory.Instance));
        await using var host = await RegionHost.StartAsync(context, CancellationToken.None);

        var held = new HeldConnections();
        using var limits = new LedgerQuotas(ledger);
        var options = new QuotaNodeOptions { Name = "gateway", Bind = new IPEndPoint(IPAddress.Loopback, 0), Limits = limits, Connections = held };
        var link = new RegionLink(Eu.Name, static () => 1, (request, _) => Task.FromResult(host.ShareQuotas(request)));
        await using var shares = new RegionShares(options, link, new UsageBook(options.Clock), static () => TimeSpan.Zero, NullLogger.Instance);
        await shares.StartAsync();
        await Wait.UntilAsync(() => held.Open(limits.Table, "acme", "app") is null);
        Assert.True(held.IsShared);
        Assert.False(held.IsCutOff);
    }

    [Fact]
    public async Task A_cluster_that_denies_DescribeLogDirs_is_a_finding_while_storage_is_limited()
    {
        await using var broker = new FakeBroker();
        broker.Answer = received => new(received.Message is MetadataRequest ? broker.DefaultMetadata() : new DescribeLogDirsResponse { ErrorCode = (short)ErrorCode.ClusterAuthorizationFailed });
        var ledger = new MemoryLedger(Clock.System);
        ledger.Execute(new FederationCommand.SetQuotas("acme", "", "", [new("storage", 1000)]));
        var options = new RegionOptions { Region = Eu, Cluster = [new("127.0.0.1", broker.EndPoint.Port)] };
        await using var part = new QuotaPart(new RegionContext(options, 0, FederationOf(ledger, Clock.System, NullLoggerFactory.Instance)), role: null);
        await Wait.UntilAsync(() => part.Findings().Count > 0);
        Assert.Equal("storage-not-measured", Assert.Single(part.Findings()).Code);

        ledger.Execute(new FederationCommand.SetQuotas("acme", "", "", [new("storage", null)]));
        await Wait.UntilAsync(() => part.Findings().Count == 0);
    }

    /// <summary>A federation with one region, eu, as far as its quota service needs it.</summary>
    internal static FederationContext FederationOf(IControlLedger ledger, Clock clock, ILoggerFactory loggers) => new()
    {
        Ledger = ledger,
        Regions = () => [new RegionAddresses(Eu)],
        Clock = clock,
        Loggers = loggers,
        IsStarted = () => true,
        Secret = [],
        Peers = null!,
        Control = null!,
        Directory = null!,
        Tenants = null!,
    };

    ILogger ILoggerProvider.CreateLogger(string categoryName) => categoryName == "eu.quotas" ? this : NullLogger.Instance;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (logLevel == LogLevel.Error)
        {
            _other.Stop();
        }
        else if (formatter(state, exception).Contains("the quota service has started", StringComparison.Ordinal))
        {
            _enforced.TrySetResult();
        }
    }

    /// <summary>A clock with which pauses end at once.</summary>
    private sealed class NoPauses : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, period == Timeout.InfiniteTimeSpan ? TimeSpan.Zero : dueTime, period);
    }
}

using System.Net;
using System.Net.Sockets;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Standalone.Parts;
using Federation.Standalone.Regions;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Tests.Unit.Control;

namespace Tests.Unit.Quotas;

/// <summary>A region's quota service whose port is in use at first. The test frees the port when the region logs the error.</summary>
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

    ILogger ILoggerProvider.CreateLogger(string categoryName) => categoryName == "eu.quotas" ? this : Microsoft.Extensions.Logging.Abstractions.NullLogger.Instance;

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

using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Standalone.Parts;
using Federation.Standalone.Regions;
using Hosting;
using Microsoft.Extensions.Logging;

namespace Federation.Standalone;

/// <summary>
/// Keeps the addresses of this process in the ledger. Retries while the ledger is not writable; until then, other machines use the previous addresses. If an
/// operator removes them because the process was unreachable, announces them again.
/// The addresses include the process's <see cref="RoundTrip"/>.
/// </summary>
internal sealed partial class Announcement : IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);
    private readonly IControlLedger _ledger;
    private readonly RoundTrip _roundTrip;
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    public Announcement(
        string node, IReadOnlyList<RegionOptions> regions, IControlLedger ledger, Clock clock, ILogger logger,
        RoundTrip roundTrip = default)
    {
        (_ledger, _clock, _logger, _roundTrip) = (ledger, clock, logger, roundTrip);
        _running = Task.WhenAll(regions.Select(region => Task.Run(() => KeepAsync(new(region.Region.Name, node, AddressesOf(region)), _stop.Token))));
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task KeepAsync(FederationCommand.AnnounceNode command, CancellationToken cancel)
    {
        string? logged = null;
        var key = RegionNode.KeyOf(command.Region, command.Node);
        var former = RoundTrip.Longest(_ledger.Image.Nodes.GetValueOrDefault(key));
        while (true)
        {
            var addresses = command.Addresses.Concat(_roundTrip.Announce(former)).ToDictionary(StringComparer.Ordinal);
            var problem = await TryAsync(command with { Addresses = addresses }, cancel).ConfigureAwait(false);
            if (problem is null && former.Ms > _roundTrip.Ms)
            {
                // No lease of the former length begins any more. Wait until the last one has ended.
                await Task.Delay(former.Scale(HomeLease.Duration), _clock.Provider, cancel).ConfigureAwait(false);
                former = default;
            }
            else if (problem is null)
            {
                await _ledger.UntilAsync(image => !image.Nodes.ContainsKey(key), cancel).ConfigureAwait(false);
            }
            else
            {
                if (problem != logged)
                {
                    LogFailed(command.Region, command.Node, problem);
                }

                await Task.Delay(RetryDelay, _clock.Provider, cancel).ConfigureAwait(false);
            }

            logged = problem;
        }
    }

    private static Dictionary<string, string> AddressesOf(RegionOptions region) =>
        new(HttpPart.AddressesOf(region).ToDictionary().Concat(GatewayPart.AnnouncementOf(region)).Concat(ClusterOf(region)), StringComparer.Ordinal);

    /// <summary>With these entries, `fed cluster add` finds the brokers of a further cluster.</summary>
    private static IEnumerable<KeyValuePair<string, string>> ClusterOf(RegionOptions region)
    {
        if (region.Brokers is [{ Cluster: { } cluster } broker])
        {
            yield return new(RegionAddresses.FurtherCluster, cluster.Name);
            if (broker.Listeners[0].Security == ListenerSecurity.Mtls)
            {
                yield return new(RegionAddresses.OnlyForMachines, "true");
            }
        }
    }

    /// <summary>Returns null, or the reason why the ledger does not have the addresses.</summary>
    private async Task<string?> TryAsync(FederationCommand command, CancellationToken cancel)
    {
        try
        {
            return (await _ledger.ExecuteAsync(command, cancel).ConfigureAwait(false)).Message;
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            // The caller tries again after every error, because the ledger may be writable then.
            return e.Message;
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "the addresses of {Region}/{Node} are not in the ledger, so other regions cannot reach them; it is tried again: {Reason}")]
    private partial void LogFailed(string region, string node, string reason);
}

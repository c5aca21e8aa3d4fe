using Federation.Core.Health;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>
/// Tells the region's active control node, if that is another process, which clients are connected to this process's gateways, and what homes in other regions have
/// acknowledged to them. `fed failover plan` shows the clients. The loss report of a failover uses the acknowledgements. Also passes on the findings of this
/// process, with or without gateways: `fed status` shows them, and shows the process as silent if they do not arrive.
/// </summary>
internal sealed class GatewayReporter : IRegionPart
{
    private readonly RegionContext _context;
    private readonly string _node;
    private readonly RegionHost _host;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    /// <param name="node">This process's name in the ledger.</param>
    /// <param name="host">The part of the region that runs in this process.</param>
    public GatewayReporter(RegionContext context, string node, RegionHost host)
    {
        (_context, _node, _host) = (context, node, host);
        _running = Task.Run(RunAsync);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            var pause = ProcessReports.Interval;
            try
            {
                if (!_context.IsActive && _context.Federation.Peers.Find(_context.Region) is { } control)
                {
                    await control.NoteGatewaysAsync(_node, _host.Clients(), _host.Acknowledged(), _stop.Token).ConfigureAwait(false);
                    var findings = _host.Findings();
                    pause = findings.Count > 0 ? ProcessReports.IntervalWithFindings : pause;
                    await control.NoteFindingsAsync(_node, findings, _stop.Token).ConfigureAwait(false);
                }
            }
            catch (Exception)
            {
                // The control node is down. The next report replaces this one.
            }

            await Task.Delay(pause, _context.Clock.Provider, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}

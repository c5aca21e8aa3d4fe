using Federation.Control.Ledger;
using Federation.Control.Measurements;
using Federation.Control.Regions;
using Federation.Core.Clients;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>Tells the region's active control node which applications this process serves. See <see cref="ReportSchedule"/>.</summary>
internal sealed class ApplicationReporter : IRegionPart
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    public ApplicationReporter(RegionContext context, RegionHost host) => _running = Task.Run(() => RunAsync(context, host));

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task RunAsync(RegionContext context, RegionHost host)
    {
        IRegionPeer? Active() => context.Federation.Peers.Find(context.Region);
        var (control, schedule) = (default(IRegionPeer), new ReportSchedule());
        while (!_stop.IsCancellationRequested)
        {
            if (Active() is var active && active != control)
            {
                (control, schedule) = (active, new());
            }

            var tenants = context.Ledger.Image.Tenants;
            TimeSpan pause;
            try
            {
                // A control node reads the gateways of its own process itself. An empty report tells it that it is still active.
                var isOwn = control is LocalRegion;
                var due = isOwn || host.Options.Gateways.Count == 0 ? [] : schedule.Due(tenants, host.TakeNews(), context.Clock.Monotonic);
                if (control is not null && (isOwn || due is not []))
                {
                    var report = new MeasureCall.NoteApplications(context.NodeName, due, host.Applications(due));
                    await control.MeasureAsync(report, _stop.Token).ConfigureAwait(false);
                }

                pause = schedule.Sent();
            }
            catch (Exception)
            {
                // The control node is down. The next report replaces this one.
                pause = schedule.Failed();
            }

            using var late = new CancellationTokenSource(pause, context.Clock.Provider);
            using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, _stop.Token);
            await context.Ledger.UntilAsync(image => !ReferenceEquals(image.Tenants, tenants) || Active() != control, both.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}

using Federation.Control.Measurements;
using Federation.Control.Regions;
using Federation.Core.Clients;
using Federation.Core.Homes;
using Federation.Core.Routing;
using Hosting;
using Kernel.Ids;

namespace Federation.Control.Clients;

/// <summary>Answers calls about a region's applications from memory, so also while its clusters are down. Thread-safe.</summary>
internal sealed class RegionApplications(RegionId region, IFederationView ledger, IRegionLink link, Clock clock)
{
    private readonly ApplicationReports _reports = new();

    /// <summary>Null for a call about something else.</summary>
    public Task<MeasureAnswer>? AnswerAsync(MeasureCall call) => call switch
    {
        MeasureCall.NoteApplications report => Task.FromResult(Add(report)),
        MeasureCall.ReadApplications read => Task.FromResult(Read(read.Tenant)),
        _ => null,
    };

    private MeasureAnswer Add(MeasureCall.NoteApplications report)
    {
        lock (_reports)
        {
            _reports.Add(report.Node, report.Tenants, report.Clients, clock.Monotonic);
            return new();
        }
    }

    private MeasureAnswer Read(string? tenant)
    {
        var own = link.Applications(tenant is null ? null : [tenant]);
        var others = GatewayAddresses.NodesOf(ledger.Image, region).Where(node => link.Node is not null && node != link.Node);
        lock (_reports)
        {
            return new() { Clients = _reports.Read(tenant, own, others, clock.Monotonic) };
        }
    }
}

using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.RegionControl;

namespace Federation.Core.Drills;

/// <summary>Lets the leader of the control quorum carry out the ledger's drills, so that each ends without its command. Pure.</summary>
internal sealed class RunningDrills
{
    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(1);

    private readonly RegionMachine _machine;
    private readonly HashSet<string> _started = [];
    private (object? Tenants, List<(string Tenant, Drill Drill)> Drills) _known = (null, []);

    public RunningDrills(RegionMachine machine)
    {
        _machine = machine;
        machine.Repeat(Watch, CheckEvery);
    }

    /// <summary>The drills that cannot return at present.</summary>
    public static IEnumerable<Finding> FindingsOf(FederationImage image) => In(image)
        .Where(static one => one.Drill.Progress.Problem is not null).Select(static one => FindingKind.DrillStuck.About(
            FindingSubject.Tenant(one.Tenant),
            $"the drill of tenant {one.Tenant} cannot return to {one.Drill.Lost}: {one.Drill.Progress.Problem}"));

    private static IEnumerable<(string Tenant, Drill Drill)> In(FederationImage image) => image.Tenants.Tenants
        .Where(static one => one.Value.Drills is [.., { IsRunning: true }]).Select(static one => (one.Key, one.Value.Drills[^1]));

    private IEnumerable<RegionCall> Watch()
    {
        var tenants = _machine.Image.Tenants;
        if (_machine.LeadingEpoch is not null)
        {
            _known = ReferenceEquals(tenants, _known.Tenants) ? _known : (tenants, [.. In(_machine.Image)]);
            _known.Drills.FindAll(one => _started.Add(one.Tenant)).ForEach(one => _machine.Start(Run(one.Tenant, one.Drill)));
        }

        yield return new RegionCall.Pause(CheckEvery) { Until = image => !ReferenceEquals(image.Tenants, tenants) };
    }

    private IEnumerable<RegionCall> Run(string tenant, Drill drill)
    {
        yield return new DrillRun(_machine, tenant, drill).Run();
        _started.Remove(tenant);
    }
}

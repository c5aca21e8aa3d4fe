using Federation.Core.Homes;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Procedures that remove the topics and groups of deleted tenants from the region's cluster. They tell the ledger only when no process of the region can create any again,
/// because a new tenant may then get the name. They retry until then, so a region that was unreachable catches up.
/// </summary>
public sealed class TenantSweeps
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private readonly RegionMachine _machine;

    // Why the last attempt for a tenant has failed.
    private readonly Dictionary<TenantId, string> _problems = [];

    // The tenants for which the cluster has been asked already.
    private readonly HashSet<TenantId> _begun = [];

    public TenantSweeps(RegionMachine machine)
    {
        _machine = machine;
        machine.Repeat(Watch, RetryAfter);
    }

    /// <summary>Fails if the ledger refuses, because the region was removed.</summary>
    private static IEnumerable<RegionCall> Tell(FederationCommand command)
    {
        var execute = new Execute(command) { Limit = Patience };
        yield return execute;
        if (execute.Result.Message is { } refusal)
        {
            yield return new Fail(refusal);
        }
    }

    private IEnumerable<RegionCall> Watch()
    {
        var tenants = _machine.Image.Tenants;
        foreach (var tenant in tenants.Tenants.Values.Where(account => account.IsSweepDue(_machine.Region)).Select(static account => account.Id).Union(_problems.Keys).ToList())
        {
            var attempt = All.One(Sweep(tenant)) with { MayFail = true };
            yield return attempt;
            if (attempt.Failure is not { Message: var problem })
            {
                _problems.Remove(tenant);
                _begun.Remove(tenant);
            }
            else if (_problems.GetValueOrDefault(tenant) != problem)
            {
                _problems[tenant] = problem;
                yield return new Log($"region {_machine.Region} still has topics or groups of the deleted tenant {tenant}: {problem}", IsWarning: true);
            }
        }

        // Changes of topics and leases are frequent. They must not end the pause after a failure.
        yield return new Pause(_problems.Count == 0 ? null : RetryAfter) { Until = image => !ReferenceEquals(image.Tenants, tenants) };
    }

    private IEnumerable<RegionCall> Sweep(TenantId tenant)
    {
        // With an old copy of the ledger, this process would delete the topics of a new tenant with the same name. After any command, its copy is current.
        var region = _machine.Region;
        yield return All.One(Tell(new FederationCommand.JoinRegion(region)));
        if (_machine.Image.Tenants.Find(tenant.Name)?.IsSweepDue(region) != true)
        {
            yield break;
        }

        // A gateway that does not know of the deletion accepts the old credentials, and a link opens the tenant's mirrors again. A new tenant could read what they create.
        var processes = new AwaitLedger(_machine.Image.Version) { Limit = Patience };
        yield return processes;
        var sweep = new SweepTenant(tenant, IsRepeated: !_begun.Add(tenant)) { Limit = Patience };
        yield return sweep;
        if (processes.Result.Count > 0)
        {
            yield return new Fail($"{string.Join(", ", processes.Result)} has not confirmed the deletion: start it, or run `fed region forget` if it will not return");
        }

        var (topics, groups) = sweep.Result;
        yield return All.One(Tell(new FederationCommand.NoteTenantRemoved(tenant.Name, region.Name, topics, groups)));
        yield return new Log($"tenant {tenant} is removed from region {region}: {topics} topics, {groups} groups");
    }
}

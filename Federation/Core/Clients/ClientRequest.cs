using Federation.Core.Homes;
using Federation.Core.RegionControl;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Clients;

/// <summary>The procedures that begin the change of a <see cref="ClientPlan"/>, and wait for it. They do not carry it out. Pure.</summary>
internal sealed class ClientRequest(RegionMachine machine, ClientPlan plan)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(250);

    /// <summary>Why the routes are unchanged; null if they have changed, or still may.</summary>
    public FederationReply? Refusal { get; private set; }

    /// <summary>The tenant's state with the new routes; null while they do not apply.</summary>
    public ClientRouting? Result { get; private set; }

    /// <summary>The plan's applications that their new regions have served.</summary>
    public HashSet<MovingClient> Arrived { get; } = [];

    /// <summary>Ends when the change has, or after a time. Fails if the ledger cannot be reached.</summary>
    public IEnumerable<RegionCall> Run(TimeSpan limit)
    {
        if (plan.Command is not { } command)
        {
            Refusal = plan.Refusal;
            yield break;
        }

        var execute = new Execute(command);
        yield return execute;
        if (execute.Result.Error != FederationError.None)
        {
            Refusal = execute.Result;
            yield break;
        }

        yield return new Pause(limit) { Until = image => ClientRouting.Of(image, plan.Tenant).Change is null };
        var routing = ClientRouting.Of(machine.Image, plan.Tenant);
        if (routing.Failure is not null || routing.Number != command.Number + 1)
        {
            var why = routing.Failure ?? "another change has followed it";
            Refusal = FederationReply.Refused(FederationError.Conflict, $"the switch was given up: {why}");
        }
        else if (routing.Change is null)
        {
            Result = routing;
        }
    }

    /// <summary>Ends when the gateways know the new routes and all applications have arrived, or after a time. Does not fail.</summary>
    public IEnumerable<RegionCall> AwaitArrivals(TimeSpan limit)
    {
        var (end, version) = (machine.Now + limit, machine.Image.Version);
        while (Result is not null && machine.Now < end)
        {
            var reads = plan.Reached
                .Select(region => new ReadClients(new(region), plan.Tenant) { Limit = end - machine.Now, MayFail = true }).ToList();
            yield return All.Calls(reads);
            reads.RemoveAll(static read => read.Failure is not null);
            var served = reads.SelectMany(static read => read.Result.Applications.Where(static client => client.Connections > 0)
                .Select(client => (read.Region.Name, client.Principal, client.ClientId))).ToHashSet();
            Arrived.UnionWith(plan.Moving.Where(one => served.Contains((one.To, one.Client.Principal, one.Client.ClientId))));
            if (Arrived.Count == plan.Moving.Count && reads.TrueForAll(read => read.Result.Version >= version))
            {
                yield break;
            }

            yield return new Pause(Poll);
        }
    }
}

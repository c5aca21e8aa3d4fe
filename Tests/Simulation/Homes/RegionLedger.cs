using Federation.Control.Ledger;
using Federation.Core.Homes;

namespace Tests.Simulation.Homes;

/// <summary>A process's copy of the ledger. It sends commands to the leader, again and again, until one is answered.</summary>
internal sealed class RegionLedger(RegionProcess host, FederationImage image) : IControlLedger
{
    private const int AskAgainMs = 300;
    private const int Attempts = 15;

    public event Action? Changed;

    public FederationImage Image { get; private set; } = image;

    public void Take(FederationImage newer)
    {
        Image = newer;
        Changed?.Invoke();
    }

    public async ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default)
    {
        var control = host.World.Control;
        for (var i = 0; i < Attempts && !cancel.IsCancellationRequested; i++)
        {
            try
            {
                var leader = host.World.Hosts[control.Leader];
                var (reply, version) = await host.CallAsync<(FederationReply, int)>(leader.Address, respond => control.Execute(leader, command, respond), AskAgainMs);

                // When this returns, the image has the caller's change.
                host.Learn(version);
                return reply;
            }
            catch (IOException)
            {
                // The leader is lost, or has no majority. There may be another one now.
            }
        }

        throw new IOException("the ledger cannot be changed");
    }
}

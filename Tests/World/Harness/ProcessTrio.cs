namespace Tests.World.Harness;

/// <summary>
/// The three regions as processes, which start faster than containers. Only the links can be cut: the control nodes always reach each other.
/// </summary>
internal sealed class ProcessTrio : RegionTrio
{
    private readonly TestFederation _regions = TestFederation.OfSingleMachines([.. Names]);
    private readonly HashSet<string> _running = [.. Names];
    private readonly HashSet<string> _cutOff = [];

    private ProcessTrio()
    {
        foreach (var machine in _regions.Machines)
        {
            machine.Network = new LinkNetwork();
        }
    }

    /// <summary>Returns when every region is ready and votes in the control quorum.</summary>
    public static async Task<ProcessTrio> StartAsync()
    {
        var trio = new ProcessTrio();
        try
        {
            await trio._regions.StartAsync();
            await trio.WithAllVotersAsync(Names[0]);
            return trio;
        }
        catch
        {
            await trio.DisposeAsync();
            throw;
        }
    }

    public override string Gateway(string region) => _regions.Gateway(region);

    public override string Url(string region) => _regions.Url(region);

    public override async Task KillAsync(string region)
    {
        await _regions[region].KillAsync();
        _running.Remove(region);

        // What the region had sent while it was cut off must not arrive later.
        _regions[region][1].Network!.Reset();
        SetNetworks();
    }

    public override async Task StartAsync(string region)
    {
        _running.Add(region);
        SetNetworks();
        await _regions[region].StartAsync();
    }

    public override Task CutOffAsync(string region)
    {
        _cutOff.Add(region);
        SetNetworks();
        return Task.CompletedTask;
    }

    public override Task JoinAsync(string region)
    {
        _cutOff.Remove(region);
        SetNetworks();
        return Task.CompletedTask;
    }

    public override string Logs() => _regions.Output;

    public override ValueTask DisposeAsync() => _regions.DisposeAsync();

    /// <summary>
    /// A link's network does not know which region a connection comes from. So while a running region is cut off, no region receives anything from another one.
    /// </summary>
    private void SetNetworks()
    {
        var isCut = _cutOff.Overlaps(_running);
        foreach (var network in _regions.Machines.Select(static machine => machine.Network!))
        {
            if (isCut)
            {
                network.Cut();
            }
            else
            {
                network.Join();
            }
        }
    }
}

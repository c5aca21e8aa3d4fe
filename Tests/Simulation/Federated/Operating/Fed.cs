using Federation.Cli;
using Protocol.Contracts.Control;
using Protocol.Transport;
using Tests.Simulation.Federated.Checks;

namespace Tests.Simulation.Federated.Operating;

/// <summary>The operator's command line.</summary>
internal sealed class Fed(World world)
{
    /// <summary>The exit code of a change that the ledger has, and that regions still carry out.</summary>
    public const int NotYetEverywhere = 8;

    /// <summary>Runs `fed` against a region, and returns its exit code.</summary>
    public async Task<int> RunAsync(string arguments, string region)
    {
        world.Story.Tell($"fed {arguments} (in {region})");
        string[] words = [.. arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries), "--url", $"{UrlOf(region)}"];
        Assert.Empty(CommandTree.ErrorsIn(words));
        var command = CommandTree.RunAsync(words, new() { ProcessTerminationTimeout = null, EnableDefaultExceptionHandler = false });
        Rules.Require("N6", await Task.WhenAny(command, Task.Delay(World.MaxWaitMs)) == command, $"`fed {arguments}` does not end");
        var code = await command;
        world.Story.Tell($"    exit code {code}");
        return code;
    }

    /// <summary>Regions that have just started refuse some commands, for example until all control nodes vote.</summary>
    public Task UntilDoneAsync(string arguments) => World.EventuallyAsync(
        "N6", async () => await RunAsync(arguments, world.Plan.Home) is 0 or NotYetEverywhere ? null : $"`fed {arguments}` fails");

    /// <summary>The findings of `fed status`; null if the region does not answer.</summary>
    public async Task<IReadOnlyList<FindingResource>?> FindingsAsync(string region)
    {
        using var client = new ControlClient(UrlOf(region));
        try
        {
            return (await client.SendAsync(RegionCalls.Status(), CancellationToken.None)).Value.Findings;
        }
        catch (CliException)
        {
            return null;
        }
    }

    /// <summary>`fed tenant create` would also test the tenant, with a client that the virtual network does not have.</summary>
    public async Task CreateTenantAsync(string name, string cluster)
    {
        world.Story.Tell($"the operator creates tenant {name} on {cluster}");
        using var client = new ControlClient(UrlOf(world.Plan.Home));
        var create = ControlCall.Post($"/v1/tenants", TenantJson.Default.TenantResource)
            .WithBody(new CreateTenantBody { Name = name, Clusters = [cluster] }, TenantJson.Default.CreateTenantBody);
        await client.SendAsync(create, CancellationToken.None);
    }

    public async Task<BrokerAccess> CreateCredentialAsync(string name, string tenant = "demo")
    {
        using var client = new ControlClient(UrlOf(world.Plan.Home));
        var issued = await client.SendAsync(CredentialCalls.Create(tenant, new() { Name = name }), CancellationToken.None);
        return new() { User = issued.Value.Username, Password = issued.Value.Password, Mechanism = BrokerAccess.ScramSha256 };
    }

    private Uri UrlOf(string region) => new($"http://{world.ControlOf(region).Address}:{MachineConfig.ApiPort}");
}

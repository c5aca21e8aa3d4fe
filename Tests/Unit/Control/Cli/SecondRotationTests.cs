using Federation.Core.Clients;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Tests.Unit.Control;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Cli;

/// <summary>A previous password works for as long as its rotation has promised, unless an operator confirms its end.</summary>
public sealed class SecondRotationTests
{
    private const string Rotate = "credential rotate app --tenant acme";

    [Fact]
    public async Task A_second_rotation_needs_a_confirmation()
    {
        await using var api = await RotatedAsync();
        var before = CredentialOf(api);
        var refused = await api.FedAsync(Rotate);
        Assert.Equal(5, refused.Code);
        Assert.Contains("--yes", refused.Errors, StringComparison.Ordinal);
        Assert.Same(before, CredentialOf(api));
        Assert.Equal(0, (await api.FedAsync($"{Rotate} --yes")).Code);
        Assert.Same(before.Secrets, CredentialOf(api).Previous);
    }

    [Fact]
    public async Task A_leaked_password_is_ended_without_a_question()
    {
        await using var api = await RotatedAsync();
        Assert.Equal(0, (await api.FedAsync($"{Rotate} --overlap 0")).Code);
        Assert.Equal(0, CredentialOf(api).PreviousUntilMs);
    }

    [Fact]
    public async Task The_clients_with_the_previous_password_are_named()
    {
        await using var api = await RotatedAsync();
        var old = new ClientApplication("acme", "app", "till-1", ClientSoftware.Unknown)
        {
            Connections = 1, Passwords = [new("app", CredentialOf(api).PreviousGeneration)],
        };
        var renewed = old with { ClientId = "till-2", Passwords = [new("app", CredentialOf(api).Generation)] };
        api.Regions["us"] = new FakeRegion("us") { Measure = _ => new() { Clients = new([old, renewed], 1, [], []) } };
        const string Users = "client id 'till-1' in us, maybe clients of gateways that do not report";
        Assert.Contains(Users, (await api.FedAsync(Rotate)).Errors, StringComparison.Ordinal);
        var shown = await Fed.RunProgramAsync("FED_URL", $"{api.Url}", "tenant", "show", "acme");
        Assert.Contains(Users, shown.Output, StringComparison.Ordinal);
    }

    private static Credential CredentialOf(ControlApi api) => api.Ledger.Image.Tenants.FindUser("acme.app")!;

    private static async Task<ControlApi> RotatedAsync()
    {
        var api = await ControlApi.StartAsync();
        api.Ledger.Execute(new FederationCommand.CreateCredential("acme", "app", "app", Accounts.Secrets("first")));
        Assert.Equal(0, (await api.FedAsync(Rotate)).Code);
        return api;
    }
}

using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Core.Clients;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Protocol.Contracts.Control;

namespace Federation.Control.Clients;

/// <summary>
/// Gives a new tenant or principal its <see cref="DefaultStandby"/>, before its first client has a password. No running client changes
/// regions because of that. Thread-safe.
/// </summary>
internal sealed class FirstStandbys(ControlNode control)
{
    private FederationImage Image => control.Tenants.Ledger.Image;

    /// <summary>Returns why the ledger does not have the rule; null if it does.</summary>
    public static async Task<string?> SetAsync(IControlLedger ledger, string tenant, ClientStandby rule, CancellationToken cancel)
    {
        try
        {
            var set = new FederationCommand.SetDefaultStandby(tenant, rule.Region, rule.Standby) { Principal = rule.Principal };
            var reply = await ledger.ExecuteAsync(set, cancel).ConfigureAwait(false);
            return reply.Error == FederationError.None ? null : reply.Message;
        }
        catch (IOException e)
        {
            // The ledger refuses it during a rolling upgrade, and the clients work without it.
            return e.Message;
        }
    }

    /// <summary>The standby of clients whose region is not named; null if they have one, or if they may run in several regions.</summary>
    /// <param name="principal">Null for a new tenant.</param>
    public async Task<ClientStandby?> ChooseAsync(string tenant, string? principal, CancellationToken cancel)
    {
        // An imported tenant has principals that the ledger does not know.
        var image = Image;
        var routes = ClientRouting.Of(image, tenant).Routes;
        if (routes.StandbyOf(principal) is not null || HasCredential(tenant, principal)
            || ImportRules.OriginOf(image, tenant) is not null || DefaultStandby.Of(image, tenant) is not { } rule)
        {
            return null;
        }

        var (connected, _) = await control.Applications.ConnectedAsync(tenant, cancel).ConfigureAwait(false);
        var isElsewhere = connected.Exists(one => one.Region != routes.RegionOf(one.Client.Principal, rule.Region)
            && !one.Client.Software.IsOwn() && routes.StandbyOf(one.Client.Principal) is null);
        return isElsewhere ? null : rule with { Principal = principal };
    }

    /// <summary>
    /// The standby of a principal whose clients run in a region; null if it has that one, or if the tenant has no other region. Throws
    /// <see cref="RefusedException"/> if the rule could move clients.
    /// </summary>
    public async Task<ClientStandby?> ChooseAsync(string tenant, string principal, string region, CancellationToken cancel)
    {
        var image = Image;
        if (!ClientRules.RegionsOf(image, tenant).Contains(region))
        {
            throw RefusedException.Invalid(ClientRules.NotOfTenant(image, tenant, region));
        }

        var present = ClientRouting.Of(image, tenant).Routes.StandbyOf(principal);
        if (present?.Region == region || DefaultStandby.For(image, tenant, principal, region) is not { } rule)
        {
            return null;
        }

        var (connected, _) = await control.Applications.ConnectedAsync(tenant, cancel).ConfigureAwait(false);
        var isConnected = connected.Exists(one => one.Client.Principal == principal);
        if (isConnected || present?.Principal == principal || HasCredential(tenant, principal))
        {
            throw RefusedException.Conflict(
                $"{principal} is a principal of {tenant} already, and its clients may run elsewhere. Choose another one, or first run "
                + $"`fed clients standby {rule.Standby} --tenant {tenant} --principal {principal} --region {region}`");
        }

        return rule;
    }

    /// <summary>
    /// Sets a chosen rule, and adds it to a credential. It does not fail, because only the answer has the password: the caller sees that
    /// the credential has no standby.
    /// </summary>
    public async Task<IssuedCredential> GiveAsync(IssuedCredential credential, ClientStandby? rule, CancellationToken cancel)
    {
        var ledger = control.Tenants.Ledger;
        if (rule is not null && ledger.HasSafeDefaults)
        {
            await SetAsync(ledger, credential.Tenant, rule, cancel).ConfigureAwait(false);
        }

        return control.Tenants.WithStandby(credential);
    }

    private bool HasCredential(string tenant, string? principal) =>
        Image.Tenants.Find(tenant)?.Credentials.Values.Any(one => one.Principal == principal) == true;
}

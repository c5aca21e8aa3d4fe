using System.Security.Cryptography;
using Federation.Control.Access;
using Federation.Control.Groups;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.Tenancy.Accounts;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants;

/// <summary>`POST /v1/tenants/{tenant}/passwords`: lets users keep the passwords of an earlier cluster.</summary>
internal static class PasswordImports
{
    private const int CommandsAtOnce = 32;

    public static void Map(WebApplication app, ControlNode control) =>
        app.MapPost("/v1/tenants/{tenant}/passwords", async (string tenant, ImportPasswordsBody body, CancellationToken cancel) =>
        {
            var changed = await ImportAsync(control.Tenants, tenant, body, cancel).ConfigureAwait(false);
            return Results.Json(changed, TenantJson.Default.CredentialResourceArray);
        }).Produces<CredentialResource[]>().AddEndpointFilter(control.Access).For(Scope.Tenant, inAnyState: true);

    private static async Task<CredentialResource[]> ImportAsync(
        TenantAdmin tenants, string tenant, ImportPasswordsBody body, CancellationToken cancel)
    {
        var image = tenants.Ledger.Image;
        if (image.Tenants.Find(tenant) is not { State: not TenantState.Deleted } account)
        {
            throw RefusedException.NotFound($"there is no tenant {tenant}");
        }

        var names = UsersOf(account, body);
        var cluster = body.FromCluster is null ? null : ClusterOf(image, tenant);
        var commands = names.Select(name => CommandFor(account, name, body.Passwords?[name], cluster)).ToList();

        // A mistake in one user changes no other.
        Check(commands.Select(command => FederationLedger.Preview(image, command, tenants.Clock.Now)));
        foreach (var some in commands.Chunk(CommandsAtOnce))
        {
            Check(await Task.WhenAll(some.Select(command => tenants.Ledger.ExecuteAsync(command, cancel).AsTask())).ConfigureAwait(false));
        }

        return Array.FindAll(tenants.Find(tenant)?.Credentials ?? [], credential => names.Contains(credential.Name));
    }

    private static HashSet<string> UsersOf(TenantAccount account, ImportPasswordsBody body)
    {
        HashSet<string> names = body switch
        {
            { Passwords: { Count: > 0 } passwords, FromCluster: null } => [.. passwords.Keys],
            { Passwords: null, FromCluster: [] } => [.. account.Credentials.Values
                .Where(static one => one.Name == one.Principal && one.Name != "ANONYMOUS" && one.Secrets.Imported is null)

                // The old password may be the reason for a rotation.
                .Where(static one => one.Previous is null).Select(static one => one.Name)],
            { Passwords: null, FromCluster: { } users } => [.. users.Select(static user => user ?? "")],
            _ => throw RefusedException.Invalid("give either passwords or fromCluster"),
        };

        // Clients sign in as TENANT.NAME, so that is easily taken for the credential's name.
        var prefix = $"{account.Id.Name}.";
        if (names.FirstOrDefault(name => name.StartsWith(prefix, StringComparison.Ordinal) && !account.Credentials.ContainsKey(name)
            && account.Credentials.ContainsKey(name[prefix.Length..])) is { } qualified)
        {
            throw RefusedException.Invalid($"{qualified} would become a new user: write {qualified[prefix.Length..]}, without the tenant");
        }

        return names.Union(account.Credentials.Keys).Count() <= TenantLimits.MaxCredentials
            ? names
            : throw RefusedException.Invalid($"a tenant has at most {TenantLimits.MaxCredentials} credentials");
    }

    private static string ClusterOf(FederationImage image, string tenant) => ImportRules.OriginOf(image, tenant) switch
    {
        null => throw RefusedException.Invalid($"tenant {tenant} has no imported cluster that could check passwords"),
        { IsDefault: false, Credentials: null } open =>
            throw RefusedException.Invalid($"cluster {open.Name} was added with a listener without SASL, which checks no passwords"),
        var cluster => cluster.Name,
    };

    private static FederationCommand.ImportPassword CommandFor(TenantAccount account, string name, string? password, string? cluster)
    {
        if (cluster is null && password is not { Length: > 0 and <= ImportedPassword.MaxChars })
        {
            throw RefusedException.Invalid($"the password of {name} must have 1 to {ImportedPassword.MaxChars} characters");
        }

        var present = account.Credentials.GetValueOrDefault(name)?.Secrets;
        var secrets = present ?? GeneratedPassword.Derive(GeneratedPassword.New());
        var imported = password is null
            ? new(Sha256: null, Sha512: null, cluster)
            : ImportedPassword.Of(password, secrets, RandomNumberGenerator.GetBytes(ImportedPassword.SaltBytes));
        return new(account.Id.Name, name, imported) { IfMissing = present is null ? secrets : null };
    }

    private static void Check(IEnumerable<FederationReply> replies)
    {
        foreach (var reply in replies.Where(static reply => reply.Error != FederationError.None))
        {
            throw RefusedException.Of(reply);
        }
    }
}

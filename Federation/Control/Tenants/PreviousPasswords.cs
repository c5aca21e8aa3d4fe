using Federation.Core.Clients;
using Federation.Core.Homes;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants;

/// <summary>Finds the clients that are connected with the password from before a credential's last rotation. Thread-safe.</summary>
internal sealed class PreviousPasswords(ControlNode control)
{
    private const int MaxNamed = 20;

    /// <summary>The credentials with these clients. It asks no region unless a previous password still works.</summary>
    public async Task<CredentialResource[]> WithClientsAsync(TenantResource tenant, CancellationToken cancel)
    {
        if (!Array.Exists(tenant.Credentials, static one => one.PreviousPasswordUntil is not null))
        {
            return tenant.Credentials;
        }

        var (connected, isComplete) = await control.Applications.ConnectedAsync(tenant.Name, cancel).ConfigureAwait(false);
        return Array.ConvertAll(
            tenant.Credentials, one => one.PreviousPasswordUntil is null ? one : one with { PreviousPasswordClients = ClientsOf(one) });

        string[] ClientsOf(CredentialResource credential)
        {
            var generation = control.Tenants.Ledger.Image.Tenants.FindUser(credential.Username)?.PreviousGeneration;
            var names = connected.Where(one => one.Client.Passwords.Contains(new PasswordUse(credential.Name, generation ?? 0)))
                .Select(static one => $"client id '{one.Client.ClientId}' in {one.Region}").Distinct().ToList();
            return
            [
                .. names.Take(MaxNamed),
                .. names.Count > MaxNamed ? [$"{names.Count - MaxNamed} more"] : Array.Empty<string>(),
                .. isComplete ? Array.Empty<string>() : ["maybe clients of gateways that do not report"],
            ];
        }
    }

    /// <summary>Rotates a password. If that would end the previous one early, the refusal names the clients that use it.</summary>
    public async Task<TenantOutcome<IssuedCredential>> RotateAsync(
        string tenant, string name, long? overlapSeconds, bool isConfirmed, CancellationToken cancel)
    {
        var outcome = await control.Tenants.RotateCredentialAsync(tenant, name, overlapSeconds, isConfirmed, cancel).ConfigureAwait(false);
        if (outcome.Error != FederationError.Conflict || control.Tenants.Find(tenant) is not { } found)
        {
            return outcome;
        }

        var credentials = await WithClientsAsync(found, cancel).ConfigureAwait(false);
        var users = Array.Find(credentials, one => one.Name == name)?.PreviousPasswordClients is { Length: > 0 } clients
            ? $"It is in use: {string.Join(", ", clients)}"
            : "No connected client reads or writes with it, but others may still have it";
        return outcome with { Message = $"{outcome.Message}. {users}. To end it, confirm with --yes (API: ?confirm=true)" };
    }
}

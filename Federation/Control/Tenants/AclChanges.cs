using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Kernel;

namespace Federation.Control.Tenants;

/// <summary>Changes a tenant's ACLs for an operator, and finds out whom that would lock out. Thread-safe.</summary>
internal sealed class AclChanges(ControlNode control)
{
    /// <summary>A default as the API and files have it.</summary>
    public static string? Text(AclDefault? value) => value?.ToString().ToLowerInvariant();

    /// <summary>Returns null and the reason for another word than allow or deny.</summary>
    public static AclDefault? ReadDefault(string? text, out string? problem)
    {
        var found = Choice.Find<AclDefault>(text);
        problem = found is null ? $"'{text}' is not a default for resources without ACLs: allow or deny" : null;
        return found;
    }

    /// <summary>Names the connected applications that lose access because open resources are closed; null for none.</summary>
    public async Task<string?> LockoutAsync(FederationCommand.ChangeAcls change, CancellationToken cancel)
    {
        var image = control.Tenants.Ledger.Image;
        if (image.Tenants.Find(change.Tenant) is not { State: not TenantState.Deleted, Acls: var before })
        {
            return null;
        }

        var after = AclRules.After(before, change);
        if (!Lockout.MayClose(before, after))
        {
            return null;
        }

        var (connected, isComplete) = await control.Applications.ConnectedAsync(change.Tenant, cancel).ConfigureAwait(false);
        var unseen = isComplete ? [] : Lockout.Recent(image, change.Tenant, control.Tenants.Clock.WallMs);

        // A client counts as an application only when it has read, written or joined something.
        var (clients, _) = await control.ClientsAsync(change.Tenant, cancel).ConfigureAwait(false);
        var idle = clients.SelectMany(static one => one.Principals).Select(principal => Lockout.Idle(change.Tenant, principal));
        return Lockout.Describe(image, change.Tenant, after, connected.Select(static one => one.Client).Concat(idle).Concat(unseen));
    }

    /// <summary>Executes a change. A leader of release d0d43aa accepts a new default, but ignores it.</summary>
    public async Task<FederationReply> ExecuteAsync(FederationCommand.ChangeAcls change, CancellationToken cancel)
    {
        var ledger = control.Tenants.Ledger;
        var reply = await ledger.ExecuteAsync(change, cancel).ConfigureAwait(false);
        var present = ledger.Image.Tenants.Find(change.Tenant)?.Acls.Default;
        return reply.Error != FederationError.None || (change.Default ?? present) == present ? reply : new(
            FederationError.Conflict,
            $"the default '{Text(change.Default)}' was not stored. Repeat the command when all control nodes are upgraded");
    }
}

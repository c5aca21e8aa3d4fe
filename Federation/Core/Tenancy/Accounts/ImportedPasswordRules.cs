using Federation.Core.Homes;
using Kernel.Machines;

namespace Federation.Core.Tenancy.Accounts;

/// <summary>The control ledger's rules for <see cref="ImportedPassword"/>. Pure.</summary>
internal static class ImportedPasswordRules
{
    private const int MaxNamedUsers = 10;

    public static Decision<FederationRecord, FederationReply> Decide(
        FederationImage image, TenantAccount account, FederationCommand.ImportPassword import)
    {
        var (name, credential) = (import.Name, account.Credentials.GetValueOrDefault(import.Name));
        if (import.CheckedGeneration is { } generation
            && (credential?.Generation != generation || credential.Secrets.Imported?.Cluster is null))
        {
            return Refuse($"credential {name} has changed since the cluster checked its password");
        }

        if (credential is not null && credential.Principal != name)
        {
            return Refuse($"credential {name} is that of User:{credential.Principal}, so the user {name} would get other rights. "
                + "Revoke it, and create it again under another name");
        }

        if (import.Password.Cluster is { } cluster && image.FindCluster(cluster)?.Owner != import.Tenant)
        {
            return Refuse($"tenant {import.Tenant} was not imported from cluster {cluster}");
        }

        var imported = new FederationRecord.PasswordImported(import.Tenant, name, import.Password);
        if (credential is not null)
        {
            return new([imported], new(FederationError.None));
        }

        if (import.IfMissing is not { } secrets)
        {
            return Refuse($"tenant {import.Tenant} has no credential {name}");
        }

        var created = TenantRules.Create(account, new(import.Tenant, name, name, secrets));
        return created.Reply.Error == FederationError.None ? created with { Records = [.. created.Records, imported] } : created;
    }

    /// <summary>Why clients could not sign in without this cluster; null if all could.</summary>
    public static string? WhyNeeded(FederationImage image, FederatedCluster cluster)
    {
        var users = (image.Tenants.Find(cluster.Owner ?? "")?.Credentials.Values ?? [])
            .Where(one => one.Secrets.Imported?.Cluster == cluster.Name).Select(static one => one.Name).ToList();
        var names = string.Join(", ", users.Take(MaxNamedUsers)) + (users.Count > MaxNamedUsers ? ", …" : "");
        return users.Count == 0 ? null
            : $"cluster {cluster.Name} still checks the passwords of {names}. First store them with "
                + $"`fed credential import --tenant {cluster.Owner} --file FILE`, or rotate or revoke these credentials";
    }

    private static Decision<FederationRecord, FederationReply> Refuse(string message) => new([], new(FederationError.Conflict, message));
}

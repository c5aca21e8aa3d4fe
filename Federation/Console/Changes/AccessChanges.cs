using Federation.WebConsole.Api;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Changes a tenant's credentials and ACLs.</summary>
internal static class AccessChanges
{
    public static Change CreateCredential(Visit visit, Form form)
    {
        var tenant = visit.Need("tenant");
        var name = form.Required("name", "Name", $"Clients sign in as {tenant}.NAME.", "billing");
        var principal = form.Text("principal", "Principal", "Its name in ACLs and quotas. Empty: the name of the credential.");
        var region = form.Text("usual-region", "Region", "Where its clients run. They get a standby. Empty: the region of all homes.");
        var noStandby = form.Check("no-standby", "No standby", "For clients that run in several regions.");
        if (region is not null && noStandby)
        {
            form.Refuse("a credential with a region gets a standby");
        }

        return new($"Create a credential for {tenant}", "It works in all regions of the tenant. Its password is shown once.", "Create credential", Address.Tenant(tenant, "credentials"))
        {
            Command = new FedCommand("credential create", name).With("--tenant", tenant).With("--principal", principal)
                .With("--region", region).WithFlag("--no-standby", noStandby),
            Run = async () => Issued(
                await visit.Api.SendAsync(CredentialCalls.Create(tenant, new() { Name = name, Principal = principal }, region, !noStandby)),
                    $"Credential {name} is created"),
        };
    }

    public static Change RotateCredential(Visit visit, Form form)
    {
        var (tenant, name) = (visit.Need("tenant"), visit.Need("credential"));
        var overlap = form.Text("overlap", "The old password still works for", "Empty: one day.", "1d");
        var confirm = form.Check("yes", "End the overlap of the last rotation early");
        var seconds = 0L;
        if (overlap is not null && !Durations.TryParse(overlap, unitMs: 1000, out seconds, out var why))
        {
            form.Refuse(why);
        }

        return new($"Rotate the password of {name}", "The new password is shown once.", "Rotate password", Address.Tenant(tenant, "credentials"))
        {
            Command = new FedCommand("credential rotate", name).With("--tenant", tenant).With("--overlap", overlap)
                .WithFlag("--yes", confirm),
            Run = async () => Issued(
                await visit.Api.SendAsync(CredentialCalls.Rotate(
                    tenant, name, new() { OverlapSeconds = overlap is null ? null : seconds }, confirm)),
                $"Credential {name} has a new password"),
        };
    }

    public static Change RevokeCredential(Visit visit)
    {
        var (tenant, name) = (visit.Need("tenant"), visit.Need("credential"));
        return new($"Revoke {name}", $"This removes the credential of {tenant}, and closes its connections in all regions.", "Revoke credential", Address.Tenant(tenant, "credentials"))
        {
            Command = new FedCommand("credential revoke", name).With("--tenant", tenant),
            Confirmation = name,
            Run = async () => Outcome.Of(await visit.Api.SendAsync(CredentialCalls.Revoke(tenant, name)), $"Credential {name} is revoked"),
        };
    }

    public static Change ChangeAcl(Visit visit, Form form, bool isAdded)
    {
        var tenant = visit.Need("tenant");
        var acl = new AclBody
        {
            Principal = form.Required("principal", "Principal", "* is every principal of the tenant.", "billing"),
            Permission = form.Choice("permission", "Permission", [("allow", "Allow"), ("deny", "Deny")]),
            Operation = string.Join(',', Choice.Split(form.Required("operation", "Operations", "read, write, create, delete, alter, describe, describeConfigs, alterConfigs or all.", "read, write"))),
            ResourceType = form.Choice("type", "Resource", [("topic", "Topic"), ("group", "Group"), ("transactionalid", "Transactional id"), ("cluster", "Cluster")]),
            Name = form.Text("resource", "Name of the resource", "* is every one. The cluster needs no name.", isTrimmed: false),
            PatternType = form.Choice("pattern", "Pattern", [("literal", "Exactly this name"), ("prefixed", "All names that begin with it")]),
            Host = form.Text("host", "Client address", "Empty: all addresses."),
        };
        var command = new FedCommand(isAdded ? "acl add" : "acl remove").With("--tenant", tenant).With("--principal", acl.Principal).With("--operation", acl.Operation);
        command = acl.ResourceType == "cluster" ? command.WithFlag("--cluster")
            : command.With(acl.ResourceType == "transactionalid" ? "--transactional-id" : $"--{acl.ResourceType}", acl.Name ?? "NAME");
        var confirm = isAdded && LocksOut(form);
        const string Description = "From the tenant's first ACL on, what is not allowed is denied. Removing an ACL opens no resource.";
        return new($"{(isAdded ? "Add" : "Remove")} an ACL of {tenant}", Description, isAdded ? "Add ACL" : "Remove ACL", Address.Tenant(tenant, "acls"))
        {
            Command = command.WithFlag("--prefixed", acl.PatternType == "prefixed").WithFlag("--deny", acl.Permission == "deny").With("--host", acl.Host)
                .WithFlag("--yes", confirm),
            Run = async () => isAdded
                ? Outcome.Of(await visit.Api.SendAsync(AclCalls.Add(tenant, acl, confirm)), "The ACL is added")
                : Outcome.Of(await visit.Api.SendAsync(AclCalls.Remove(tenant, acl)), "The ACL is removed"),
        };
    }

    public static Change SetAclDefault(Visit visit, Form form)
    {
        var tenant = visit.Need("tenant");
        var value = form.Choice("default", "Resources without ACLs", [("deny", "Closed"), ("allow", "Open to all principals")]);
        var confirm = LocksOut(form);
        const string Description = "If they are closed, admin may do everything, and other principals only what ACLs allow.";
        return new($"Set the ACL default of {tenant}", Description, "Set default", Address.Tenant(tenant, "acls"))
        {
            Command = new FedCommand("acl default", value ?? "deny").With("--tenant", tenant).WithFlag("--yes", confirm),
            Run = async () => Outcome.Of(await visit.Api.SendAsync(AclCalls.SetDefault(tenant, value, confirm)), "The default is set"),
        };
    }

    private static bool LocksOut(Form form) => form.Check("yes", "Accept that connected applications are locked out");

    private static Outcome Issued(Answer<IssuedCredential> answer, string headline) => Outcome.Of(answer, headline) with { Credential = answer.Value };
}

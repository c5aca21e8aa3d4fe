using Federation.Core.Homes;
using Federation.Core.Tenancy.Acls;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants.Wishes;

/// <summary>Plans a tenant's ACLs and its default for resources without ACLs, as one command.</summary>
internal sealed class AclPlanner(TenantDraft draft, AclMistakes mistakes)
{
    private AclSet Planned => draft.Image.Tenants.Find(draft.Tenant)!.Acls;

    public void Plan(TenantWish wish)
    {
        var before = Planned;
        string? problem = null;
        var wantedDefault = wish.AclDefault is null ? null : AclChanges.ReadDefault(wish.AclDefault, out problem);
        if (problem is not null)
        {
            draft.Problem("acl-default", problem);
        }

        // An export describes closed resources with ACLs.
        var wanted = wish.Acls is null ? [.. before.All] : Read(wish.Acls);
        var added = wanted.Except(before.All).Except(before.Closed).ToList();
        var removed = before.All.Except(wanted).ToList();
        var command = new FederationCommand.ChangeAcls(draft.Tenant, added, removed) { Default = wantedDefault };
        var isSame = added.Count + removed.Count == 0 && (wantedDefault ?? before.Default) == before.Default;
        if (isSame || !draft.Try("acls", command))
        {
            return;
        }

        draft.Commands.Add(command);
        added.ForEach(acl => draft.Note(TenantDraft.Add, $"ACL {acl.Describe()}"));
        removed.ForEach(acl => draft.Note(TenantDraft.Remove, $"ACL {acl.Describe()}"));
        if (Planned.Default != before.Default)
        {
            draft.NoteValue("acl-default", AclChanges.Text(before.Default), AclChanges.Text(Planned.Default));
        }
    }

    private List<Acl> Read(AclBody[] bodies)
    {
        // A file that was applied before stays valid.
        var present = Planned.All.Union(Planned.Closed);
        var all = new List<Acl>();
        foreach (var (index, body) in bodies.Index())
        {
            var acls = AclEndpoints.Read(body ?? new(), out var why) ?? [];
            why ??= acls.Where(acl => !present.Contains(acl)).Select(mistakes.In).FirstOrDefault(static one => one is not null);
            if (why is not null)
            {
                draft.Problem($"acls/{index}", why);
                continue;
            }

            all.AddRange(acls);
        }

        return all;
    }
}

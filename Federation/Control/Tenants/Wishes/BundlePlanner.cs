using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;
using Protocol.Contracts.Control;
using static Federation.Control.Tenants.Wishes.TenantDraft;

namespace Federation.Control.Tenants.Wishes;

/// <summary>
/// Plans the bundles of one tenant, before its topics: a new topic gets the home and the mirrors of its bundle. A part of <see cref="TenantPlanner"/>. It changes nothing and does no I/O.
/// </summary>
/// <param name="usable">The regions that the tenant may use.</param>
/// <param name="here">The region that received the request.</param>
/// <param name="whyNotAutomatic">Why no bundle can get automatic failover; null if bundles can.</param>
internal sealed class BundlePlanner(TenantDraft draft, IReadOnlyList<string> usable, string here, string? whyNotAutomatic)
{
    /// <summary>See <see cref="PlannedTenant.Bundles"/>.</summary>
    public List<PlannedBundle> Planned { get; } = [];

    public void Plan(BundleWish? wish)
    {
        if (wish?.Name is not { } name)
        {
            draft.Problem("bundles", "a bundle needs a name");
            return;
        }

        var (path, existing) = ($"bundles/{name}", draft.Image.FindBundle(draft.Tenant, name));
        var mode = TopicPlanner.ModeOf(wish.Failover);
        if (wish.Failover is not null && mode is null)
        {
            draft.Problem($"{path}/failover", $"`failover` is manual or auto, not '{wish.Failover}'");
        }
        else if (mode == FailoverMode.Auto && (existing is null || draft.Image.LogOf(existing).Failover != mode) && whyNotAutomatic is not null)
        {
            draft.Problem($"{path}/failover", whyNotAutomatic);
        }
        else if (existing is null)
        {
            PlanNew(wish, name, path, mode ?? FailoverMode.Manual);
        }
        else if (IsPossible(wish, path, existing, draft.Image.LogOf(existing)))
        {
            PlanChanges(wish, path, existing, mode);
        }
    }

    /// <summary>Refuses a topic that joins a bundle but does not exist, because its name may be misspelt. Call this after the file's topics are planned.</summary>
    public void CheckTopics()
    {
        foreach (var bundle in Planned)
        {
            foreach (var topic in (bundle.Create?.Topics ?? bundle.Changes.Topics ?? []).Where(topic => !draft.Image.Topics.ContainsKey(QualifiedName.Of(draft.Tenant, topic))))
            {
                draft.Problem($"bundles/{bundle.Name}/topics", $"there is no federated topic {topic}: correct the name, or add the topic below `topics`");
            }
        }
    }

    private void PlanNew(BundleWish wish, string name, string path, FailoverMode mode)
    {
        var home = wish.Home ?? (usable.Contains(here) ? here : usable[0]);
        var create = new FederationCommand.CreateBundle(draft.Tenant, name, wish.Prefix ?? "", wish.Topics ?? [], home, wish.Mirrors ?? [.. usable.Except([home])]) { Failover = mode };
        create = (FederationCommand.CreateBundle)MirrorPolicy.Complete(draft.Image, create);
        if (draft.Try(path, create))
        {
            Planned.Add(new(name, create, new(), null));
            draft.Note(
                Add,
                $"bundle {name}",
                now: $"prefix {create.Prefix}{(create.Topics.Count > 0 ? $" and {string.Join(", ", create.Topics)}" : "")}, home {home}"
                    + (create.Mirrors.Count > 0 ? $", mirrored to {string.Join(", ", create.Mirrors)}" : "") + (mode == FailoverMode.Auto ? ", automatic failover" : ""));
        }
    }

    /// <summary>As for topics, `fed apply` moves no home and removes no mirror.</summary>
    private bool IsPossible(BundleWish wish, string path, FederatedBundle bundle, FederatedTopic log)
    {
        var (before, arguments) = (draft.Problems.Count, $"{bundle.Name} --tenant {draft.Tenant}");
        if (wish.Prefix is { } prefix && prefix != bundle.Prefix)
        {
            draft.Problem($"{path}/prefix", $"the prefix of bundle {bundle.Name} is {bundle.Prefix}, and cannot be changed. Write {bundle.Prefix}, or first run `fed bundle delete {arguments}`");
        }

        var isAway = draft.IsAway(path, log, wish.Home);

        // If the file names no home, and the home has moved to one of the file's mirrors, the former home is a mirror that the file does not list.
        var unlisted = log.Mirrors.Select(static region => region.Name).Except(wish.Mirrors ?? []).Where(region => region != wish.Home).ToList();
        unlisted.RemoveAll(MirrorPolicy.RegionsOf(draft.Image, draft.Tenant, topic: null).Contains);
        if (!isAway && wish.Mirrors is { } listed && unlisted.Count > (wish.Home is null && listed.Contains(log.Home.Name) ? 1 : 0))
        {
            draft.Problem(
                $"{path}/mirrors",
                $"bundle {bundle.Name} has a mirror in {string.Join(", ", unlisted)}, and `fed apply` removes no mirror. Write [{string.Join(", ", log.Mirrors)}], or leave out `mirrors`. "
                    + $"To remove it, first run `fed bundle alter {arguments} --remove-mirror {unlisted[0]}`");
        }

        return draft.Problems.Count == before;
    }

    /// <summary>In the order in which <see cref="Bundles.BundleAdmin"/> makes the changes.</summary>
    private void PlanChanges(BundleWish wish, string path, FederatedBundle bundle, FailoverMode? mode)
    {
        var (name, log, before) = (bundle.Name, draft.Image.LogOf(bundle), draft.Changes.Count);
        string[] removed = [.. bundle.Topics.Except(wish.Topics ?? [.. bundle.Topics])], added = [.. (wish.Topics ?? []).Except(bundle.Topics)];
        string[] mirrors = [.. (wish.Mirrors ?? []).Select(static region => region ?? "").Distinct().Where(region => !log.IsIn(new(region)))];
        if (draft.Try($"{path}/topics", new FederationCommand.AlterBundle(draft.Tenant, name, [], removed)))
        {
            Array.ForEach(removed, topic => draft.Note(Remove, $"topic of bundle {name}", old: topic));
        }

        foreach (var mirror in mirrors.Where(mirror => draft.Try($"{path}/mirrors", new FederationCommand.AddMirror(draft.Tenant, log.Name, mirror))))
        {
            draft.Note(Add, $"mirror of bundle {name}", now: mirror);
        }

        if (mode is { } wanted && wanted != log.Failover && draft.Try($"{path}/failover", new FederationCommand.SetFailover(draft.Tenant, log.Name, wanted)))
        {
            draft.Note(Change, $"failover of bundle {name}", TopicPlanner.Text(log.Failover), TopicPlanner.Text(wanted));
        }

        if (draft.Try($"{path}/topics", new FederationCommand.AlterBundle(draft.Tenant, name, added, [])))
        {
            Array.ForEach(added, topic => draft.Note(Add, $"topic of bundle {name}", now: topic));
        }

        if (draft.Changes.Count > before)
        {
            Planned.Add(new(name, null, new() { Topics = added, RemoveTopics = removed, Mirrors = mirrors }, mode));
        }
    }
}

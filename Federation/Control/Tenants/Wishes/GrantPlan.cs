using Federation.Control.Access;
using Federation.Control.Grants;
using Federation.Control.Groups;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;
using static Federation.Control.Tenants.Wishes.TenantDraft;

namespace Federation.Control.Tenants.Wishes;

/// <summary>
/// The changes of grants and attachments that files ask for. They come after all other changes of all tenants, and grants come before
/// attachments, so the order of the tenants does not matter. Create one for each request.
/// </summary>
/// <param name="planner">Has planned the other changes. It gets the differences and the problems.</param>
internal sealed class GrantPlan(ControlNode control, TenantPlanner planner)
{
    private readonly GrantAdmin _admin = control.Grants;
    private readonly List<Step> _steps = [];
    private FederationImage _image = planner.Image;

    /// <summary>Throws <see cref="RefusedException"/> unless an operator of tenants may apply these files.</summary>
    public static void CheckSelfService(Caller caller, IEnumerable<TenantWish?> wishes)
    {
        foreach (var wish in wishes)
        {
            caller.Choose(wish?.Name ?? "");
            if (wish! with { Name = null, Grants = null, Attachments = null } != new TenantWish())
            {
                throw RefusedException.Forbidden(
                    "the file of a tenant's admin can have only `tenant`, `grants` and `attachments`; "
                    + "for the rest, ask an operator of the whole federation");
            }
        }
    }

    public async Task PlanAsync(TenantWish[] wishes, CancellationToken cancel)
    {
        // JSON may have null at any place. A tenant that cannot be created has its problem already.
        var tenants = wishes.Index().Where(one => _image.Tenants.Find(one.Item?.Name ?? "") is not null).ToList();
        foreach (var (index, wish) in tenants.Where(static one => one.Item.Grants is not null))
        {
            await PlanGrantsAsync(index, wish.Name!, wish.Grants!, cancel).ConfigureAwait(false);
        }

        foreach (var (index, wish) in tenants.Where(static one => one.Item.Attachments is not null))
        {
            await PlanAttachmentsAsync(index, wish.Name!, wish.Attachments!, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Makes the changes, and returns their warnings. Does not fail, because the answer may have new passwords.</summary>
    /// <param name="pending">Gets what is not done.</param>
    /// <param name="isLate">Whether the request has used up its time.</param>
    public async Task<List<string>> ApplyAsync(Caller? caller, List<string> pending, Func<bool> isLate, CancellationToken cancel)
    {
        var warnings = new List<string>();
        foreach (var (verb, change, run) in _steps)
        {
            try
            {
                var (grant, unfinished) = isLate() ? throw new IOException("it was not changed yet") : await run().ConfigureAwait(false);
                caller?.NoteSharing(verb, grant);
                warnings.AddRange(grant.Warnings ?? []);
                pending.AddRange(unfinished is null ? [] : [$"{change.What}: {unfinished}"]);
            }
            catch (Exception e) when (e is RefusedException or IOException)
            {
                pending.Add($"tenant {change.Tenant}, {change.What}: {e.Message}; apply again");
            }
        }

        if (_steps.Count > 0 && await control.Access.UnconfirmedAsync(cancel).ConfigureAwait(false) is { } regions)
        {
            pending.Add($"shared topics: {UnconfirmedAccess.Describe(regions)}");
        }

        return warnings;
    }

    private async Task PlanGrantsAsync(int index, string owner, Dictionary<string, string[]> grants, CancellationToken cancel)
    {
        var written = grants.SelectMany(static topic => (topic.Value ?? []).Select(reader => (Topic: topic.Key, Reader: reader ?? "")))
            .ToLookup(static one => (one.Topic, NumberedTenant.Parse(one.Reader)?.Name ?? one.Reader), static one => one.Reader);
        var wanted = written.Select(static grant => grant.Key).ToList();
        var present = GrantResources.OwnedBy(_image, owner).Select(static grant => (grant.Topic, grant.Reader)).ToList();
        foreach (var (topic, reader) in present.Except(wanted))
        {
            var change = new ApplyChange(owner, Remove, $"grant of topic {topic}", reader, null);
            await TryAsync(
                index, "grants", new("revoke", change, () => _admin.RevokeAsync(owner, topic, reader, cancel)),
                () => SimulateAsync(new FederationCommand.RevokeTopic(owner, topic, reader))).ConfigureAwait(false);
        }

        foreach (var (topic, reader) in wanted.Except(present))
        {
            // The owner's file outlives a reader, and would offer the topic to the next tenant with that name.
            if (_image.Tenants.Find(reader) is not null && written[(topic, reader)].All(text => _image.Tenants.NameOf(text) is null))
            {
                var advice = $"remove it, or write {_image.Tenants.Latest(reader)} for the tenant that has this name now";
                planner.Problems.Add(new(index, $"grants/{topic}/{reader}", $"another tenant has had the name {reader}: {advice}"));
                continue;
            }

            var change = new ApplyChange(owner, Add, $"grant of topic {topic}", null, reader);
            await TryAsync(
                index, $"grants/{topic}/{reader}", new("grant", change, () => _admin.GrantAsync(owner, topic, reader, null, cancel)),
                async () => (await _admin.PlanGrantAsync(_image, owner, topic, reader, null, cancel).ConfigureAwait(false)).After)
                .ConfigureAwait(false);
        }
    }

    private async Task PlanAttachmentsAsync(int index, string reader, Dictionary<string, string> wanted, CancellationToken cancel)
    {
        var present = GrantResources.AttachmentsOf(_image, reader);
        foreach (var (alias, source) in present.Except(wanted))
        {
            var change = new ApplyChange(reader, Remove, $"attachment {alias}", source, null);
            await TryAsync(
                index, "attachments", new("detach", change, () => _admin.DetachAsync(reader, alias, cancel)),
                () => SimulateAsync(new FederationCommand.DetachTopic(reader, alias))).ConfigureAwait(false);
        }

        foreach (var (alias, source) in wanted.Except(present))
        {
            if (source?.Split('/') is not [var owner, var topic])
            {
                planner.Problems.Add(new(index, $"attachments/{alias}", $"write OWNER/TOPIC, as `{alias}: shop/orders`"));
                continue;
            }

            var change = new ApplyChange(reader, Add, $"attachment {alias}", null, source);
            await TryAsync(
                index, $"attachments/{alias}",
                new("attach", change, () => _admin.AttachAsync(reader, owner, topic, alias, usesContext: false, cancel)),
                () => _admin.PlanAttachAsync(_image, reader, owner, topic, alias, usesContext: false, cancel)).ConfigureAwait(false);
        }
    }

    private Task<FederationImage> SimulateAsync(FederationCommand command) => Task.FromResult(_admin.Simulate(_image, command));

    private async Task TryAsync(int index, string path, Step step, Func<Task<FederationImage>> simulate)
    {
        try
        {
            _image = await simulate().ConfigureAwait(false);
            _steps.Add(step);
            planner.Changes.Add(step.Change);
        }
        catch (RefusedException e)
        {
            planner.Problems.Add(new(index, path, e.Message));
        }
    }

    private sealed record Step(string Verb, ApplyChange Change, Func<Task<GrantOutcome>> Run);
}

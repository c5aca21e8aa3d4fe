using Federation.Cli.Tenants;
using Protocol.Contracts.Control;

namespace Federation.Cli.Demo;

/// <summary>Creates what is missing of the <see cref="DemoStory"/>, and leaves alone what the user has changed. Methods throw <see cref="CliException"/>.</summary>
/// <param name="regions">The federation's regions, in its order.</param>
internal sealed class DemoSetUp(ControlClient client, IReadOnlyList<string> regions)
{
    /// <summary>An earlier `fed demo` that still runs keeps its connections for so long.</summary>
    private const long OverlapSeconds = 3600;

    /// <summary>Creates a tenant and its topics. Returns a credential for its applications, and the home of each topic.</summary>
    public async Task<(IssuedCredential Credential, Dictionary<string, string> Homes)> CreateAsync(DemoTenant tenant, CancellationToken cancel)
    {
        var known = await client.TryGetAsync(TenantCalls.Describe(tenant.Name), cancel).ConfigureAwait(false);
        var (present, _) = await client.SendAsync(TopicCalls.List(tenant.Name), cancel).ConfigureAwait(false);
        var homes = present.Topics.ToDictionary(static topic => topic.Name, static topic => topic.Home);
        TopicWish[] missing = [.. tenant.Topics.Where(topic => !homes.ContainsKey(topic.Name)).Select(WishOf)];
        var wish = new TenantWish { Name = tenant.Name, Plan = known is null ? tenant.Plan : null, Acls = known is null ? tenant.Acls : null, Topics = missing };

        // The story's applications use several regions with one credential.
        wish = wish with { Standbys = known is null ? [] : null };
        var (result, _) = await client.SendAsync(TenantCalls.Apply(new() { Tenants = [wish] }), cancel).ConfigureAwait(false);
        if (result.Problems.Select(static problem => problem.Message).Concat(result.Pending).ToList() is [_, ..] problems)
        {
            throw new CliException($"tenant {tenant.Name} is not complete: {string.Join("; ", problems)}", result.Problems.Length > 0 ? ExitCode.Conflict : ExitCode.Partial);
        }

        // A password is shown only once, so each run needs a new one.
        var issue = known?.Credentials.Any(static other => other.Name == DemoStory.Application) == true
            ? CredentialCalls.Rotate(tenant.Name, DemoStory.Application, new() { OverlapSeconds = OverlapSeconds }, confirm: true)
            : CredentialCalls.Create(tenant.Name, new() { Name = DemoStory.Application });
        var (credential, _) = await client.SendAsync(issue, cancel).ConfigureAwait(false);
        Array.ForEach(missing, topic => homes[topic.Name!] = topic.Home!);
        return (credential, homes);
    }

    /// <summary>Whether an earlier run has come as far as <see cref="StopGroupAsync"/>.</summary>
    public async Task<bool> HasStoppedGroupAsync(CancellationToken cancel) =>
        await client.TryGetAsync(GroupCalls.Describe(DemoStory.StoppedGroup, DemoStory.Shop), cancel).ConfigureAwait(false) is not null;

    /// <summary>Creates a group that has read nothing, and parks its first record.</summary>
    public async Task StopGroupAsync(string home, CancellationToken cancel)
    {
        var reset = new ResetGroupBody("earliest", Topics: [new(DemoStory.Orders)], Create: true);
        var (done, _) = await client.SendAsync(GroupCalls.Reset(DemoStory.StoppedGroup, DemoStory.Shop, reset), cancel)
            .ConfigureAwait(false);
        var first = done.Offsets.First(offset => offset.Region == home);
        var park = new ParkBody(DemoStory.Orders, first.Partition, first.To, Region: home);
        await client.SendAsync(GroupCalls.Park(DemoStory.StoppedGroup, DemoStory.Shop, park), cancel).ConfigureAwait(false);
    }

    private TopicWish WishOf(DemoTopic topic)
    {
        var home = regions[topic.IsInSecondRegion && regions.Count > 1 ? 1 : 0];
        return new() { Name = topic.Name, Partitions = topic.Partitions, Home = home, Mirrors = topic.HasMirrors ? [.. regions.Except([home])] : [], Configs = topic.Configs };
    }
}

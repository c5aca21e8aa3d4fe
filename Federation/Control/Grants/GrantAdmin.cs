using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Onboarding;
using Federation.Control.Topics;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Grants;

/// <summary>A grant after a change.</summary>
/// <param name="Unfinished">Why the reader cannot read the topic in all its regions yet; null if it can.</param>
internal sealed record GrantOutcome(GrantResource Grant, string? Unfinished = null);

/// <summary>
/// Shares topics between tenants. It checks what the ledger cannot know: the topics that clients have created. Methods throw
/// <see cref="RefusedException"/> or <see cref="IOException"/>. Thread-safe.
/// </summary>
internal sealed class GrantAdmin(ControlNode control, IControlLedger ledger, ControlOptions options)
{
    /// <param name="region">Chooses among topics that clients have created with the same name.</param>
    public async Task<GrantOutcome> GrantAsync(string owner, string topic, string reader, string? region, CancellationToken cancel)
    {
        if ((await PlanGrantAsync(ledger.Image, owner, topic, reader, region, cancel).ConfigureAwait(false)).Adoption is { } adoption)
        {
            // Another grant or a policy may have adopted the topic meanwhile.
            var outcome = await control.AdoptTopicAsync(adoption, cancel).ConfigureAwait(false);
            if (ledger.Image.Topics.GetValueOrDefault(QualifiedName.Of(owner, topic))?.Home.Name != adoption.Home)
            {
                Check(new(outcome.Error, outcome.Message));
            }
        }

        await ExecuteAsync(new FederationCommand.GrantTopic(owner, topic, reader), cancel).ConfigureAwait(false);
        return new(GrantResources.Describe(ledger.Image, Find(owner, topic, reader)));
    }

    public async Task<GrantOutcome> RevokeAsync(string owner, string topic, string reader, CancellationToken cancel)
    {
        Aliases.CheckOwn(ledger.Image, owner, topic);
        await ExecuteAsync(new FederationCommand.RevokeTopic(owner, topic, reader), cancel).ConfigureAwait(false);
        return new(new(owner, topic, reader, "revoked", []));
    }

    /// <summary>Returns when the reader's clusters have the topic.</summary>
    /// <param name="usesContext">See <see cref="AttachTopicBody.UsesContext"/>.</param>
    public async Task<GrantOutcome> AttachAsync(
        string reader, string owner, string topic, string alias, bool usesContext, CancellationToken cancel)
    {
        await PlanAttachAsync(ledger.Image, reader, owner, topic, alias, usesContext, cancel).ConfigureAwait(false);
        await ExecuteAsync(new FederationCommand.AttachTopic(reader, owner, topic, alias), cancel).ConfigureAwait(false);
        var grant = Find(owner, topic, reader);
        var late = string.Join(", ", await AwaitCopiesAsync(grant, cancel).ConfigureAwait(false));
        var described = DescribeForReader(grant);
        List<string> warnings = [];
        if (described.Regions is [])
        {
            warnings.Add($"{owner}/{topic} is in no region that {reader} may use: ask {owner} for a mirror in one of them");
        }

        return new(
            described with { Warnings = warnings is [] ? null : [.. warnings] },
            late is "" ? null : $"the cluster of {reader} in {late} has not mirrored the topic yet; consumers there wait for that");
    }

    public async Task<GrantOutcome> DetachAsync(string reader, string alias, CancellationToken cancel)
    {
        var grant = ledger.Image.AttachedAs(reader, alias)
            ?? throw RefusedException.NotFound($"tenant {reader} has no shared topic {alias}");
        await ExecuteAsync(new FederationCommand.DetachTopic(reader, alias), cancel).ConfigureAwait(false);
        return new(GrantResources.Describe(ledger.Image, grant with { Alias = null }));
    }

    /// <summary>Tries a grant on an image, so that no topic is adopted for a grant that is refused.</summary>
    /// <returns>The image after it, and the command that has to come first if a client has created the topic.</returns>
    public async Task<(FederationImage After, FederationCommand.CreateTopic? Adoption)> PlanGrantAsync(
        FederationImage image, string owner, string topic, string reader, string? region, CancellationToken cancel)
    {
        if (GrantRules.WhyNotGranted(image, new(owner, topic, reader)) is { } refusal)
        {
            throw RefusedException.Of(refusal);
        }

        FederationCommand.CreateTopic? adoption = null;
        var name = QualifiedName.Of(owner, topic);
        if ((region is not null || !image.Topics.ContainsKey(name))
            && (await control.Finder.FindAsync(owner, topic, region, isChange: true, cancel).ConfigureAwait(false)).Local is { } local)
        {
            adoption = LocalTopicAdmin.AdoptionOf(local, []) with { ClientsMayDelete = true, ExistsInHome = true };
            image = Simulate(image, adoption);
        }

        // A planned topic has its id by the time of the grant.
        if (image.Topics.GetValueOrDefault(name) is { HomeId: null })
        {
            image = Simulate(image, new FederationCommand.NoteHome(owner, topic, Guid.NewGuid()));
        }

        return (Simulate(image, new FederationCommand.GrantTopic(owner, topic, reader)), adoption);
    }

    /// <summary>Tries an attachment on an image, and returns the image after it. An alias must not hide a topic of a client.</summary>
    public async Task<FederationImage> PlanAttachAsync(
        FederationImage image, string reader, string owner, string topic, string alias, bool usesContext, CancellationToken cancel)
    {
        var after = Simulate(image, new FederationCommand.AttachTopic(reader, owner, topic, alias));
        if (ledger.Image.Tenants.Find(reader) is not { } account || ledger.Image.AttachedAs(reader, alias) is not null)
        {
            return after;
        }

        var schemas = new SchemaConflicts(options);
        await schemas.CheckAsync(ledger.Image, reader, alias, cancel).ConfigureAwait(false);
        if (!usesContext)
        {
            await schemas.CheckIdsAsync(image, reader, owner, alias, cancel).ConfigureAwait(false);
        }

        var list = await control.LocalTopics.ListAsync(reader, cancel).ConfigureAwait(false);
        if (Array.Find(list.Local!, own => own.Name == alias) is { } taken)
        {
            throw RefusedException.Conflict($"tenant {reader} has a topic {alias} in {taken.Region}: choose another name");
        }

        return Array.Find(list.Unreachable!, one => account.Regions.IsEmpty || account.Regions.Contains(one.Region)) is { } silent
            ? throw RefusedException.Unavailable($"{silent.Region} does not answer, and {reader} may have a topic {alias} there")
            : after;
    }

    /// <summary>The image after a command.</summary>
    public FederationImage Simulate(FederationImage image, FederationCommand command)
    {
        var (reply, after) = FederationLedger.Simulate(image, command, options.Clock.Now);
        Check(reply);
        return after;
    }

    /// <summary>The grant with the addresses of its schemas.</summary>
    public GrantResource DescribeForReader(TopicGrant grant)
    {
        var described = GrantResources.Describe(ledger.Image, grant);
        var regions = options.Regions().Where(one => one.Registry is not null && described.Regions.Contains(one.Region.Name));
        return grant.Alias is null ? described : described with
        {
            Registries = regions.ToDictionary(
                static one => one.Region.Name,
                one => $"{RegistryCheck.UrlOf(one with { Http = one.Https ?? one.Http }, grant.Reader)}/contexts/{grant.Alias}"),
        };
    }

    private static void Check(FederationReply reply)
    {
        if (reply.Error != FederationError.None)
        {
            throw RefusedException.Of(reply);
        }
    }

    private async Task ExecuteAsync(FederationCommand command, CancellationToken cancel) =>
        Check(await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false));

    private TopicGrant Find(string owner, string topic, string reader) => ledger.Image.GrantOf(reader, QualifiedName.Of(owner, topic))
        ?? throw RefusedException.Conflict($"the grant of {owner}/{topic} to {reader} has just ended");

    /// <summary>Waits for the mirrors on the reader's clusters. Returns the regions in which they are not ready in time.</summary>
    private async Task<RegionId[]> AwaitCopiesAsync(TopicGrant grant, CancellationToken cancel)
    {
        RegionId[] Waiting(FederationImage image) =>
            Array.FindAll(GrantResources.RegionsOf(image, grant), region => GrantResources.IsPaused(image, grant, region));

        await ledger.UntilOrLateAsync(image => Waiting(image) is [], options.Patience, options.Clock, cancel).ConfigureAwait(false);
        return Waiting(ledger.Image);
    }
}

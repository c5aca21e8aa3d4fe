using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Protocol.Wire;

namespace Federation.Control.Topics;

/// <summary>
/// Changes settings of federated topics. A change goes to the home's cluster, like that of a Kafka client, so the later of two changes counts and nothing reverts it.
/// The ledger and the mirrors follow the home. An active-active topic is changed in all its regions. Thread-safe.
/// </summary>
internal sealed class TopicSettings(ControlNode control, IControlLedger ledger, ControlOptions options)
{
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromMilliseconds(100);

    /// <summary>Why a topic must not get the changes; null if it may. Throws <see cref="IOException"/> when a home does not answer.</summary>
    /// <param name="newRegions">Regions that get a mirror before the settings are changed.</param>
    public async Task<ControlOutcome?> WhyRefusedAsync(string tenant, string name, SettingChanges changes, IEnumerable<string> newRegions, CancellationToken cancel) =>
        (await ValidateAsync(tenant, name, changes, newRegions, cancel).ConfigureAwait(false)).Refusal;

    /// <summary>
    /// Why a topic that is about to be adopted must not get the changes. Null if it may, or if there is nothing to adopt. Throws <see cref="IOException"/> when its home does
    /// not answer.
    /// </summary>
    public async Task<ControlOutcome?> WhyNotAdoptedAsync(FederatedTopic topic, SettingChanges changes, CancellationToken cancel) =>
        options.PeerOf(topic.Home) is { } home && (await home.ReadSettingsAsync([topic.ClusterName], cancel).ConfigureAwait(false)).Count > 0
            ? (await ValidateAsync([topic], changes, cancel).ConfigureAwait(false)).Refusal
            : null;

    /// <summary>What the settings with which a topic was created demand, but cannot have. Such topics work, for example on a single broker for development.</summary>
    public async Task<string[]> WarningsAsync(string tenant, string name, SettingChanges settings, CancellationToken cancel)
    {
        var warnings = new List<string?>();
        foreach (var topic in ActiveActiveTopic.TopicsOf(ledger.Image, tenant, name))
        {
            warnings.Add(settings.WhyTooFewMirrors(topic));
            try
            {
                if (settings.Values.ContainsKey(SettingChanges.MinInSync)
                    && settings.WhyTooFewReplicas(topic, (await AskHomeAsync(topic, settings, validateOnly: true, cancel).ConfigureAwait(false)).Replicas) is { } why)
                {
                    warnings.Add($"{why}, so writes wait for no more than that");
                }
            }
            catch (IOException)
            {
                // The topic was created, and its state says what is wrong with its home.
            }
        }

        return [.. warnings.OfType<string>().Distinct()];
    }

    /// <summary>
    /// Changes the settings, and waits until the mirrors have them: only then do they survive a failover. Throws <see cref="IOException"/> when a home does not answer.
    /// </summary>
    public async Task<ControlOutcome> AlterAsync(string tenant, string name, SettingChanges changes, CancellationToken cancel)
    {
        var (topics, refusal) = await ValidateAsync(tenant, name, changes, [], cancel).ConfigureAwait(false);
        if (refusal is not null)
        {
            return refusal;
        }

        var outcomes = await Task.WhenAll(topics.Select(topic => AlterAsync(topic, changes, cancel))).ConfigureAwait(false);
        return Array.Find(outcomes, static outcome => outcome.Error != FederationError.None) ?? ActiveActiveTopics.First(outcomes);
    }

    private async Task<(FederatedTopic[] Topics, ControlOutcome? Refusal)> ValidateAsync(
        string tenant, string name, SettingChanges changes, IEnumerable<string> newRegions, CancellationToken cancel)
    {
        var topics = ActiveActiveTopic.TopicsOf(ledger.Image, tenant, name);
        if (topics.Count == 0)
        {
            return ([], new(FederationError.NotFound, $"tenant {tenant} has no federated topic {name}", null, true));
        }

        if (topics[0].IsCommitLog)
        {
            return ([], new(FederationError.Invalid, $"{name} is the commit log of a bundle, and failovers need it as it is. It takes rpo.max and rpo.regions from the bundle's topics", null, true));
        }

        if (topics.FirstOrDefault(static topic => topic.Move is { IsCancelled: false }) is { Move: { } move } moving)
        {
            return ([], new(FederationError.Conflict, $"topic {moving.Name} is moving to {move.To}; change its settings afterwards", null, true));
        }

        if (Core.Bundles.CutRules.WhyRefused(ledger.Image, topics[0] with { Configs = changes.ApplyTo(topics[0].Configs) }) is { } noCut)
        {
            return ([], new(FederationError.Invalid, noCut, null, true));
        }

        var regions = newRegions.Distinct().Select(static region => new RegionId(region)).ToList();
        return await ValidateAsync([.. topics.Select(topic => topic with { Mirrors = topic.Mirrors.AddRange(regions.Where(region => !topic.IsIn(region))) })], changes, cancel)
            .ConfigureAwait(false);
    }

    /// <summary>Returns the topics with the settings that their homes have now, and the refusal if there is one.</summary>
    private async Task<(FederatedTopic[] Topics, ControlOutcome? Refusal)> ValidateAsync(FederatedTopic[] topics, SettingChanges changes, CancellationToken cancel)
    {
        var answers = await Task.WhenAll(topics.Select(topic => AskHomeAsync(topic, changes, validateOnly: true, cancel))).ConfigureAwait(false);
        FederatedTopic[] present = [.. topics.Zip(answers, static (topic, answer) => topic with { Configs = topic.Configs.Clear().AddRange(answer.Configs) })];

        // A topic may have been created with more than it has replicas. Naming that value again changes nothing.
        var tooFew = present.Zip(answers, (topic, answer) => topic.Configs.GetValueOrDefault(SettingChanges.MinInSync) == changes.Values.GetValueOrDefault(SettingChanges.MinInSync)
            ? null
            : changes.WhyTooFewReplicas(topic, answer.Replicas));
        var why = changes.WhyRefused(present) ?? tooFew.OfType<string>().FirstOrDefault();
        return (present, topics.Zip(answers, RefusalOf).OfType<ControlOutcome>().FirstOrDefault() ?? (why is null ? null : new(FederationError.Invalid, why, null, true)));
    }

    private async Task<ControlOutcome> AlterAsync(FederatedTopic topic, SettingChanges changes, CancellationToken cancel)
    {
        // Links read the home's settings at once only if the ledger changes. After an adoption, it may have the new settings before the home does.
        await NoteAsync(topic, topic.Configs, cancel).ConfigureAwait(false);
        var answer = await AskHomeAsync(topic, changes, validateOnly: false, cancel).ConfigureAwait(false);
        if (RefusalOf(topic, answer) is { } refusal)
        {
            return refusal;
        }

        var unrecorded = await NoteAsync(topic, answer.Configs, cancel).ConfigureAwait(false);
        var reasons = await Task.WhenAll(topic.Mirrors.Select(region => AwaitMirrorAsync(topic, region, changes, answer.Configs, cancel))).ConfigureAwait(false);
        var guarding = topic.Mirrors.Add(topic.Home).Where(_ => topic.IsOnKafka(topic.Home) && changes.Values.Keys.Any(RpoRules.IsSetting));
        var gateways = await Task.WhenAll(guarding.Select(region => AwaitGatewaysAsync(region, cancel))).ConfigureAwait(false);
        var missing = string.Join("; ", reasons.Concat(gateways).Append(unrecorded).Distinct().OfType<string>());
        return await control.TopicAsync(topic.Tenant.Name, topic.Name, cancel).ConfigureAwait(false) is { } described
            ? new(FederationError.None, null, described with { Configs = answer.Configs.ToDictionary(), Reason = missing.Length > 0 ? missing : described.Reason }, missing.Length == 0)
            : new(FederationError.NotFound, $"topic {topic.Name} was deleted in the meantime", null, true);
    }

    /// <summary>Returns null if the ledger has answered, and otherwise what that means for the change.</summary>
    private async Task<string?> NoteAsync(FederatedTopic topic, IReadOnlyDictionary<string, string> configs, CancellationToken cancel)
    {
        try
        {
            await ledger.ExecuteAsync(new FederationCommand.NoteSettings(topic.Tenant.Name, topic.Name, topic.Home.Name, configs.ToDictionary()), cancel).ConfigureAwait(false);
            return null;
        }
        catch (IOException)
        {
            // The change applies all the same, and HomeSettings updates the ledger when it is writable again.
            return $"the control ledger has not confirmed the settings yet, so {topic.Home} would lose them with its disks";
        }
    }

    /// <summary>For Apache Kafka, gateways apply rpo.max. Returns null when those of a region know it, or the reason if not.</summary>
    private async Task<string?> AwaitGatewaysAsync(RegionId region, CancellationToken cancel)
    {
        try
        {
            var lagging = await PeerOf(region).AwaitLedgerAsync(ledger.Image.Version, cancel).ConfigureAwait(false);
            return lagging.Count == 0 ? null : $"the gateways of {string.Join(", ", lagging)} do not have the new settings yet";
        }
        catch (IOException e)
        {
            return $"{region} has not confirmed the settings: {e.Message}";
        }
    }

    /// <summary>Returns null when a mirror has the changed settings, or the reason if it does not answer or takes too long.</summary>
    private async Task<string?> AwaitMirrorAsync(FederatedTopic topic, RegionId region, SettingChanges changes, IReadOnlyDictionary<string, string> home, CancellationToken cancel)
    {
        var end = options.Clock.Monotonic + options.Patience;
        if (changes.Values.ContainsKey(TieredTopics.Setting) && !await control.Stores.HasAsync(topic, region, cancel).ConfigureAwait(false))
        {
            changes = new(changes.Values.Where(static change => change.Key != TieredTopics.Setting).ToDictionary());
        }

        // A mirror on Apache Kafka has the home's defaults as its own settings. The ledger learns them within seconds.
        IReadOnlyDictionary<string, string> Expected() =>
            topic.IsOnKafka(region) && ledger.Image.Topics.GetValueOrDefault(topic.ClusterName) is { } now
                ? KafkaSettings.OfMirror(MirroredConfigs.Of(now with { Configs = now.Configs.Clear().AddRange(home) }))
                : home;

        try
        {
            while (changes.MissingIn(await ReadAsync().ConfigureAwait(false), Expected()) is { } setting)
            {
                if (options.Clock.Monotonic >= end)
                {
                    return $"the mirror in {region} does not have the new {setting} yet";
                }

                await Task.Delay(AskAgainAfter, options.Clock.Provider, cancel).ConfigureAwait(false);
            }

            return null;
        }
        catch (IOException e)
        {
            return $"{region} has not confirmed the settings: {e.Message}";
        }

        async Task<IReadOnlyDictionary<string, string>> ReadAsync() =>
            (await PeerOf(region).ReadSettingsAsync([topic.ClusterName], cancel).ConfigureAwait(false)).GetValueOrDefault(topic.ClusterName) ?? topic.Configs.Clear();
    }

    private async Task<SettingsAnswer> AskHomeAsync(FederatedTopic topic, SettingChanges changes, bool validateOnly, CancellationToken cancel)
    {
        try
        {
            var answer = await PeerOf(topic.Home).AlterSettingsAsync(topic.ClusterName, changes.Values, validateOnly, cancel).ConfigureAwait(false);
            return answer.Error is ErrorCode.RequestTimedOut or ErrorCode.NotController or ErrorCode.KafkaStorageError or ErrorCode.UnknownTopicOrPartition
                ? throw new IOException(answer.Message ?? $"{answer.Error}")
                : answer;
        }
        catch (IOException e)
        {
            throw new IOException($"{topic.Home} {(validateOnly ? "cannot change" : "may not have changed")} the settings of topic {topic.Name}: {e.Message}", e);
        }
    }

    private IRegionPeer PeerOf(RegionId region) => options.PeerOf(region) ?? throw new IOException("no process of the region is known");

    private static ControlOutcome? RefusalOf(FederatedTopic topic, SettingsAnswer answer) => answer.Error == ErrorCode.None ? null
        : new(FederationError.Invalid, $"{topic.Home} refuses the settings: {(answer.Message ?? $"{answer.Error}").Replace(topic.ClusterName, topic.Name, StringComparison.Ordinal)}", null, true);
}

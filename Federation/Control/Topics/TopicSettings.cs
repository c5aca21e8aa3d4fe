using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.Homes;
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
    private static readonly Dictionary<string, string?> NoChanges = [];

    /// <summary>Why the homes' clusters would refuse the changes; null if they accept them. Throws <see cref="IOException"/> when one does not answer.</summary>
    public async Task<ControlOutcome?> WhyInvalidAsync(string tenant, string name, SettingChanges changes, CancellationToken cancel) =>
        (await ValidateAsync(tenant, name, changes, cancel).ConfigureAwait(false)).Refusal;

    /// <summary>
    /// Changes the settings, and waits until the mirrors have them: only then do they survive a failover. Throws <see cref="IOException"/> when a home does not answer.
    /// </summary>
    public async Task<ControlOutcome> AlterAsync(string tenant, string name, SettingChanges changes, CancellationToken cancel)
    {
        var (topics, refusal) = await ValidateAsync(tenant, name, changes, cancel).ConfigureAwait(false);
        if (refusal is not null)
        {
            return refusal;
        }

        if (topics.Select(changes.WhyRefused).FirstOrDefault(static why => why is not null) is { } reason)
        {
            return new(FederationError.Invalid, reason, null, true);
        }

        var outcomes = await Task.WhenAll(topics.Select(topic => AlterAsync(topic, changes, cancel))).ConfigureAwait(false);
        return Array.Find(outcomes, static outcome => outcome.Error != FederationError.None) ?? ActiveActiveTopics.First(outcomes);
    }

    /// <summary>Returns the topics with the settings that their homes have now, or the refusal.</summary>
    private async Task<(FederatedTopic[] Topics, ControlOutcome? Refusal)> ValidateAsync(string tenant, string name, SettingChanges changes, CancellationToken cancel)
    {
        var topics = ActiveActiveTopic.TopicsOf(ledger.Image, tenant, name);
        if (topics.Count == 0)
        {
            return ([], new(FederationError.NotFound, $"tenant {tenant} has no federated topic {name}", null, true));
        }

        if (topics.FirstOrDefault(static topic => topic.Move is { IsCancelled: false }) is { Move: { } move } moving)
        {
            return ([], new(FederationError.Conflict, $"topic {moving.Name} is moving to {move.To}; change its settings afterwards", null, true));
        }

        var answers = await Task.WhenAll(topics.Select(topic => AskHomeAsync(topic, changes, validateOnly: true, cancel))).ConfigureAwait(false);
        return (
            [.. topics.Zip(answers, static (topic, answer) => topic with { Configs = topic.Configs.Clear().AddRange(answer.Configs) })],
            topics.Zip(answers, RefusalOf).FirstOrDefault(static refusal => refusal is not null));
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

        await NoteAsync(topic, answer.Configs, cancel).ConfigureAwait(false);
        var reasons = await Task.WhenAll(topic.Mirrors.Select(region => AwaitMirrorAsync(topic, region, changes, answer.Configs, cancel))).ConfigureAwait(false);
        var missing = string.Join("; ", reasons.OfType<string>());
        return await control.TopicAsync(topic.Tenant.Name, topic.Name, cancel).ConfigureAwait(false) is { } described
            ? new(FederationError.None, null, described with { Configs = answer.Configs.ToDictionary(), Reason = missing.Length > 0 ? missing : described.Reason }, missing.Length == 0)
            : new(FederationError.NotFound, $"topic {topic.Name} was deleted in the meantime", null, true);
    }

    private async Task NoteAsync(FederatedTopic topic, IReadOnlyDictionary<string, string> configs, CancellationToken cancel)
    {
        try
        {
            await ledger.ExecuteAsync(new FederationCommand.NoteSettings(topic.Tenant.Name, topic.Name, topic.Home.Name, configs.ToDictionary()), cancel).ConfigureAwait(false);
        }
        catch (IOException)
        {
            // Settings do not need the ledger: the links read them periodically, and HomeSettings updates the ledger when it is writable again.
        }
    }

    /// <summary>Returns null when a mirror has the changed settings, or the reason if it does not answer or takes too long.</summary>
    private async Task<string?> AwaitMirrorAsync(FederatedTopic topic, RegionId region, SettingChanges changes, IReadOnlyDictionary<string, string> home, CancellationToken cancel)
    {
        var end = options.Clock.Monotonic + options.Patience;
        try
        {
            while (changes.MissingIn((await PeerOf(region).AlterSettingsAsync(topic.ClusterName, NoChanges, validateOnly: false, cancel).ConfigureAwait(false)).Configs, home) is { } setting)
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

using System.Collections.Immutable;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.WriteGuards;
using Kernel.Ids;
using Protocol.Wire;

namespace Federation.Control.Regions;

/// <summary>The settings of a region's topics: those on its clusters, and those in the ledger (<see cref="KafkaRpo"/>).</summary>
internal sealed class LocalSettings(RegionId region, IControlLedger ledger, LocalClusters clusters)
{
    private static readonly TimeSpan LedgerLimit = TimeSpan.FromSeconds(3);

    /// <summary>See <see cref="IRegionPeer.ReadSettingsAsync"/>.</summary>
    public async Task<IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>> ReadAsync(
        IReadOnlyList<string> names, CancellationToken cancel) => (await clusters.ReadSettingsAsync(names, cancel).ConfigureAwait(false))
        .ToDictionary(static topic => topic.Key, IReadOnlyDictionary<string, string> (topic) => Complete(topic.Key, topic.Value));

    /// <summary>See <see cref="IRegionPeer.AlterSettingsAsync"/>.</summary>
    public async Task<SettingsAnswer> AlterAsync(string name, SettingChanges changes, bool validateOnly, CancellationToken cancel)
    {
        var (admin, topic) = (clusters.OfName(name).Admin, ledger.Image.Topics.GetValueOrDefault(name));
        var isForLedger = changes.Values.Keys.Any(RpoRules.IsSetting) && !await admin.CanHaveMirrorsAsync(cancel).ConfigureAwait(false);
        var why = topic is null ? null : KafkaRpo.WhyRefused(ledger.Image, topic, changes);
        if ((why ?? (isForLedger ? KafkaRpo.WhyInvalid(changes.ApplyTo([])) : null)) is { } refusal)
        {
            return SettingsAnswer.Refused(ErrorCode.InvalidConfig, refusal);
        }

        var ofCluster = changes.Values.Where(change => !isForLedger || !RpoRules.IsSetting(change.Key)).ToDictionary();
        var answer = await admin.AlterSettingsAsync(name, ofCluster, validateOnly, cancel).ConfigureAwait(false);
        if (answer.Error == ErrorCode.None && isForLedger && !validateOnly && topic is not null
            && await ledger.ExecuteAsync(KafkaRpo.CommandOf(topic, changes), cancel).ConfigureAwait(false) is { Message: { } conflict })
        {
            return SettingsAnswer.Refused(ErrorCode.InvalidConfig, conflict);
        }

        if (answer.Error == ErrorCode.None && !validateOnly && topic is { HomeId: not null, Mirrors.IsEmpty: false })
        {
            await NoteVersionAsync(topic, cancel).ConfigureAwait(false);
        }

        return answer with { Configs = Complete(name, answer.Configs) };
    }

    /// <summary>A restore takes the ledger's settings only if their version is newer than the disk's, and only the home knows it.</summary>
    private async Task NoteVersionAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var cluster = clusters.OfName(topic.ClusterName);
        foreach (var (_, note) in await cluster.SettingsNotes.ReadAsync([topic], areNews: true, cancel).ConfigureAwait(false))
        {
            // The operator's command asks the ledger too, and says if it does not answer.
            Task noted = ledger.ExecuteAsync(note, cancel).AsTask().WaitAsync(LedgerLimit, cluster.Admin.Clock.Provider, cancel);
            await noted.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private ImmutableSortedDictionary<string, string> Complete(string name, IReadOnlyDictionary<string, string> reported) =>
        KafkaRpo.Complete(
            reported.ToImmutableSortedDictionary(StringComparer.Ordinal), ledger.Image.Topics.GetValueOrDefault(name), region);
}

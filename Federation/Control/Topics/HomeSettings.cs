using System.Collections.Immutable;
using Federation.Control.Clusters;
using Federation.Control.Ledger;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.WriteGuards;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Transport.Clusters;
using Protocol.Wire;

namespace Federation.Control.Topics;

/// <summary>
/// Copies topic settings from one region's cluster to the ledger, for topics whose home is this region. The home's cluster decides them, because clients
/// change them there. A change of the ledger's copy makes the links read them at once.
/// </summary>
public sealed partial class HomeSettings : IAsyncDisposable
{
    // Pause 50 times as long as the cluster needed to answer, so that checks of many topics take about 2 % of its time.
    private const int PausesPerLook = 50;
    private const int NotesAtOnce = 16;
    private static readonly TimeSpan ShortestPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);

    private readonly RegionId _region;
    private readonly IControlLedger _ledger;
    private readonly ClusterAdmin _cluster;
    private readonly SettingsNotes _notes;
    private readonly TimeSpan _pause;
    private readonly ILogger _logger;
    private readonly BackgroundLoop _loop;
    private readonly BackgroundLoop _changedTopics;
    private FederationImage _seen;

    // The topics that had another home at the last complete check.
    private HashSet<Guid> _elsewhere = [];

    /// <param name="cluster">The region's cluster; owned by the caller. Its clock times the checks and the pauses.</param>
    /// <param name="pause">The shortest pause between two checks; null: five seconds.</param>
    public HomeSettings(RegionId region, IControlLedger ledger, ClusterAdmin cluster, ILogger logger, TimeSpan? pause = null)
    {
        _region = region;
        _ledger = ledger;
        _cluster = cluster;
        _notes = new(region, ledger, cluster);
        _logger = logger;
        _pause = pause ?? ShortestPause;
        _loop = new("comparing the settings of the region's topics with the ledger", _pause, cluster.Clock, logger);
        _loop.Start(RunAsync);
        _seen = ledger.Image;
        _changedTopics = new("reading the settings of new and changed mirrored topics", _pause, cluster.Clock, logger);
        ledger.Changed += _changedTopics.Wake;
        _changedTopics.Start(NoteChangedTopicsAsync);
    }

    public async ValueTask DisposeAsync()
    {
        _ledger.Changed -= _changedTopics.Wake;
        await _changedTopics.DisposeAsync().ConfigureAwait(false);
        await _loop.DisposeAsync().ConfigureAwait(false);
    }

    private static bool IsNewlyMirrored(TopicChange change) => change.After is { HomeId: { } id, Mirrors.IsEmpty: false }
        && (change.Before is not { Mirrors.IsEmpty: false } before || (before.HomeId != id && change.After.Defaults is null));

    /// <summary>A command has reported the settings that it has changed, and does not know their version.</summary>
    private static bool LacksVersion(TopicChange change) => change is { Before: { } before, After: { Mirrors.IsEmpty: false } after }
        && after.HomeId is not null && before.SettingsVersion == after.SettingsVersion && !before.Configs.SequenceEqual(after.Configs);

    /// <summary>The home may be lost before the next check. Its restore, and a new home on Kafka, use the ledger's settings.</summary>
    private async Task<TimeSpan> NoteChangedTopicsAsync(CancellationToken cancel)
    {
        (var before, _seen) = (_seen, _ledger.Image);
        var changed = _seen.TopicsChangedSince(before).Where(static change => IsNewlyMirrored(change) || LacksVersion(change));
        try
        {
            foreach (var topics in changed.Select(static change => change.After!).Where(topic => topic.Home == _region).Chunk(NotesAtOnce))
            {
                await NoteDefaultsAsync(topics, cancel).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            // The next check reads them.
        }

        return Timeout.InfiniteTimeSpan;
    }

    private async Task<TimeSpan> RunAsync(CancellationToken cancel)
    {
        try
        {
            var pause = PausesPerLook * await LookAsync(cancel).ConfigureAwait(false);
            return pause < _pause ? _pause : pause < LongestPause ? pause : LongestPause;
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            // The cluster or the ledger is unreachable. TopicReconciler reports that. Waiting for them was no work, and a failover may follow.
            return _pause;
        }
    }

    /// <summary>Returns how long the cluster needed to answer.</summary>
    private async Task<TimeSpan> LookAsync(CancellationToken cancel)
    {
        var took = TimeSpan.Zero;
        var withDefaults = new List<FederatedTopic>();
        var isHere = _ledger.Image.Topics.Values.Where(static t => t.HomeId is not null).ToLookup(t => t.Home == _region);
        foreach (var topics in isHere[true].Chunk(ClusterAdmin.TopicsPerRead))
        {
            var started = _cluster.Clock.Monotonic;
            var notes = await _notes.ReadAsync(topics, areNews: false, cancel).ConfigureAwait(false);
            took += _cluster.Clock.Monotonic - started;
            foreach (var (topic, note) in notes)
            {
                var present = KafkaRpo.Complete(note.Configs.ToImmutableSortedDictionary(StringComparer.Ordinal), topic, _region);
                if (topic.Move is null && KafkaSettings.AreOfForgottenMirror(topic, present))
                {
                    await PromoteAsync(topic, cancel).ConfigureAwait(false);
                    continue;
                }

                var canBeRestored = !topic.Mirrors.IsEmpty || TieredTopics.MayHaveRemoteRecords(topic) || topic.Defaults is not null;
                if (canBeRestored && SettingsRules.IsNews(topic, note))
                {
                    withDefaults.Add(topic);
                }

                if (!present.SequenceEqual(topic.Configs))
                {
                    await _ledger.ExecuteAsync(note with { Configs = present, Defaults = null }, cancel).ConfigureAwait(false);

                    // If the mirror lacked a change when it became the home, nothing else remembers the former values.
                    var isKept = !topic.Configs.Except(present).Any()
                        && !present.Except(HomeDefaults.Effective(MirroredConfigs.Of(topic))).Any();
                    if (_elsewhere.Contains(topic.HomeId!.Value) && !isKept)
                    {
                        LogOtherSettings(topic.ClusterName, _region.Name, Text(present), Text(topic.Configs));
                    }
                }
            }
        }

        _elsewhere = [.. isHere[false].Select(static topic => topic.HomeId!.Value)];

        foreach (var topics in withDefaults.Chunk(NotesAtOnce))
        {
            await NoteDefaultsAsync(topics, cancel).ConfigureAwait(false);
        }

        return took;
    }

    private async Task PromoteAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var client = _cluster.Open();
        await using (client.ConfigureAwait(false))
        {
            await client.RunAsync<bool>((_, _) => KafkaSettings.PromoteForgottenMirror(topic, () => _ledger.Image), cancel)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Reads the settings again, because the first notes of many topics take long.</summary>
    private async Task NoteDefaultsAsync(FederatedTopic[] topics, CancellationToken cancel)
    {
        var notes = await _notes.ReadAsync(topics, areNews: true, cancel).ConfigureAwait(false);
        await Task.WhenAll(notes.Select(read => _ledger.ExecuteAsync(read.Command, cancel).AsTask())).ConfigureAwait(false);
    }

    private static string Text(ImmutableSortedDictionary<string, string> settings) => string.Join(' ', settings.Select(static setting => $"{setting.Key}={setting.Value}"));

    [LoggerMessage(Level = LogLevel.Warning, Message = "topic {Topic}: its new home {Home} applies the settings [{Now}], but its former home had [{Before}]")]
    private partial void LogOtherSettings(string topic, string home, string now, string before);
}

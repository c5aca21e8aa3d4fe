using System.Collections.Concurrent;
using System.Net.Sockets;
using Federation.Control.Ledger;
using Federation.Core.Health;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Codec;

namespace Federation.Control.Topics;

/// <summary>
/// Brings one region's cluster to the state in the ledger: creates the topics whose home is this region, and removes this region's copies of deleted topics.
/// The mirror links create the mirrors. It does not wait for other regions. It retries until the cluster is in that state, and reports the current problem.
/// </summary>
public sealed partial class TopicReconciler : IAsyncDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);
    private readonly RegionId _region;
    private readonly IControlLedger _ledger;
    private readonly ClusterAdmin _cluster;
    private readonly ILogger _logger;
    private readonly ConcurrentDictionary<string, (string? Reason, int Partitions)> _homes = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, string?> _removals = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _logged = new(StringComparer.Ordinal);
    private readonly BackgroundLoop _loop;

    // The topics that have changed, or that were not complete in the last round.
    private readonly SortedSet<string> _due = new(StringComparer.Ordinal);
    private FederationImage _seen = FederationImage.Empty;

    /// <param name="cluster">The region's cluster; owned by the caller.</param>
    public TopicReconciler(RegionId region, IControlLedger ledger, ClusterAdmin cluster, ILogger logger)
    {
        _region = region;
        _ledger = ledger;
        _cluster = cluster;
        _logger = logger;
        _loop = new("reconciling the topics", RetryAfter, Clock.System, logger);
        ledger.Changed += _loop.Wake;
        _loop.Start(async cancel => await ReconcileAsync(cancel).ConfigureAwait(false) ? Timeout.InfiniteTimeSpan : RetryAfter);
    }

    /// <summary>Raised after the state of a topic changed. Handlers must not block.</summary>
    public event Action? Progress;

    /// <summary>
    /// Whether a topic whose home is this region exists on its cluster with all its partitions. If not, the reason is the current problem, or null if there is
    /// none yet.
    /// </summary>
    public (bool IsThere, string? Reason) HomeOf(FederatedTopic topic) =>
        _homes.TryGetValue(topic.ClusterName, out var home) ? (home.Reason is null && home.Partitions >= topic.Partitions, home.Reason) : (false, null);

    /// <summary>Why this region's cluster could not remove its copy of a deleted topic; null when there is no problem.</summary>
    public string? RemovalOf(FederatedTopic topic) => _removals.GetValueOrDefault(topic.ClusterName);

    public ValueTask DisposeAsync()
    {
        _ledger.Changed -= _loop.Wake;
        return _loop.DisposeAsync();
    }

    /// <summary>Handles every topic that differs from the ledger, once. Returns true when this region has nothing left to do.</summary>
    private async Task<bool> ReconcileAsync(CancellationToken cancel)
    {
        var image = _ledger.Image;
        string? unreachable = null;
        var isDone = true;
        foreach (var name in image.TopicsChangedSince(_seen).Select(static change => change.Name))
        {
            _due.Add(name);

            // A restored ledger can have another topic under this name than the one that was found.
            if (_seen.Topics.GetValueOrDefault(name)?.HomeId is { } found && image.Topics.GetValueOrDefault(name)?.HomeId != found)
            {
                _homes.TryRemove(name, out _);
            }
        }

        _due.RemoveWhere(name => !image.Topics.TryGetValue(name, out var t) || t.Home != _region || (t.HomeId is not null && HomeOf(t).IsThere));
        _seen = image;
        foreach (var topics in ClusterAdmin.InBatches(_due.Select(name => image.Topics[name]), static topic => topic))
        {
            var created = new Dictionary<string, string?>(StringComparer.Ordinal);
            unreachable ??= (await TryAsync(() => CreateHomesAsync(topics, created, cancel)).ConfigureAwait(false)).Unreachable;
            foreach (var topic in topics)
            {
                if (!created.TryGetValue(topic.ClusterName, out var reason) && (reason = unreachable) is null)
                {
                    (reason, unreachable) = await TryAsync(() => EnsureHomeAsync(topic, cancel)).ConfigureAwait(false);
                }

                Log(topic, reason);
                isDone &= reason is null;
                _homes[topic.ClusterName] = (reason, topic.Partitions);
                Progress?.Invoke();
            }
        }

        foreach (var topic in image.Leaving.Values.Where(t => t.IsIn(_region) && !t.RemovedFrom.Contains(_region)))
        {
            _homes.TryRemove(topic.ClusterName, out _);
            var reason = unreachable;
            if (reason is null)
            {
                (reason, unreachable) = await TryAsync(() => EnsureGoneAsync(topic, cancel)).ConfigureAwait(false);
            }

            Log(topic, reason);
            isDone &= reason is null;
            _removals[topic.ClusterName] = reason;
            Progress?.Invoke();
        }

        foreach (var gone in _removals.Keys.Where(name => !image.Leaving.ContainsKey(name)))
        {
            _removals.TryRemove(gone, out _);
        }

        return isDone;
    }

    /// <summary>
    /// Creates the new topics with one request, and lets their notes share the ledger's commits. Each commit costs work in all processes.
    /// </summary>
    /// <param name="outcomes">Gets each topic's problem, or null if it has none. Topics that the cluster already has are left out.</param>
    private async Task<string?> CreateHomesAsync(
        List<FederatedTopic> topics, Dictionary<string, string?> outcomes, CancellationToken cancel)
    {
        var results = await _cluster.CreateAsync(topics.FindAll(static topic => topic.HomeId is null), validateOnly: false, cancel)
            .ConfigureAwait(false);
        foreach (var (name, (error, message, _)) in results)
        {
            if (error is not (ErrorCode.None or ErrorCode.TopicAlreadyExists))
            {
                outcomes[name] = $"{_region} refuses the topic: {error} {message}";
            }
        }

        var homes = topics.Select(topic => (Topic: topic, Result: results.GetValueOrDefault(topic.ClusterName)))
            .Where(static one => one.Result.Error == ErrorCode.None && one.Result.Id != Guid.Empty)
            .Select(static one => (one.Topic, one.Result.Id)).ToList();
        foreach (var (home, reason) in homes.Zip(await NoteAsync(homes, cancel).ConfigureAwait(false)))
        {
            outcomes[home.Topic.ClusterName] = reason;
        }

        return null;
    }

    private async Task<string?> EnsureHomeAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var (trouble, present) = await _cluster.FindAsync(topic.ClusterName, cancel).ConfigureAwait(false);
        if (present is not null && present.Id == topic.IdIn(_region) && present.Partitions < topic.Partitions)
        {
            var (error, message) = await _cluster.AddPartitionsAsync(topic.ClusterName, topic.Partitions, cancel).ConfigureAwait(false);
            return error == ErrorCode.None ? null : $"{topic.Home} does not add partitions to the topic: {error} {message}";
        }

        if (present is not null && topic.HomeId is null && _ledger.Image.DeletedTopics.Any(deleted => deleted.Id == present.Id))
        {
            return MissingTopicChecks.WhyNotTaken(topic, "a deleted topic");
        }

        if (present is not null && topic.HomeId is null && await _cluster.CanHaveMirrorsAsync(cancel).ConfigureAwait(false)
            && await _cluster.Homes.ReadReplicasAsync([present.Id], cancel).ConfigureAwait(false) is [{ Source: not null }])
        {
            return MissingTopicChecks.WhyNotTaken(topic, "a mirror of another topic");
        }

        return present is not null
                ? WhyNotHome(topic, present) ?? (topic.IdIn(_region) == present.Id
                    ? null
                    : (await NoteAsync([(topic, present.Id)], cancel).ConfigureAwait(false))[0])
            : trouble == ErrorCode.UnknownTopicOrPartition && topic.HomeId is not null
                ? MissingTopicChecks.WhyNotInHome(topic, null)
            : $"{topic.Home} cannot tell whether it has the topic: {trouble}";
    }

    /// <summary>Writes the ids of topics to the ledger. Returns the problem of each, or null.</summary>
    private async Task<string?[]> NoteAsync(List<(FederatedTopic Topic, Guid Id)> homes, CancellationToken cancel)
    {
        var isOnKafka = homes.Exists(static home => NeedsKind(home.Topic))
            && !await _cluster.CanHaveMirrorsAsync(cancel).ConfigureAwait(false);
        string[] mirrored = [.. homes.Where(static home => !home.Topic.Mirrors.IsEmpty).Select(static home => home.Topic.ClusterName)];
        var settings = mirrored.Length == 0 ? [] : await _cluster.SettingsWithDefaultsAsync(mirrored, cancel).ConfigureAwait(false);
        return await Task.WhenAll(homes.Select(home => WriteAsync(home.Topic, home.Id))).ConfigureAwait(false);

        static bool NeedsKind(FederatedTopic topic) => topic.Failover == FailoverMode.Auto || topic.Configs.Keys.Any(RpoRules.IsSetting);

        async Task<string?> WriteAsync(FederatedTopic topic, Guid id)
        {
            var note = new FederationCommand.NoteHome(topic.Tenant.Name, topic.Name, id) { IsOnKafka = isOnKafka && NeedsKind(topic) };
            if (settings.TryGetValue(topic.ClusterName, out var all)
                && await TryWriteAsync(note with { Settings = SettingsRules.Note(topic, all) }, cancel).ConfigureAwait(false) is null)
            {
                return null;
            }

            // The ledger refuses defaults until its feature level has risen. HomeSettings adds them then.
            return await TryWriteAsync(note, cancel).ConfigureAwait(false);
        }
    }

    // More partitions are fine: operators may add them on the cluster, and the links copy them.
    private static string? WhyNotHome(FederatedTopic topic, ClusterTopic present) => MissingTopicChecks.WhyNotInHome(topic, present.Id)
        ?? (present.Partitions >= topic.Partitions ? null : $"{topic.Home} has a topic of that name with {present.Partitions} partitions, not {topic.Partitions}");

    /// <summary>Returns null, or the reason why the ledger could not be written. That is not fatal: the next round tries again.</summary>
    private async Task<string?> TryWriteAsync(FederationCommand command, CancellationToken cancel)
    {
        try
        {
            // A node whose ledger is behind may have created the topic a second time, on an empty disk.
            var reply = await _ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
            return reply.Error == FederationError.Conflict ? reply.Message : null;
        }
        catch (IOException e)
        {
            return e.Message.StartsWith("the federation's ledger", StringComparison.Ordinal) ? e.Message : $"the federation's ledger cannot be written: {e.Message}";
        }
    }

    /// <summary>
    /// Removes this region's copy of a deleted topic, and its forks. Returns null when that is done, else the problem. The ledger has the ids of all its replicas. A topic
    /// with the same name but another id is a different topic, and may be the reason for the deletion. The home writes its topic's id to the ledger before it
    /// removes the topic, so that the other regions can always find their mirrors.
    /// </summary>
    private async Task<string?> EnsureGoneAsync(FederatedTopic topic, CancellationToken cancel)
    {
        // Earlier releases could adopt a topic that the brokers of an imported cluster need. A tenant's own one is found by its name.
        var isOfBrokers = topic.Home == _region && _cluster.Cluster.ImportedTenant is not null
            && Protocol.Transport.Clusters.ImportedNames.IsOfBrokers(topic.Name);
        var ids = topic.Ids.Where(_ => !isOfBrokers).ToList();
        if (topic.Home == _region)
        {
            var (error, present) = await _cluster.FindAsync(topic.ClusterName, cancel).ConfigureAwait(false);
            if (present is null && error != ErrorCode.UnknownTopicOrPartition)
            {
                return $"{_region} cannot tell whether it has the topic: {error}";
            }

            // If the home lost its topic and another one was created with the same name, remove both. A topic that never was the home stays. So does one
            // that a ledger from a backup finds: the deletion may have ended long ago, and the topic be in use.
            if (present is not null && topic.ReservedEpoch == 0 && !ids.Contains(present.Id) && (topic.HomeId is not null || WhyNotHome(topic, present) is null))
            {
                if (await TryWriteAsync(new FederationCommand.NoteHome(topic.Tenant.Name, topic.Name, present.Id), cancel).ConfigureAwait(false) is { } reason)
                {
                    return reason;
                }

                ids.Add(present.Id);
            }
        }

        foreach (var id in ids.Concat(ForkRules.RemovedWith(topic, _region)))
        {
            var (error, message) = await _cluster.DeleteAsync(id, cancel).ConfigureAwait(false);
            if (error is not (ErrorCode.None or ErrorCode.UnknownTopicId))
            {
                return $"{_region} does not remove the topic: {error} {message}";
            }
        }

        // Until the home has removed its topic, it may add another id. That change of the ledger starts another round here.
        return topic.Home == _region || topic.RemovedFrom.Contains(topic.Home)
            ? await TryWriteAsync(new FederationCommand.NoteRemoved(topic.Tenant.Name, topic.Name, _region.Name), cancel).ConfigureAwait(false)
            : null;
    }

    /// <summary>Returns the result of the work. If the cluster is unreachable, returns the reason twice, so that the caller skips the other topics.</summary>
    private async Task<(string? Reason, string? Unreachable)> TryAsync(Func<Task<string?>> work)
    {
        try
        {
            return (await work().ConfigureAwait(false), null);
        }
        catch (Exception e) when (e is IOException or SocketException or WireFormatException)
        {
            var image = _ledger.Image;
            var reason = $"{(image.HasSeveralClusters(_region) ? $"cluster {image.ViewedCluster(_region)}" : $"the cluster of {_region}")} is unreachable: {e.Message}";
            return (reason, reason);
        }
    }

    /// <summary>Logs a topic's problem once, and not in every round.</summary>
    private void Log(FederatedTopic topic, string? reason)
    {
        if (reason is null)
        {
            _logged.Remove(topic.ClusterName);
        }
        else if (!_logged.TryGetValue(topic.ClusterName, out var logged) || logged != reason)
        {
            _logged[topic.ClusterName] = reason;
            LogBlocked(topic.ClusterName, reason);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "topic {Topic}: {Reason}")]
    private partial void LogBlocked(string topic, string reason);
}

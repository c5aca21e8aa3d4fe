using System.Collections.Concurrent;
using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Core.Tenancy.Policies;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Topics;

/// <summary>
/// Ensures that a region has the topic in which a tenant's schema registry stores its schemas. The topic is written in its home and mirrored to every other
/// region that runs a registry, so that schema ids are the same everywhere.
/// One instance per region; thread-safe.
/// </summary>
/// <param name="regions">Returns the present regions with their addresses. The first that runs a registry becomes the home of new logs.</param>
/// <param name="settings">Topic settings of a new log.</param>
public sealed partial class SchemaLogs(
    RegionId region, ControlNode control, IControlLedger ledger, Func<IReadOnlyList<RegionAddresses>> regions, Func<RegionId, IRegionPeer?> peerOf,
    IReadOnlyDictionary<string, string> settings, TimeSpan patience, ILogger logger)
{
    // The tenants whose mirror may still lack the schemas that the log had before. An older mirror is read as it is, also while its home is down.
    private readonly ConcurrentDictionary<string, bool> _new = new(StringComparer.Ordinal);

    // By tenant: the last reason that was logged. Callers try again every few seconds.
    private readonly ConcurrentDictionary<string, string> _logged = new(StringComparer.Ordinal);

    /// <summary>The topic settings to try, in this order, if the home's cluster refuses the first ones.</summary>
    public IReadOnlyList<IReadOnlyDictionary<string, string>> FallbackSettings { get; init; } = [];

    /// <summary>The clock of the pauses while a new mirror catches up.</summary>
    public Clock Clock { get; init; } = Clock.System;

    /// <summary>The name of a tenant's log on the clusters.</summary>
    public static string ClusterTopicOf(string tenant) => QualifiedName.Of(tenant, FederatedTopic.SchemaLogName);

    /// <summary>
    /// Returns true when the region has the tenant's log; a new mirror first has to catch up. Returns false, and logs the reason, when it does not get one within the time limit.
    /// </summary>
    /// <param name="isFirstUse">
    /// True: the tenant registers its first schema here, so this region creates the log and becomes its home. Only regions that the tenant may use, or that
    /// have its topics, get the log. False: all regions call this method for the tenant.
    /// </param>
    public async Task<bool> EnsureAsync(string tenant, bool isFirstUse, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(patience);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        string? reason;
        try
        {
            reason = await TryAsync(tenant, isFirstUse, both.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            reason = "a cluster or another region did not answer in time";
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            reason = failure.Message;
        }

        if (reason is null)
        {
            _logged.TryRemove(tenant, out _);
        }
        else if (_logged.GetValueOrDefault(tenant) != reason)
        {
            LogNoTopic(logger, tenant, _logged[tenant] = reason);
        }

        return reason is null;
    }

    /// <summary>Notes that the region's mirror may be new, so that <see cref="EnsureAsync"/> waits until it has caught up.</summary>
    public void NoteNew(string tenant) => _new[tenant] = true;

    /// <summary>Whether the tenant has a log, in whatever region.</summary>
    public bool Exists(string tenant) => ledger.Image.Topics.ContainsKey(ClusterTopicOf(tenant));

    /// <summary>Whether this region has no replica of the tenant's log, and its policy allows none.</summary>
    internal bool IsKeptElsewhere(string tenant) => !DataRegions.Allow(ledger.Image.Tenants.Find(tenant), region.Name)
        && ledger.Image.Topics.GetValueOrDefault(ClusterTopicOf(tenant))?.IsIn(region) != true;

    /// <summary>The regions that run a registry, and may store the tenant's schemas.</summary>
    internal List<RegionId> RegionsFor(string tenant) => regions().Where(static r => r.Registry is not null).Select(static r => r.Region)
        .Where(one => DataRegions.Allow(ledger.Image.Tenants.Find(tenant), one.Name)).ToList();

    /// <summary>Whether this region writes the tenant's log.</summary>
    public bool IsHome(string tenant) => ledger.Image.Topics.GetValueOrDefault(ClusterTopicOf(tenant))?.Home == region;

    /// <summary>Returns when a tenant without a log has one, and it can be read in this region.</summary>
    public async Task UntilCreatedAsync(string tenant, CancellationToken cancel)
    {
        var name = ClusterTopicOf(tenant);
        await ledger.UntilAsync(image => image.Topics.GetValueOrDefault(name) is { HomeId: not null }, cancel).ConfigureAwait(false);
        if (ledger.Image.Topics.GetValueOrDefault(name) is { } topic && topic.Mirrors.Contains(region) && peerOf(region) is { } self)
        {
            await self.WaitUntilMirroredAsync(topic, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Adds this region's mirror of a log to the ledger. Returns the reason if that is refused.</summary>
    internal async Task<string?> AddMirrorAsync(FederatedTopic log, CancellationToken cancel)
    {
        if (await control.WhyNotMirroredAsync(log with { Mirrors = [region] }, cancel).ConfigureAwait(false) is { } refusal)
        {
            return refusal.Message;
        }

        var add = new FederationCommand.AddMirror(log.Tenant.Name, log.Name, region.Name);
        var reply = await ledger.ExecuteAsync(add, cancel).ConfigureAwait(false);
        return reply.Error == FederationError.None ? null : reply.Message;
    }

    private async Task<string?> TryAsync(string tenant, bool isFirstUse, CancellationToken cancel)
    {
        var name = ClusterTopicOf(tenant);
        if (ledger.Image.Topics.GetValueOrDefault(name)?.IsIn(region) == true && !_new.ContainsKey(tenant))
        {
            return null;
        }

        if (!ledger.Image.Topics.ContainsKey(name))
        {
            var all = RegionsFor(tenant);
            if (isFirstUse)
            {
                var account = ledger.Image.Tenants.Find(tenant);
                var mirrors = MirrorPolicy.RegionsOf(ledger.Image, tenant, topic: null);
                bool IsNeededIn(RegionId other) => account?.WhyRefused(other) is null || mirrors.Contains(other.Name)
                    || SchemaCoverage.HasRecords(ledger.Image, new(tenant), other);

                all = [region, .. all.Where(other => other != region && IsNeededIn(other))];
            }

            if (all.Count > 0 && all[0] != region)
            {
                await ledger.UntilAsync(image => image.Topics.ContainsKey(name), cancel).ConfigureAwait(false);
            }
            else
            {
                var create = new FederationCommand.CreateTopic(
                    tenant, FederatedTopic.SchemaLogName, Partitions: 1, region.Name, [.. all.Skip(1).Select(static r => r.Name)], settings);
                create = await control.WithPossibleMirrorsAsync(create, cancel).ConfigureAwait(false);
                var outcome = await control.CreateTopicAsync(create, adopt: true, cancel).ConfigureAwait(false);
                foreach (var fallback in FallbackSettings)
                {
                    if (outcome is { Topic: null, Error: FederationError.Invalid })
                    {
                        outcome = await control.CreateTopicAsync(create with { Configs = fallback }, adopt: true, cancel).ConfigureAwait(false);
                    }
                }

                // Another region may have created it meanwhile.
                if (outcome.Topic is null && !ledger.Image.Topics.ContainsKey(name))
                {
                    return outcome.Message;
                }
            }
        }

        if (ledger.Image.Topics.TryGetValue(name, out var topic) && !topic.IsIn(region))
        {
            NoteNew(tenant);

            // A registry that still runs must not undo the removal of its region, or that of the tenant from the region.
            if (topic.FormerMirrorIn(region) is { } former && (former.IsWithRegion || (isFirstUse && ledger.Image.Tenants.Find(tenant)?.WhyRefused(region) is not null)))
            {
                return "its mirror was removed";
            }

            if (await AddMirrorAsync(topic, cancel).ConfigureAwait(false) is { } refusal)
            {
                return refusal;
            }
        }

        if (topic is not null && topic.Home != region && peerOf(region) is { } self)
        {
            await self.WaitUntilMirroredAsync(topic, cancel).ConfigureAwait(false);
            if (_new.ContainsKey(tenant))
            {
                await new MirrorCatchUp(topic, peerOf, Clock).RecordsAsync(region, cancel).ConfigureAwait(false);
            }
        }

        _new.TryRemove(tenant, out _);
        return null;
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "no schema registry for tenant {Tenant}: its topic does not exist in this region: {Reason}")]
    private static partial void LogNoTopic(ILogger logger, string tenant, string? reason);
}

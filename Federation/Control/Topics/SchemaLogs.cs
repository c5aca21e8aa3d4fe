using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Topics;

/// <summary>
/// Ensures that a region has the topic in which a tenant's schema registry stores its schemas. The topic is written in its home and mirrored to every other
/// region that runs a registry, so that schema ids are the same everywhere. Regions on Apache Kafka cannot have mirrors, so they only have the logs that they write.
/// One instance per region; thread-safe.
/// </summary>
/// <param name="regions">Returns the present regions with their addresses. The first that runs a registry becomes the home of new logs.</param>
/// <param name="settings">Topic settings of a new log.</param>
public sealed partial class SchemaLogs(
    RegionId region, ControlNode control, IControlLedger ledger, Func<IReadOnlyList<RegionAddresses>> regions, Func<RegionId, IRegionPeer?> peerOf,
    IReadOnlyDictionary<string, string> settings, TimeSpan patience, ILogger logger)
{
    /// <summary>The topic settings to try, in this order, if the home's cluster refuses the first ones.</summary>
    public IReadOnlyList<IReadOnlyDictionary<string, string>> FallbackSettings { get; init; } = [];

    /// <summary>The name of a tenant's log on the clusters.</summary>
    public static string ClusterTopicOf(string tenant) => $"{tenant}.{FederatedTopic.SchemaLogName}";

    /// <summary>Returns true when the region has the tenant's log. Returns false, and logs the reason, when it does not get one within the time limit.</summary>
    /// <param name="isFirstUse">
    /// True: the tenant registers its first schema here, so this region creates the log and becomes its home. Only regions that the tenant may use get the log. False: all
    /// regions call this method for the tenant.
    /// </param>
    public async Task<bool> EnsureAsync(string tenant, bool isFirstUse, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(patience);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            var reason = await TryAsync(tenant, isFirstUse, both.Token).ConfigureAwait(false);
            if (reason is not null)
            {
                LogNoTopic(logger, tenant, reason);
            }

            return reason is null;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            LogNoTopic(logger, tenant, "another region did not answer in time");
            return false;
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            LogNoTopic(logger, tenant, failure.Message);
            return false;
        }
    }

    /// <summary>Whether the tenant has a log, in whatever region.</summary>
    public bool Exists(string tenant) => ledger.Image.Topics.ContainsKey(ClusterTopicOf(tenant));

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

    private async Task<string?> TryAsync(string tenant, bool isFirstUse, CancellationToken cancel)
    {
        var name = ClusterTopicOf(tenant);
        if (ledger.Image.Topics.GetValueOrDefault(name)?.IsIn(region) == true)
        {
            return null;
        }

        if (!ledger.Image.Topics.ContainsKey(name))
        {
            var all = regions().Where(static r => r.Registry is not null).Select(static r => r.Region).ToList();
            if (isFirstUse)
            {
                var account = ledger.Image.Tenants.Find(tenant);
                all = [region, .. all.Where(r => r != region && account?.WhyRefused(r) is null)];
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
            // A registry that still runs must not undo the removal of its region, which waits for other mirrors too, or that of the tenant from the region.
            var image = ledger.Image;
            if (topic.FormerMirrorIn(region) is not null && (image.Topics.Values.Any(other => other.FormerMirrorIn(region)?.HasReplica() == true)
                || (isFirstUse && image.Tenants.Find(tenant)?.WhyRefused(region) is not null)))
            {
                return "its mirror was removed";
            }

            if (await control.WhyNotMirroredAsync(topic with { Mirrors = [region] }, cancel).ConfigureAwait(false) is { } refusal)
            {
                return refusal.Message;
            }

            var reply = await ledger.ExecuteAsync(new FederationCommand.AddMirror(tenant, FederatedTopic.SchemaLogName, region.Name), cancel).ConfigureAwait(false);
            if (reply.Error != FederationError.None)
            {
                return reply.Message;
            }
        }

        if (topic is not null && topic.Home != region && peerOf(region) is { } self)
        {
            await self.WaitUntilMirroredAsync(topic, cancel).ConfigureAwait(false);
        }

        return null;
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "no schema registry for tenant {Tenant}: its topic does not exist in this region: {Reason}")]
    private static partial void LogNoTopic(ILogger logger, string tenant, string? reason);
}

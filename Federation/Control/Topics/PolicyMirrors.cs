using Federation.Control.Ledger;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Removal;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Transport.Clusters;

namespace Federation.Control.Topics;

/// <summary>Gives the topics that clients create on one cluster the mirrors that their tenants' policies ask for.</summary>
internal sealed class PolicyMirrors : IAsyncDisposable
{
    private const int TopicsAtOnce = 16;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(10);

    private readonly RegionId _region;
    private readonly IControlLedger _ledger;
    private readonly ControlNode _control;
    private readonly ClusterAdmin _cluster;
    private readonly BackgroundLoop _loop;
    private volatile Dictionary<string, (Finding Finding, Instant Retry)> _refused = [];

    // The tenants, while none of them has the rule and the loop waits.
    private volatile TenantDirectory? _idleWith;

    /// <param name="ledger">The cluster's view of the ledger.</param>
    /// <param name="cluster">Owned by the caller.</param>
    public PolicyMirrors(RegionId region, IControlLedger ledger, ControlNode control, ClusterAdmin cluster, ILogger logger)
    {
        (_region, _ledger, _control, _cluster) = (region, ledger, control, cluster);
        _loop = new("mirroring new topics", RetryAfter, cluster.Clock, logger);
        ledger.Changed += WakeForTenants;
        _loop.Start(RunAsync);
    }

    /// <summary>The topics that cannot get their mirrors.</summary>
    public IEnumerable<Finding> Findings => _refused.Values.Select(static refusal => refusal.Finding);

    public ValueTask DisposeAsync()
    {
        _ledger.Changed -= WakeForTenants;
        return _loop.DisposeAsync();
    }

    private void WakeForTenants()
    {
        if (_idleWith is { } seen && !ReferenceEquals(seen, _ledger.Image.Tenants))
        {
            _loop.Wake();
        }
    }

    private async Task<TimeSpan> RunAsync(CancellationToken cancel)
    {
        var before = _ledger.Image;
        var tenants = before.Tenants.Tenants.Values.Where(MirrorPolicy.IsSet).Select(static account => account.Id.Name).ToHashSet();
        _idleWith = tenants.Count == 0 ? before.Tenants : null;
        if (tenants.Count == 0)
        {
            _refused = [];
            WakeForTenants();
            return Timeout.InfiniteTimeSpan;
        }

        // This cluster may have a copy of a tenant that lives on another one.
        tenants.RemoveWhere(tenant => !before.Holds(tenant));
        try
        {
            var present = await _cluster.ListAsync(cancel, tenants.Count == 1 ? $"{tenants.First()}." : null).ConfigureAwait(false);
            var unknown = present.Keys.Where(name => tenants.Contains(QualifiedName.Parse(name).Tenant))
                .Where(name => before.Topics.GetValueOrDefault(name)?.IsIn(_region) != true).ToList();
            var local = unknown.Count == 0 ? [] : RegionRemovalRules.AllLocalTopics(before, _region, tenant: null, unknown);
            var wanted = local.Select(name => MirrorPolicy.AdoptionOf(before, _region, name, present[name]));
            await AdoptAllAsync([.. wanted.OfType<FederationCommand.CreateTopic>()], cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            // The cluster or the ledger is unreachable. Other parts of the region report that.
        }

        return Interval;
    }

    private async Task AdoptAllAsync(List<FederationCommand.CreateTopic> topics, CancellationToken cancel)
    {
        var (now, names) = (_cluster.Clock.Monotonic, topics.Select(NameOf).ToHashSet());
        var refused = _refused.Where(one => one.Value.Retry > now && names.Contains(one.Key)).ToDictionary();
        foreach (var tenant in topics.Where(topic => !refused.ContainsKey(NameOf(topic))).ToLookup(static topic => topic.Tenant))
        {
            var twins = (await _control.LocalTopics.ListAsync(tenant.Key, cancel).ConfigureAwait(false)).Local!
                .Where(topic => topic.Region != _region.Name).ToLookup(static topic => topic.Name, static topic => topic.Region);
            foreach (var some in tenant.Chunk(TopicsAtOnce))
            {
                var reasons = await Task.WhenAll(some.Select(topic => AdoptAsync(topic, twins[topic.Name], cancel))).ConfigureAwait(false);
                foreach (var (topic, why) in some.Zip(reasons).Where(static one => one.Second is not null))
                {
                    var subject = FindingSubject.Topic(NameOf(topic));
                    var evidence = $"{Phrases.Named(subject)} lacks the mirrors that its policy asks for: {why}";
                    refused[NameOf(topic)] = (FindingKind.PolicyMirrorMissing.About(subject, evidence), now + RetryAfter);
                }
            }
        }

        _refused = refused;
    }

    /// <summary>Returns the reason if the topic cannot get its mirrors. Does not wait for them.</summary>
    /// <param name="twins">The other regions that have a topic with this name.</param>
    private async Task<string?> AdoptAsync(FederationCommand.CreateTopic topic, IEnumerable<string> twins, CancellationToken cancel)
    {
        if (twins.FirstOrDefault() is { } other)
        {
            return $"{other} has a topic with the same name";
        }

        var check = await _control.CreateTopicAsync(topic, adopt: true, mustExist: true, isDryRun: true, cancel).ConfigureAwait(false);

        // Ask this cluster last, because the client may delete the topic at any time.
        if ((await _cluster.FindAsync(NameOf(topic), cancel).ConfigureAwait(false)).Topic is not { } found
            || _ledger.Image.Topics.GetValueOrDefault(NameOf(topic))?.IsIn(_region) == true)
        {
            return null;
        }

        if (check.Error != FederationError.None)
        {
            return check.Message;
        }

        if (await IsLeftOverAsync(found, cancel).ConfigureAwait(false))
        {
            return "it is a deleted topic or a former mirror, from an old disk or from before `fed restore`";
        }

        topic = topic with { Partitions = found.Partitions, ExistsInHome = true };
        return (await _ledger.ExecuteAsync(topic, cancel).ConfigureAwait(false)).Message;
    }

    private async Task<bool> IsLeftOverAsync(ClusterTopic topic, CancellationToken cancel) =>
        _ledger.Image.DeletedTopics.Any(deleted => deleted.Id == topic.Id)
        || (await _cluster.CanHaveMirrorsAsync(cancel).ConfigureAwait(false)
            && await _cluster.Homes.ReadReplicasAsync([topic.Id], cancel).ConfigureAwait(false) is [{ Source: not null }]);

    private static string NameOf(FederationCommand.CreateTopic topic) => QualifiedName.Of(topic.Tenant, topic.Name);
}

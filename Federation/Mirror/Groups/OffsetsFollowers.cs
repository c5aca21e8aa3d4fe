using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.Links;
using Kernel.Ids;
using Protocol.Transport.Clusters;

namespace Federation.Mirror.Groups;

/// <summary>Runs one <see cref="OffsetsFollower"/> for each pair of clusters that share topics, as far as the control ledger gives the pair to this process. Thread-safe.</summary>
internal sealed class OffsetsFollowers(MirrorOptions options) : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(LinkRoute Route, ClusterAddress Cluster), OffsetsFollower> _followers = [];
    private readonly TopicTally<(TenantId, RegionId)> _sources = new(topic =>
        topic.IsIn(options.Region) ? topic.Replicas().Add(topic.Home).Remove(options.Region).Select(region => (topic.Tenant, region)) : []);

    private (object? Topics, LinkLayout Layout, bool IsActive) _seen = (null, LinkLayout.Empty, false);
    private (object? Grants, object? Tenants) _readers;
    private HashSet<LinkRoute> _routes = [];
    private bool _isStopped;

    /// <summary>Starts followers for clusters that now share topics, and stops those for clusters that no longer do.</summary>
    public void OnImageChanged()
    {
        lock (_gate)
        {
            if (_isStopped)
            {
                return;
            }

            var (image, isActive) = (options.View.Image, options.IsActive());
            var layout = _seen.Layout.Follow(image);
            (object?, object?) readers = image.Grants.IsEmpty ? default : (image.Grants, image.Tenants.Tenants);
            if (!ReferenceEquals(image.Topics, _seen.Topics) || layout != _seen.Layout || isActive != _seen.IsActive || readers != _readers)
            {
                (_seen, _readers) = ((image.Topics, layout, isActive), readers);
                var sources = _sources.In(image).Concat(OffsetRoutes.SourcesOfReaders(image, options.Region));
                _routes = layout.OffsetRoutesTo(options.Region, options.Process, isActive, sources);
            }

            var wanted = _routes.Select(route => (Route: route, Cluster: options.AddressOf(route.Destination.Cluster)!)).Where(static key => key.Cluster is not null).ToList();
            foreach (var key in _followers.Keys.Except(wanted).ToList())
            {
                _followers.Remove(key, out var follower);
                _ = Task.Run(() => follower!.DisposeAsync().AsTask());
            }

            foreach (var key in wanted.Where(key => !_followers.ContainsKey(key)))
            {
                _followers.Add(key, new(options with { Cluster = key.Cluster }, key.Route));
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        List<OffsetsFollower> followers;
        lock (_gate)
        {
            _isStopped = true;
            followers = [.. _followers.Values];
            _followers.Clear();
        }

        await Task.WhenAll(followers.Select(follower => follower.DisposeAsync().AsTask())).ConfigureAwait(false);
    }
}

using Kernel.Ids;

namespace Federation.Mirror.Groups;

/// <summary>Runs one <see cref="OffsetsFollower"/> for each region that shares topics with this one, according to the control ledger. Thread-safe.</summary>
internal sealed class OffsetsFollowers(MirrorOptions options) : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<RegionId, OffsetsFollower> _followers = [];
    private bool _isStopped;

    /// <summary>Starts followers for regions that now share topics, and stops those for regions that no longer do.</summary>
    public void OnImageChanged()
    {
        var isActive = options.IsActive();
        var shared = options.View.Image.Topics.Values
            .Where(topic => topic.Home == options.Region || topic.Mirrors.Contains(options.Region))
            .SelectMany(topic => topic.Mirrors.Add(topic.Home))
            .Where(region => isActive && region != options.Region)
            .ToHashSet();
        List<OffsetsFollower> ended = [];
        lock (_gate)
        {
            if (_isStopped)
            {
                return;
            }

            foreach (var region in _followers.Keys.Except(shared).ToList())
            {
                _followers.Remove(region, out var follower);
                ended.Add(follower!);
            }

            foreach (var region in shared.Where(region => !_followers.ContainsKey(region)))
            {
                _followers.Add(region, new OffsetsFollower(options, region));
            }
        }

        foreach (var follower in ended)
        {
            _ = follower.DisposeAsync().AsTask();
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

namespace Federation.Core.Homes;

/// <summary>
/// The keys that at least one topic has, such as the regions of their homes, for a reader of one image after the other. Only the topics that have changed are counted
/// again. Pure; not thread-safe.
/// </summary>
/// <param name="keysOf">It must depend on the topic alone.</param>
public sealed class TopicTally<TKey>(Func<FederatedTopic, IEnumerable<TKey>> keysOf)
    where TKey : notnull
{
    private readonly Dictionary<TKey, int> _counts = [];
    private FederationImage _seen = FederationImage.Empty;

    /// <summary>Those of an image, in a new set.</summary>
    public HashSet<TKey> In(FederationImage image)
    {
        foreach (var (_, before, after) in image.TopicsChangedSince(_seen))
        {
            Count(after, 1);
            Count(before, -1);
        }

        _seen = image;
        return [.. _counts.Keys];
    }

    private void Count(FederatedTopic? topic, int more)
    {
        foreach (var key in topic is null ? [] : keysOf(topic))
        {
            if ((_counts[key] = _counts.GetValueOrDefault(key) + more) == 0)
            {
                _counts.Remove(key);
            }
        }
    }
}

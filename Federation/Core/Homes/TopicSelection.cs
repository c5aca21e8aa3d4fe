using System.Collections.Immutable;

namespace Federation.Core.Homes;

/// <summary>The topics that meet a condition, for a reader of one image after the other. Only the topics that have changed are tested again. Pure; not thread-safe.</summary>
/// <param name="isWanted">It must depend on the topic alone.</param>
internal sealed class TopicSelection(Func<FederatedTopic, bool> isWanted)
{
    private FederationImage _seen = FederationImage.Empty;
    private ImmutableSortedDictionary<string, FederatedTopic> _topics = FederationImage.Empty.Topics;

    /// <summary>Those of an image, sorted by name. Later calls do not change the result.</summary>
    public IEnumerable<FederatedTopic> In(FederationImage image)
    {
        foreach (var (name, _, topic) in image.TopicsChangedSince(_seen))
        {
            _topics = topic is not null && isWanted(topic) ? _topics.Remove(name).Add(name, topic) : _topics.Remove(name);
        }

        _seen = image;
        return _topics.Values;
    }
}

using System.Collections.Immutable;

namespace Federation.Core.Homes;

/// <summary>The topics of an image, with what <see cref="TopicChanges"/> needs: their names in order, and the last changes. Only the topics are stored. Immutable.</summary>
internal sealed class TopicIndex
{
    public static readonly TopicIndex Empty = new(ImmutableSortedDictionary.Create<string, FederatedTopic>(StringComparer.Ordinal));

    private readonly ChangeSteps _steps;
    private ImmutableSortedSet<string>? _names;

    /// <summary>For topics that did not come from <see cref="With"/>, so that their changes are unknown.</summary>
    public TopicIndex(ImmutableSortedDictionary<string, FederatedTopic> topics)
        : this(topics, null, new())
    {
    }

    private TopicIndex(ImmutableSortedDictionary<string, FederatedTopic> topics, ImmutableSortedSet<string>? names, ChangeSteps steps) =>
        (Topics, _names, _steps) = (topics, names, steps);

    public ImmutableSortedDictionary<string, FederatedTopic> Topics { get; }

    /// <summary>Unlike the dictionary, the set can be read from any name on. It does no harm if two threads create it.</summary>
    private ImmutableSortedSet<string> Names => _names ??= Topics.Keys.ToImmutableSortedSet(StringComparer.Ordinal);

    /// <summary>Adds or replaces a topic, or removes it if it is null.</summary>
    public TopicIndex With(string name, FederatedTopic? topic)
    {
        var steps = _steps.With(name, Topics.Count);
        return topic is null ? new(Topics.Remove(name), Names.Remove(name), steps) : new(Topics.SetItem(name, topic), Names.Add(name), steps);
    }

    /// <summary>The names of all topics that may differ from those of another index, sorted.</summary>
    public IEnumerable<string> NamesSince(TopicIndex before) => _steps.Since(before._steps) ?? Names.Union(before.Topics.Keys.Where(name => !Topics.ContainsKey(name)));

    /// <summary>The topics whose names begin with a text, sorted.</summary>
    public IEnumerable<FederatedTopic> WithPrefix(string prefix)
    {
        var (names, found) = (Names, Names.IndexOf(prefix));
        for (var at = found < 0 ? ~found : found; at < names.Count && names[at].StartsWith(prefix, StringComparison.Ordinal); at++)
        {
            yield return Topics[names[at]];
        }
    }
}

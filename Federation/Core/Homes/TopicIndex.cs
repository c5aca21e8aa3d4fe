using System.Collections.Immutable;

namespace Federation.Core.Homes;

/// <summary>The topics of an image, with what <see cref="TopicChanges"/> needs: their names in order, and the last changes. Only the topics are stored. Immutable.</summary>
internal sealed class TopicIndex
{
    public static readonly TopicIndex Empty = new(ImmutableSortedDictionary.Create<string, FederatedTopic>(StringComparer.Ordinal));

    private const int MinRememberedSteps = 1000;

    private readonly Step _last;
    private ImmutableSortedSet<string>? _names;

    /// <summary>For topics that did not come from <see cref="With"/>, so that their changes are unknown.</summary>
    public TopicIndex(ImmutableSortedDictionary<string, FederatedTopic> topics)
        : this(topics, null, new("", null))
    {
    }

    private TopicIndex(ImmutableSortedDictionary<string, FederatedTopic> topics, ImmutableSortedSet<string>? names, Step last) =>
        (Topics, _names, _last) = (topics, names, last);

    public ImmutableSortedDictionary<string, FederatedTopic> Topics { get; }

    /// <summary>Unlike the dictionary, the set can be read from any name on. It does no harm if two threads create it.</summary>
    private ImmutableSortedSet<string> Names => _names ??= Topics.Keys.ToImmutableSortedSet(StringComparer.Ordinal);

    /// <summary>Adds or replaces a topic, or removes it if it is null.</summary>
    public TopicIndex With(string name, FederatedTopic? topic)
    {
        // The steps begin again when there are as many as topics. So they take little memory, and the comparison of all topics that follows is rare.
        var step = new Step(name, _last.Count < Math.Max(MinRememberedSteps, Topics.Count) ? _last : null);
        return topic is null ? new(Topics.Remove(name), Names.Remove(name), step) : new(Topics.SetItem(name, topic), Names.Add(name), step);
    }

    /// <summary>The names of all topics that may differ from those of another index, sorted.</summary>
    public IEnumerable<string> NamesSince(TopicIndex before)
    {
        var (names, step) = (new List<string>(), _last);
        for (; step.Count > before._last.Count && step.Previous is { } previous; step = previous)
        {
            names.Add(step.Name);
        }

        return ReferenceEquals(step, before._last) ? names.Distinct().Order(StringComparer.Ordinal)
            : Names.Union(before.Topics.Keys.Where(name => !Topics.ContainsKey(name)));
    }

    /// <summary>The topics whose names begin with a text, sorted.</summary>
    public IEnumerable<FederatedTopic> WithPrefix(string prefix)
    {
        var (names, found) = (Names, Names.IndexOf(prefix));
        for (var at = found < 0 ? ~found : found; at < names.Count && names[at].StartsWith(prefix, StringComparison.Ordinal); at++)
        {
            yield return Topics[names[at]];
        }
    }

    /// <summary>The change of one topic. It does not refer to the topics, so that old images can be collected.</summary>
    private sealed class Step(string name, Step? previous)
    {
        public string Name => name;

        public Step? Previous { get; } = previous;

        /// <summary>How many steps are remembered before this one.</summary>
        public int Count { get; } = previous is null ? 0 : previous.Count + 1;
    }
}

using Broker.Core.Metadata;
using Protocol.Wire;

namespace Broker.Core.Groups.Modern;

/// <summary>The existing topics that the members of one group subscribe to, by name or with regular expressions. They are found again only after a change.</summary>
internal sealed class GroupTopics(Membership members)
{
    private readonly Dictionary<string, SubscriptionPattern?> _patterns = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<TopicImage>> _matches = new(StringComparer.Ordinal);
    private readonly Dictionary<string, TopicImage> _topics = new(StringComparer.Ordinal);
    private object? _seenTopics;
    private long _seenVersion;

    /// <summary>Of the ids and partition counts that <see cref="In"/> has returned last; 0 without topics.</summary>
    public long Hash { get; private set; }

    /// <summary>The topics by name.</summary>
    public IReadOnlyDictionary<string, TopicImage> In(ClusterImage image)
    {
        var hasSameTopics = ReferenceEquals(_seenTopics, image.Topics);
        if (hasSameTopics && _seenVersion == members.TopicsVersion)
        {
            return _topics;
        }

        (_seenTopics, _seenVersion) = (image.Topics, members.TopicsVersion);
        foreach (var gone in _patterns.Keys.Where(text => !members.Patterns.ContainsKey(text)).ToList())
        {
            _patterns.Remove(gone);
            _matches.Remove(gone);
        }

        foreach (var text in members.Patterns.Keys.Where(text => !hasSameTopics || !_matches.ContainsKey(text)))
        {
            _matches[text] = PatternOf(text) is { } pattern ? [.. image.Topics.Values.Where(topic => !topic.IsInternal && pattern.Matches(topic.Name))] : [];
        }

        _topics.Clear();
        Hash = 0;
        foreach (var topic in members.Names.Keys.Select(image.Find).OfType<TopicImage>().Concat(_matches.Values.SelectMany(static topics => topics)))
        {
            Hash += _topics.TryAdd(topic.Name, topic) ? HashOf(topic) : 0;
        }

        return _topics;
    }

    /// <summary>The topics of one member, of those that <see cref="In"/> has returned last.</summary>
    public IEnumerable<TopicImage> Of(MemberSubscription member)
        => member.Topics.Select(name => _topics.GetValueOrDefault(name)).OfType<TopicImage>().Concat(_matches.GetValueOrDefault(member.Pattern) ?? []).DistinctBy(static topic => topic.Id);

    /// <summary>Whether a member subscribes to a topic of this name, which need not exist.</summary>
    public bool Has(string topic) => members.Names.ContainsKey(topic) || members.Patterns.Keys.Any(text => PatternOf(text)?.Matches(topic) == true);

    /// <summary>Equal in all processes, unlike the hash codes of .NET.</summary>
    private static long HashOf(TopicImage topic)
    {
        Span<byte> id = stackalloc byte[16];
        topic.Id.TryWriteBytes(id);
        var hash = 14695981039346656037UL + (ulong)topic.PartitionCount;
        foreach (var part in id)
        {
            hash = unchecked((hash ^ part) * 1099511628211UL);
            hash ^= hash >> 29;
        }

        return unchecked((long)hash);
    }

    private SubscriptionPattern? PatternOf(string text)
    {
        if (!_patterns.TryGetValue(text, out var pattern))
        {
            _patterns.Add(text, SubscriptionPattern.TryParse(text, out pattern, out _) ? pattern : null);
        }

        return pattern;
    }
}

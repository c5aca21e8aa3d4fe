using System.Collections.Immutable;
using Federation.Core.Mirroring;
using Protocol.Wire;
using Protocol.Wire.Records;
using Tests.Unit.Mirroring;

namespace Tests.Unit.Links;

/// <summary>A topic of a <see cref="ModelPath"/>. Each of its records is a batch of the same size.</summary>
/// <param name="Name">With its tenant.</param>
internal sealed record ModelTopic(string Name, int BatchBytes, int Partitions = 1, long BacklogBytes = 0)
{
    public Guid Id { get; } = Guid.NewGuid();

    public int Broker { get; init; } = 1;

    /// <summary>Its broker answers no fetch for its backlog.</summary>
    public bool IsStuck { get; init; }

    public ImmutableSortedDictionary<string, string> Configs { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Where its partitions end at the home.</summary>
    public long[] Ends { get; } = [.. Enumerable.Repeat(BacklogBytes / Partitions / BatchBytes, Partitions)];

    /// <summary>Where they end in the mirror.</summary>
    public long[] Mirrored { get; } = new long[Partitions];

    public long MirroredBytes => Mirrored.Sum() * BatchBytes;

    /// <summary>Enough for any fetch. The link reads only the first header.</summary>
    public byte[] Bytes { get; } = [.. MirrorDriver.Batch(0, 1, BatchBytes - RecordBatchHeader.SizeBytes), .. new byte[1 << 20]];
}

/// <summary>The home's brokers of a <see cref="ModelPath"/>. They answer fetches with the limits and sessions of Apache Kafka.</summary>
internal sealed class ModelBrokers(IReadOnlyList<ModelTopic> topics)
{
    private static readonly MirrorSettings Settings = new();

    private readonly Dictionary<(int Broker, bool IsBacklog), Session> _sessions = [];

    public ModelTopic this[Guid id] => topics.First(topic => topic.Id == id);

    public SourceInput Resolve(SourceEffect.ResolveTopics ask) => new SourceInput.TopicsResolved(
        ask.Attempt,
        [
            .. topics.Where(topic => ask.Topics.Contains(topic.Name)).Select(static topic => new ResolvedTopic(
                topic.Name, ErrorCode.None, topic.Id, [.. Enumerable.Repeat(topic.Broker, topic.Partitions)], topic.Configs)),
        ],
        null);

    public void Take(SourceEffect.Fetch fetch, double nowMs)
    {
        var session = fetch.IsNewSession ? _sessions[(fetch.Broker, fetch.IsBacklog)] = new() : _sessions[(fetch.Broker, fetch.IsBacklog)];
        session.Partitions.RemoveAll(known => fetch.Forget.Contains(new(known.Topic.Id, known.At.Partition)));
        foreach (var at in fetch.Set)
        {
            if (session.Partitions.Find(known => (known.Topic.Id, known.At.Partition) == (at.TopicId, at.Partition)) is not { } partition)
            {
                session.Partitions.Add(partition = new(this[at.TopicId]));
            }

            partition.At = at;
        }

        (session.Fetch, session.UntilMs) = (fetch, nowMs + Settings.FetchMaxWait.TotalMilliseconds);
    }

    /// <summary>The answers to all fetches that have records, or have waited long enough.</summary>
    public List<SourceInput> Answer(double nowMs) =>
    [
        .. _sessions.Values.Where(session => session.Fetch is { } fetch
            && !(fetch.IsBacklog && session.Partitions.Exists(static one => one.Topic.IsStuck))
            && (nowMs >= session.UntilMs || session.Partitions.Exists(static one => one.End > one.At.Offset))).Select(Answer),
    ];

    private static SourceInput Answer(Session session)
    {
        var (fetch, left) = (session.Fetch!, (long)session.Fetch!.MaxBytes);
        var found = new List<FetchedPartition>();
        foreach (var one in session.Partitions.ToList())
        {
            var (at, size) = (one.At, one.Topic.BatchBytes);
            var limit =
                Math.Min(left, at.MaxBytes > 0 ? Math.Min(at.MaxBytes, Settings.MaxPartitionFetchBytes) : Settings.MaxPartitionFetchBytes);
            var batches = (int)Math.Min(one.End - at.Offset, Math.Max(limit / size, left == fetch.MaxBytes ? 1 : 0));
            var range = new BatchRange(at.Offset, at.Offset + batches, batches * size, -1, 0, 0, IsMalformed: false);
            if (batches > 0 || one.End != one.ToldEnd)
            {
                var payload = batches > 0 ? new BatchPayload(one.Topic.Bytes.AsMemory(0, range.WholeBytes), range) : null;
                found.Add(new(at.TopicId, at.Partition, ErrorCode.None, one.ToldEnd = one.End, 0, payload));
            }

            if (batches > 0)
            {
                left -= range.WholeBytes;
                session.Partitions.Remove(one);
                session.Partitions.Add(one);
            }
        }

        session.Fetch = null;
        return new SourceInput.Fetched(fetch.Broker, fetch.Attempt, TimeSpan.Zero, IsSessionKept: true, [.. found]);
    }

    private sealed class Session
    {
        public List<Watched> Partitions { get; } = [];

        public SourceEffect.Fetch? Fetch { get; set; }

        public double UntilMs { get; set; }
    }

    private sealed class Watched(ModelTopic topic)
    {
        public ModelTopic Topic => topic;

        public FetchAt At { get; set; }

        public long ToldEnd { get; set; } = -1;

        public long End => topic.Ends[At.Partition];
    }
}

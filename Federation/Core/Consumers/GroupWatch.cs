using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Consumers;

/// <summary>
/// Decides the lag, the status and the crash loops of one cluster's groups from samples. It needs only what Kafka's admin requests show. Samples must come in the order in
/// which they were taken, and may cover only some groups. Names are the cluster's. Not thread-safe.
/// </summary>
public sealed class GroupWatch
{
    /// <summary>After so long without a sample, nothing is known about what a group has done.</summary>
    public static readonly TimeSpan MaxGap = TimeSpan.FromMinutes(2);

    private readonly Dictionary<string, WatchedGroup> _groups = new(StringComparer.Ordinal);
    private readonly Dictionary<TopicPartition, ArrivalTimes> _arrivals = [];

    /// <summary>The partitions whose logs <see cref="Observe"/> needs for a group.</summary>
    public IEnumerable<TopicPartition> PartitionsOf(GroupSample group) => group.Offsets.Keys.Union(
        group.Type == GroupType.Share ? []
            : group.Members.SelectMany(static member => member.Assigned ?? []).Concat(_groups.GetValueOrDefault(group.Name)?.Crashes.Assigned ?? []));

    /// <summary>Adds a sample.</summary>
    /// <param name="logs">Sampled after the groups. A partition is missing if its leader has not answered.</param>
    public void Observe(IEnumerable<GroupSample> groups, IReadOnlyDictionary<TopicPartition, LogSample> logs, Instant now)
    {
        foreach (var (partition, log) in logs)
        {
            ArrivalsOf(partition).Add(log.End, now);
        }

        foreach (var sample in groups)
        {
            var group = _groups.TryGetValue(sample.Name, out var known) && now - known.SampledAt <= MaxGap ? known : _groups[sample.Name] = new();
            var partitions = PartitionsOf(sample).ToDictionary(static partition => partition, partition => group.Partitions.GetValueOrDefault(partition) ?? new(ArrivalsOf(partition)));
            group.ObserveTopics(sample, now);
            foreach (var (partition, watch) in partitions)
            {
                var hasReaders = sample.Members.Count > 0 && group.Reads(partition.Topic);
                watch.Observe(sample.Offsets.GetValueOrDefault(partition, new(-1)), logs.GetValueOrDefault(partition), hasReaders, now);
            }

            (group.Sample, group.Partitions, group.SampledAt) = (sample, partitions, now);

            // Brokers count the deliveries of share groups themselves.
            var members = sample.Type == GroupType.Share ? [] : sample.Members;
            group.Crashes.Observe(members, sample.ExpiredMembers, partitions, group.Reads, now);
        }
    }

    /// <summary>A sample has failed. Members may have ended because of the same failure.</summary>
    public void NoteOutage()
    {
        foreach (var group in _groups.Values)
        {
            group.Crashes.ForgetMembers();
            group.ReadSince.Clear();
        }
    }

    /// <summary>Forgets all other groups, and the partitions that only they read.</summary>
    public void Retain(IReadOnlySet<string> groups)
    {
        foreach (var name in _groups.Keys.Where(name => !groups.Contains(name)).ToList())
        {
            _groups.Remove(name);
        }

        foreach (var partition in _arrivals.Keys.Except(_groups.Values.SelectMany(static group => group.Partitions.Keys)).ToList())
        {
            _arrivals.Remove(partition);
        }
    }

    /// <summary>Where the first unread records of some groups should be looked for. Those that have waited longest for it come first.</summary>
    public IReadOnlyList<(string Group, TopicPartition Partition, long Offset)> RecordsToRead(IEnumerable<string> groups, int most, Instant now) =>
    [
        .. groups.SelectMany(name => _groups[name].Partitions.Where(partition => partition.Value.NeedsRecord(now)).Select(partition => (name, partition.Key, partition.Value)))
            .OrderBy(static wanted => wanted.Value.ReadAt).Take(most).Select(static wanted => (wanted.name, wanted.Key, wanted.Value.Next)),
    ];

    /// <summary>The result for one of <see cref="RecordsToRead"/>, before the next sample.</summary>
    /// <param name="first">Null if the partition could not be read.</param>
    public void NoteRecord(string group, TopicPartition partition, FirstUnread? first, Instant now) => _groups[group].Partitions[partition].NoteRecord(first, now);

    /// <summary>A group that was observed.</summary>
    public GroupLag Describe(string name, LagLimits limits, Now now)
    {
        var group = _groups[name];
        var (sample, partitions, crashes) = (group.Sample!, group.Partitions, group.Crashes);
        var hasClassic = sample.Members.Any(static member => member.Type == GroupType.Classic);

        // The lag of a group without any commit is unknown: it may store its offsets elsewhere.
        var commits = partitions.Values.Any(static watch => watch.Committed.Offset >= 0);
        bool MayHaveLag(TopicPartition partition, PartitionWatch watch) =>
            commits && (watch.Log is null ? sample.Offsets.ContainsKey(partition) : watch.Unread > 0);
        return new(
            name, sample.Type, sample.State, sample.Members.Count,
            [
                .. partitions.Where(partition => partition.Value.Committed.Offset >= 0 || MayHaveLag(partition.Key, partition.Value))
                    .OrderBy(static partition => partition.Key.Topic, StringComparer.Ordinal).ThenBy(static partition => partition.Key.Partition)
                    .Select(at => new PartitionLag(at.Key, at.Value.Committed, at.Value.Log?.End ?? -1, at.Value.Judge(limits, now))
                    {
                        IsUnsubscribed = sample.Members.Count > 0 && !group.Reads(at.Key.Topic),
                        Transaction = at.Value.Transaction,
                    }),
            ],
            [.. partitions.Keys.Select(static partition => partition.Topic).Distinct().Order(StringComparer.Ordinal)],
            [.. crashes.Judge(partitions).OrderBy(static loop => loop.Partition.Topic, StringComparer.Ordinal).ThenBy(static loop => loop.Partition.Partition)])
        {
            Readings = [.. group.ReadSince.Select(since => new GroupReading(name, since.Key, group.SampledAt - since.Value, hasClassic))],
            IdleMembers = sample.Members.Count(static member => member.Assigned is []),
            AssignedTopics = sample.Members.Count > 0 && sample.Members.All(static member => member.Assigned is not null)
                ? sample.Members.SelectMany(static member => member.Assigned!).Select(static partition => partition.Topic).ToHashSet()
                : null,
        };
    }

    private ArrivalTimes ArrivalsOf(TopicPartition partition) => _arrivals.TryGetValue(partition, out var known) ? known : _arrivals[partition] = new();

    private sealed class WatchedGroup
    {
        // The topics that the latest members have read; null if that is not known.
        private HashSet<string>? _topics;

        public GroupSample? Sample { get; set; }

        public Instant SampledAt { get; set; }

        public Dictionary<TopicPartition, PartitionWatch> Partitions { get; set; } = [];

        public CrashWatch Crashes { get; } = new();

        /// <summary>The topics that the present members read, with the time since which the group has had such members.</summary>
        public Dictionary<string, Instant> ReadSince { get; private set; } = [];

        /// <summary>A group keeps its offsets for some time in a topic that its members no longer subscribe to.</summary>
        public bool Reads(string topic) => _topics?.Contains(topic) != false;

        public void ObserveTopics(GroupSample sample, Instant now)
        {
            var ofMembers = sample.Members.Select(static m => m.Subscribed ?? m.Assigned?.Select(static at => at.Topic)).ToList();
            var topics = ofMembers.SelectMany(static own => own ?? []).ToHashSet(StringComparer.Ordinal);
            if (sample is { State: "Stable", Members.Count: > 0 } && !ofMembers.Contains(null))
            {
                _topics = topics.Count > 0 ? topics : null;
            }
            else
            {
                // During a rebalance, a topic may have no owner.
                _topics?.UnionWith(topics);
            }

            ReadSince = sample.Members.Count > 0 && _topics is not null
                ? _topics.ToDictionary(static topic => topic, topic => ReadSince.GetValueOrDefault(topic, now))
                : [];
        }
    }
}

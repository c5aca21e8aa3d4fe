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
            foreach (var (partition, watch) in partitions)
            {
                watch.Observe(sample.Offsets.GetValueOrDefault(partition, new(-1)), logs.GetValueOrDefault(partition), sample.Members.Count > 0, now);
            }

            (group.Sample, group.Partitions, group.SampledAt) = (sample, partitions, now);

            // Brokers count the deliveries of share groups themselves.
            group.Crashes.Observe(sample.Type == GroupType.Share ? [] : sample.Members, partitions, now);
        }
    }

    /// <summary>A sample has failed. Members may have ended because of the same failure.</summary>
    public void NoteOutage()
    {
        foreach (var group in _groups.Values)
        {
            group.Crashes.ForgetMembers();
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
        var (sample, partitions, crashes) = (_groups[name].Sample!, _groups[name].Partitions, _groups[name].Crashes);
        return new(
            name, sample.Type, sample.State, sample.Members.Count,
            [
                .. partitions.Where(static partition => partition.Value.Committed.Offset >= 0)
                    .OrderBy(static partition => partition.Key.Topic, StringComparer.Ordinal).ThenBy(static partition => partition.Key.Partition)
                    .Select(partition => new PartitionLag(partition.Key, partition.Value.Committed, partition.Value.Log?.End ?? -1, partition.Value.Judge(limits, now))),
            ],
            [.. partitions.Keys.Select(static partition => partition.Topic).Distinct().Order(StringComparer.Ordinal)],
            [.. crashes.Judge(partitions).OrderBy(static loop => loop.Partition.Topic, StringComparer.Ordinal).ThenBy(static loop => loop.Partition.Partition)])
        {
            IdleMembers = sample.Members.Count(static member => member.Assigned is []),
            AssignedTopics = sample.Members.Count > 0 && sample.Members.All(static member => member.Assigned is not null)
                ? sample.Members.SelectMany(static member => member.Assigned!).Select(static partition => partition.Topic).ToHashSet()
                : null,
        };
    }

    private ArrivalTimes ArrivalsOf(TopicPartition partition) => _arrivals.TryGetValue(partition, out var known) ? known : _arrivals[partition] = new();

    private sealed class WatchedGroup
    {
        public GroupSample? Sample { get; set; }

        public Instant SampledAt { get; set; }

        public Dictionary<TopicPartition, PartitionWatch> Partitions { get; set; } = [];

        public CrashWatch Crashes { get; } = new();
    }
}

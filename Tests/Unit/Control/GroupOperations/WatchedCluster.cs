using Federation.Core.Consumers;
using Kernel.Ids;
using Kernel.Machines;

namespace Tests.Unit.GroupOperations;

/// <summary>A group that reads one topic, sampled once a second. Tests change it between the samples.</summary>
internal sealed class WatchedCluster(int partitions = 1)
{
    public const string Group = "acme.billing";
    private const long StartMs = 1_800_000_000_000;
    private int _seconds;

    public GroupWatch Watch { get; } = new();

    public GroupType Type { get; init; }

    public LagLimits Limits { get; set; } = LagLimits.Default;

    /// <summary>Null for a partition without a leader.</summary>
    public LogSample?[] Logs { get; } = [.. Enumerable.Repeat(new LogSample(0, 0), partitions)];

    /// <summary>-1 for a partition without a committed offset.</summary>
    public long[] Committed { get; } = new long[partitions];

    /// <summary>What a share group's broker says about its lag.</summary>
    public long ShareLag { get; set; } = -1;

    /// <summary>The members with their partitions; null while they rebalance.</summary>
    public Dictionary<string, int[]?> Members { get; } = [];

    /// <summary>What a read from an offset finds. By default, a record without a timestamp.</summary>
    public Func<long, FirstUnread?> Read { get; set; } = static offset => new(offset, -1, 100);

    /// <inheritdoc cref="GroupSample.ExpiredMembers"/>
    public int ExpiredMembers { get; set; } = -1;

    public int Reads { get; private set; }

    public Now Now => new(new Instant(TimeSpan.TicksPerSecond * _seconds), StartMs + (_seconds * 1000L));

    public GroupLag Described => Watch.Describe(Group, Limits, Now);

    public Lag Lag => Described.Total;

    public static TopicPartition Partition(int number) => new("acme.orders", number);

    public void Write(long records, int partition = 0) => Logs[partition] = Logs[partition]! with { End = Logs[partition]!.End + records };

    /// <summary>Lets time pass without samples.</summary>
    public void Skip(int seconds) => _seconds += seconds;

    /// <param name="each">Runs before each sample.</param>
    public void Run(int seconds = 1, Action? each = null)
    {
        for (var i = 0; i < seconds; i++)
        {
            _seconds++;
            each?.Invoke();
            var sample = new GroupSample(
                Group, Type, "Stable", [.. Members.Select(member => new GroupMember(member.Key, null, "app", Type, member.Value?.Select(Partition).ToList()))],
                Committed.Index().Where(static at => at.Item >= 0)
                    .ToDictionary(static at => Partition(at.Index), at => new SampledOffset(at.Item, ShareLag)))
            {
                ExpiredMembers = ExpiredMembers,
            };
            Watch.Observe([sample], Logs.Index().Where(static log => log.Item is not null).ToDictionary(static log => Partition(log.Index), static log => log.Item!), Now.Monotonic);
            foreach (var (group, partition, offset) in Watch.RecordsToRead([Group], most: 100, Now.Monotonic))
            {
                Reads++;
                Watch.NoteRecord(group, partition, Read(offset), Now.Monotonic);
            }
        }
    }
}

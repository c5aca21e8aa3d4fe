using Broker.Core.Bundles;
using Broker.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Simulation.Bundles;

/// <summary>A topic on a cluster.</summary>
internal sealed class ModelTopic(string name, Guid id, int partitions, string? source)
{
    public string Name => name;

    public Guid Id => id;

    public ModelLog[] Logs { get; } = [.. Enumerable.Range(0, partitions).Select(static _ => new ModelLog())];

    /// <summary>The region of which it is a mirror; null if it accepts writes.</summary>
    public string? Source { get; set; } = source;

    /// <summary>False on an empty disk.</summary>
    public bool Exists { get; set; } = true;

    public long FencingEpoch { get; set; } = 1;

    public long LastFailover { get; set; }

    /// <summary>The sources that it has had in this fencing epoch.</summary>
    public List<string?> Earlier { get; } = [];

    /// <summary>It is the old home of a planned move, and still accepts the markers of its open transactions.</summary>
    public bool IsHandingOver => Source is not null && Earlier.Contains(null);

    public long[] Ends => [.. Logs.Select(static log => log.End)];

    /// <summary>Returns what brings the present state back.</summary>
    public Action BackUp()
    {
        var (state, earlier, logs) = ((Source, Exists, FencingEpoch, LastFailover), Earlier.ToList(), Array.ConvertAll(Logs, static log => log.BackUp()));
        return () =>
        {
            (Source, Exists, FencingEpoch, LastFailover) = state;
            Earlier.Clear();
            Earlier.AddRange(earlier);
            Array.ForEach(logs, static restore => restore());
        };
    }
}

/// <summary>A region's brokers as control sees them. All that they store survives a crash.</summary>
internal sealed class ModelCluster(BundleSimulation world, string region)
{
    private List<GroupRecord> _groupRecords = [];

    public Dictionary<Guid, ModelTopic> Topics { get; } = [];

    public GroupLedger Groups { get; private set; } = new(new GroupSettings());

    public ModelTopic this[string name] => Topics.Values.First(topic => topic.Name == name);

    public IReadOnlyList<ReplicaState> States(IEnumerable<Guid> ids) =>
        [.. ids.Select(Topics.GetValueOrDefault).Where(static topic => topic is { Exists: true })
            .Select(static topic => new ReplicaState(topic!.Id, topic.Source, topic.FencingEpoch, topic.Ends))];

    /// <summary>Returns what brings the present state back.</summary>
    public Action BackUp()
    {
        var (topics, groupRecords) = (Topics.Values.Select(static topic => topic.BackUp()).ToList(), _groupRecords.ToList());
        return () =>
        {
            topics.ForEach(static restore => restore());
            (Groups, _groupRecords) = (new(new GroupSettings()), []);
            groupRecords.ForEach(Apply);
        };
    }

    public void Apply(GroupRecord record)
    {
        _groupRecords.Add(record);
        Groups.Apply(record);
    }

    public void Execute(GroupCommand command)
    {
        foreach (var record in Groups.Decide(command, world.Now).Records)
        {
            Apply(record);
        }
    }

    public AlterAnswer AlterHome(RegionCall.AlterHome alter)
    {
        var (topic, task, source) = (Topics[alter.TopicId], alter.Task, alter.Task.HomeRegion?.Name);
        if (!topic.Exists)
        {
            return new(ErrorCode.UnknownTopicId, null, [], []);
        }

        if (task.FencingEpoch < topic.FencingEpoch || (task.FencingEpoch == topic.FencingEpoch && source != topic.Source && topic.Earlier.Contains(source)))
        {
            return new(ErrorCode.FencedLeaderEpoch, null, [], []);
        }

        if (task.FencingEpoch > topic.FencingEpoch)
        {
            topic.Earlier.Clear();
        }
        else if (source != topic.Source)
        {
            topic.Earlier.Add(topic.Source);
        }

        foreach (var log in source is null ? topic.Logs : [])
        {
            log.LeaderEpoch = Math.Max(Math.Max(log.LeaderEpoch, log.Epochs.Latest), HomeEpochs.FirstLeaderEpochOf(task.FencingEpoch));
        }

        if (source is null && topic.Source is not null && task.LastFailover == task.FencingEpoch)
        {
            Array.ForEach(topic.Logs, AbortOpen);
        }

        (topic.Source, topic.FencingEpoch, topic.LastFailover) = (source, task.FencingEpoch, source is null ? task.LastFailover : topic.LastFailover);
        foreach (var cut in alter.Cuts)
        {
            var log = topic.Logs[cut.Partition];
            var kept = world.Image.Topics[topic.Name].Forks.Where(fork => fork.Region.Name == region).SelectMany(static f => f.Ranges);
            var isKept = kept.Any(range => range.Partition == cut.Partition && range.From <= cut.From && range.To >= cut.To);
            Invariant.Require("N7", isKept || topic.Name == BundleSimulation.CommitLogName, $"{region} removes {cut} without a fork");
            Invariant.Require("B6", cut.From >= log.CleanableEnd || world.HasLostDisk, $"{region} truncates {topic.Name} to {cut.From}, and may have compacted it up to {log.CleanableEnd}");
            Execute(new GroupCommand.LowerOffsets(new(topic.Name, topic.Id), new Dictionary<int, long> { [cut.Partition] = cut.From }));
            log.Truncate(cut.From);
        }

        return topic.IsHandingOver && topic.Logs.Any(static log => log.Open.Any()) ? new(ErrorCode.ConcurrentTransactions, null, [], []) : new(ErrorCode.None, null, topic.Ends, []);
    }

    public AppendAnswer Append(RegionCall.AppendRecords append)
    {
        var topic = Topics[append.Topic.HomeId!.Value];
        var log = topic.Logs[append.Partition];
        if (topic.Source is null || topic.FencingEpoch != append.Topic.FencingEpoch)
        {
            return new(ErrorCode.FencedLeaderEpoch, null, log.End);
        }

        log.RaiseStart(append.LogStart);
        var walk = new RecordBatchReader(append.Records.Span);
        while (walk.MoveNext())
        {
            var offset = walk.Header.BaseOffset;
            if (offset == log.End)
            {
                log.Copy(walk.Current.ToArray());
            }
            else if (offset > log.End || (offset >= log.Start && !walk.Current.SequenceEqual(log[offset])))
            {
                return new(offset > log.End ? ErrorCode.OffsetOutOfRange : ErrorCode.CorruptMessage, null, log.End);
            }
        }

        return new(ErrorCode.None, null, log.End);
    }

    public DescribeRangesResponse Describe(IEnumerable<FederatedTopic> topics)
    {
        var answer = new DescribeRangesResponse { ClockMs = world.Now.WallMs };
        foreach (var topic in topics.Select(topic => Topics[topic.HomeId!.Value]))
        {
            foreach (var (index, log) in topic.Logs.Index())
            {
                new CommitRanges(topic.Name, topic.Id, index, log.Epochs, answer).AddSample(log.Stable, log.End, log.Producers.Describe());
            }
        }

        return answer;
    }

    /// <summary>Returns the record's offset; null if the commit log refuses it.</summary>
    public long? AppendCommit(CommitLogValue value)
    {
        var topic = this[BundleSimulation.CommitLogName];
        if (!world[new(region)].AcceptsWrites(topic) || (topic.LastFailover != value.HomeSince && world.HostBug != BundleHostBug.ReturnNotNoticed))
        {
            return null;
        }

        topic.Logs[0].Write(CommitLog.ToBatch(CommitLog.Encode(value), world.Now.WallMs));
        return topic.Logs[0].End - 1;
    }

    /// <summary>Carries out a call that only bundles need. Throws <see cref="IOException"/> if it is refused.</summary>
    public object? CarryOut(RegionCall call)
    {
        switch (call)
        {
            case BundleCall.ReadRecords read:
                return Topics[read.Topic.HomeId!.Value].Logs[read.Partition].Read(read.Offset, 1 + world.Random.Next(200));
            case BundleCall.DescribeRanges describe:
                return Describe(describe.Topics);
            case BundleCall.AppendCheckpoint append:
                return AppendCommit(append.Checkpoint) ?? throw new IOException("the commit log is fenced");
            case BundleCall.TrimLog trim:
                var commits = Topics[trim.CommitLog.HomeId!.Value];
                commits.Logs[0].RaiseStart(commits.Source is null && trim.Offset <= commits.Logs[0].End ? trim.Offset : throw new IOException("the commit log is a mirror"));
                world.Count("trims");
                return null;
            case BundleCall.ReplaceOffsets replace:
                foreach (var (offset, committedMs) in replace.Offsets)
                {
                    Execute(new GroupCommand.ReplaceOffsets(offset.Group, [new(new(offset.Topic, offset.TopicId, offset.Index, offset.Offset, -1, ""), committedMs)]));
                }

                return null;
            case BundleCall.FetchOffsets fetch:
                return fetch.Offsets.Where(asked => !Groups.Pending.Contains(asked.Group, new(asked.Topic, asked.Index))).Select(asked => new CommitLogValue.GroupOffset
                {
                    Group = asked.Group, Topic = asked.Topic, Index = asked.Index, Offset = Groups.FindOffset(asked.Group, asked.Topic, asked.Index)?.Offset ?? -1,
                }).ToList();
            case BundleCall.HoldRecords hold:
                foreach (var partition in hold.Partitions)
                {
                    var log = Topics[partition.TopicId].Logs[partition.Index];
                    log.CleanableEnd = Math.Max(log.CleanableEnd, partition.CleanableEnd);
                }

                return null;
            default:
                throw new NotSupportedException(call.GetType().Name);
        }
    }

    private void AbortOpen(ModelLog log)
    {
        foreach (var open in log.Open.ToList())
        {
            Invariant.Require("B6", open.OpenTransactionOffset >= log.CleanableEnd || world.HasLostDisk, $"{region} aborts records that may have replaced older ones");
            log.Write(new TransactionMarker(IsCommit: false, open.CoordinatorEpoch).ToBatch(open.ProducerId, (short)(open.Epoch + 1), world.Now.WallMs));
        }
    }
}

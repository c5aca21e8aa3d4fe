using Broker.Core.Groups;
using Broker.Node.Apis;
using Federation.Core.Groups;
using Protocol.Wire.Codec;

namespace Tests.Simulation.Homes;

/// <summary>
/// Takes the offsets that a group commits in one region to the next one. Each cluster has a log with the records that its coordinator writes. The stream that reads it may be
/// down for a long time. What is sent, what waits and what the other cluster stores is decided by production code. G3: a commit counts only for the topic that it was made for.
/// </summary>
internal sealed class CopiedCommits(HomeSimulation world)
{
    private const int MaxOutageMs = 15_000;
    private const int MaxRecordsPerRead = 4;

    private readonly Stream[] _streams = [.. HomeSimulation.Regions.Select(static _ => new Stream())];

    /// <summary>A group commits an offset of the topic's first partition. Its metadata tells the check which topic that was.</summary>
    public void Add(SimulatedTopic topic, int region, long offset) =>
        Write(region, new GroupRecord.OffsetStored($"group-{region}", topic.Image.ClusterName, 0, new(offset, -1, $"{topic.Id}", world.NowMs, -1, topic.Id)));

    /// <summary>A cluster has deleted a topic, and removes its offsets.</summary>
    public void Remove(string topic, int region) => Write(region, new GroupRecord.OffsetRemoved($"group-{region}", topic, 0));

    private void Write(int region, GroupRecord record)
    {
        using FrameWriter key = new(), value = new();
        GroupRecordCodec.WriteKey(record, key);
        var stream = _streams[region];
        stream.Log.Add(GroupRecordCodec.TryWriteValue(record, value)
            ? GroupCommit.Read(key.Buffer.ToArray(), value.Buffer.ToArray())! : GroupCommit.ReadRemoval(key.Buffer.ToArray())!);
        if (!stream.IsRunning)
        {
            stream.IsRunning = true;
            world.After(world.ChooseMs(MaxOutageMs), () => Send(region));
        }
    }

    /// <summary>Sends the next records, again and again until they have arrived and are imported.</summary>
    private void Send(int region)
    {
        var (stream, source, destination) = (_streams[region], world.Hosts[region], world.Hosts[(region + 1) % world.Hosts.Length]);
        stream.IsRunning = stream.Position < stream.Log.Count || stream.Pending.Count > 0;
        if (!stream.IsRunning)
        {
            return;
        }

        world.After(world.ChooseMs(MaxOutageMs), () => Send(region));
        if (source.IsRunning && source.Broker.IsRunning)
        {
            var (image, end) = (source.Ledger.Image, Math.Min(stream.Log.Count, stream.Position + 1 + world.Random.Next(MaxRecordsPerRead)));
            var shared = GroupCommit.Remaining(stream.Log[stream.Position..end]).Where(commit => image.Topics.GetValueOrDefault(commit.Topic)?.IsIn(destination.Id) == true);
            var commits = CommitRules.ForPresentTopics(shared, image).ToList();
            world.Send(source.Address, destination.Address, () =>
            {
                stream.Position = Math.Max(stream.Position, end);
                commits.ForEach(stream.Pending.Add);
                Import(destination, stream.Pending);
            });
        }
    }

    private void Import(RegionHost host, PendingCommits pending)
    {
        var taken = pending.Take(int.MaxValue, commit => host.Broker.IsRunning && CommitRules.CanImport(commit, host.Ledger.Image, host.Id));
        foreach (var commit in taken.SelectMany(static group => group))
        {
            if (ImportOffsetsApi.TopicOf(host.Broker.Metadata, commit.Topic, commit.TopicId) is not { } topic)
            {
                pending.Add(commit);
                continue;
            }

            world.Events.Add("committed offset imported");
            Invariant.Require("G3", commit.Metadata == $"{topic.Id}", $"{host.Id} imports offset {commit.Offset} of a deleted topic for a new one with its name");
        }
    }

    private sealed class Stream
    {
        /// <summary>The records of __consumer_offsets, as the link reads them.</summary>
        public List<GroupCommit> Log { get; } = [];

        /// <summary>The next region has received the records before this one.</summary>
        public int Position { get; set; }

        public PendingCommits Pending { get; } = new();

        public bool IsRunning { get; set; }
    }
}

using Federation.Core.Groups;

namespace Tests.Simulation.Homes;

/// <summary>
/// Takes the offsets that a group commits in one region to the next one. They have a stream of their own, which may be down for a long time. G3: a commit counts only for the
/// topic that it was made for.
/// </summary>
internal sealed class CopiedCommits(HomeSimulation world)
{
    private const int MaxDelayMs = 15_000;
    private readonly PendingCommits[] _pending = [.. HomeSimulation.Regions.Select(static _ => new PendingCommits())];

    /// <summary>A group commits an offset of the topic's first partition. Its metadata tells the check which topic that was.</summary>
    public void Add(SimulatedTopic topic, int region, long offset)
    {
        var commit = new GroupCommit($"group-{region}", topic.Image.ClusterName, 0, offset, -1, $"{topic.Id}", world.NowMs)
        {
            TopicId = world.HostBug == HostBug.CommitsByName ? Guid.Empty : topic.Id,
        };
        var destination = world.Hosts[(region + 1) % world.Hosts.Length];
        world.After(world.ChooseMs(MaxDelayMs), () => world.Send(world.Hosts[region].Address, destination.Address, () => Import(destination, commit)));
    }

    private void Import(RegionHost host, GroupCommit received)
    {
        var (pending, topics) = (_pending[host.Region], host.Ledger.Image.Topics);
        pending.Add(received);
        var taken = pending.Take(int.MaxValue, commit => topics.GetValueOrDefault(commit.Topic)?.HomeId is { } id && commit.MayBeFor(id));
        foreach (var commit in taken.SelectMany(static group => group))
        {
            Invariant.Require("G3", commit.Metadata == $"{topics[commit.Topic].HomeId}", $"{host.Id} imports offset {commit.Offset} of a deleted topic for a new one with its name");
        }
    }
}

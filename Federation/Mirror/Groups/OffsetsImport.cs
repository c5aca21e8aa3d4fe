using Federation.Core.Groups;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Mirror.Groups;

/// <summary>
/// Stores offsets that consumer groups committed in another region in Federation's brokers. Methods throw the same exceptions as
/// <see cref="ClusterConnection.CallAsync"/>. Only the loop of one follower uses it.
/// </summary>
/// <param name="proof">Shows the brokers that this process knows the federation's secret.</param>
internal sealed class OffsetsImport(ClusterClient cluster, PendingCommits pending, RegionId source, byte[] proof) : IOffsetsDestination
{
    private const int MaxImportsPerRequest = 1000;

    public ValueTask DisposeAsync() => default;

    public async Task ImportAsync(Func<GroupCommit, bool> canImport)
    {
        var unreached = new List<GroupCommit>();
        try
        {
            while (pending.Take(MaxImportsPerRequest, canImport) is { Count: > 0 } groups)
            {
                try
                {
                    foreach (var broker in groups.GroupBy(group => cluster.CoordinatorOf(group.Key)).ToList())
                    {
                        await ImportAsync(broker.Key, [.. broker], unreached).ConfigureAwait(false);
                    }
                }
                catch
                {
                    unreached.AddRange(groups.SelectMany(group => group));
                    throw;
                }
            }
        }
        finally
        {
            unreached.ForEach(pending.Add);
        }
    }

    public async Task KeepAsync(IEnumerable<string> groups)
    {
        var moved = await ReportAsync(groups).ConfigureAwait(false);
        foreach (var group in moved)
        {
            await cluster.FindCoordinatorAsync(group, CancellationToken.None).ConfigureAwait(false);
        }

        // If a group moves again meanwhile, the next report follows in a few minutes.
        await ReportAsync(moved).ConfigureAwait(false);
    }

    /// <summary>Returns the groups that have another coordinator.</summary>
    private async Task<List<string>> ReportAsync(IEnumerable<string> groups)
    {
        var moved = new List<string>();
        foreach (var broker in groups.GroupBy(cluster.CoordinatorOf).ToList())
        {
            var request = new ImportOffsetsRequest { Proof = proof, Groups = [.. broker.Select(group => new ImportOffsetsRequest.ImportedGroup { GroupId = group })] };
            using var reply = await broker.Key.CallAsync<ImportOffsetsRequest, ImportOffsetsResponse>(request).ConfigureAwait(false);
            moved.AddRange(broker.Zip(reply.Message.Groups).Where(answer => (ErrorCode)answer.Second.ErrorCode == ErrorCode.NotCoordinator).Select(answer => answer.First));
        }

        return moved;
    }

    private async Task ImportAsync(ClusterConnection broker, List<IGrouping<string, GroupCommit>> groups, List<GroupCommit> unreached)
    {
        var request = new ImportOffsetsRequest
        {
            Proof = proof,
            SourceRegion = source.Name,
            Groups = groups.ConvertAll(group => new ImportOffsetsRequest.ImportedGroup
            {
                GroupId = group.Key,
                Offsets = [.. group.Select(ToMessage)],
            }),
        };
        using var reply = await broker.CallAsync<ImportOffsetsRequest, ImportOffsetsResponse>(request).ConfigureAwait(false);
        for (var i = 0; i < groups.Count && i < reply.Message.Groups.Count; i++)
        {
            var result = reply.Message.Groups[i];
            switch ((ErrorCode)result.ErrorCode)
            {
                case ErrorCode.None:
                    // If the topic does not exist here yet, the commit stays pending until the mirror link has created the replica.
                    unreached.AddRange(groups[i].Zip(result.Reached).Where(answer => answer.Second < answer.First.Offset)
                        .Select(answer => answer.First with { IsStored = answer.First.IsStored || answer.Second >= 0 }));
                    break;
                case ErrorCode.NotCoordinator:
                    await cluster.FindCoordinatorAsync(groups[i].Key, CancellationToken.None).ConfigureAwait(false);
                    unreached.AddRange(groups[i]);
                    break;
                default:
                    unreached.AddRange(groups[i]);
                    break;
            }
        }
    }

    private static ImportOffsetsRequest.ImportedOffset ToMessage(GroupCommit commit) => new()
    {
        Topic = commit.Topic,
        TopicId = commit.TopicId,
        Partition = commit.Partition,
        Offset = commit.Offset,
        LeaderEpoch = commit.LeaderEpoch,
        Metadata = commit.Metadata,
        CommitTimestampMs = commit.CommittedMs,
        IsStored = commit.IsStored,
        IsShare = commit.IsShare,
        FencingEpoch = commit.FencingEpoch,
    };
}

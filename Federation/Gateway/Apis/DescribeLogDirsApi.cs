using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Directory = Protocol.Wire.Messages.DescribeLogDirsResponse.DescribeLogDirsResult;
using Partition = Protocol.Wire.Messages.DescribeLogDirsResponse.DescribeLogDirsResult.DescribeLogDirsTopic.DescribeLogDirsPartition;

namespace Federation.Gateway.Apis;

/// <summary>
/// DescribeLogDirs: shows one directory of the virtual broker, with the sizes of the tenant's partitions. Each partition counts once, however many replicas it
/// has. Paths and disk sizes are hidden: the free space would show how much other tenants store.
/// </summary>
internal sealed class DescribeLogDirsApi : GatewayApi<DescribeLogDirsRequest, DescribeLogDirsResponse>
{
    private const string ShownPath = "/";

    protected override DescribeLogDirsResponse Refused(GatewayRequest r, DescribeLogDirsRequest request, ErrorCode error, string? reason) => new() { ErrorCode = (short)error };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, DescribeLogDirsRequest request)
    {
        r.ToCluster(request);
        var asked = r.Cluster.Routes.Brokers.Keys.Select(r.Cluster.Broker).OfType<Upstream.UpstreamBroker>()
            .Select(broker => r.AskAsync<DescribeLogDirsResponse>(broker, request).AsTask()).ToList();
        var replies = (await Task.WhenAll(asked).ConfigureAwait(false)).OfType<UpstreamReply<DescribeLogDirsResponse>>().ToList();
        if (replies.Count == 0)
        {
            return Answer.Close;
        }

        // If a broker is down, its partitions have replicas on other brokers, or they are offline. The sizes from the other brokers are right in both cases.
        var merged = Merge(r, replies.ConvertAll(reply => reply.Message));
        r.ToTenant(merged);
        var topics = merged.Results.SelectMany(static directory => directory.Topics).Select(static topic => topic.Name);
        var routeOf = await r.RefreshRoutesAsync(topics).ConfigureAwait(false);
        bool Leads(string topic, int index) => r.Gateways.LeaderOf(topic, index, routeOf(topic, index)).NodeId == r.Tenant.View.NodeId;

        // Clients add up the sizes from all brokers. If the region has several gateways, each reports only the partitions that clients see it lead.
        foreach (var directory in merged.Results)
        {
            directory.Topics.ForEach(topic => topic.Partitions.RemoveAll(partition => !Leads(topic.Name, partition.PartitionIndex)));
            directory.Topics.RemoveAll(static topic => topic.Partitions.Count == 0);
        }

        return r.Write(merged, [.. replies]);
    }

    private static DescribeLogDirsResponse Merge(GatewayRequest r, List<DescribeLogDirsResponse> answers)
    {
        var sizes = new SortedDictionary<string, SortedDictionary<int, Partition>>(StringComparer.Ordinal);
        foreach (var topic in answers.SelectMany(answer => answer.Results).SelectMany(directory => directory.Topics).Where(topic => r.Tenant.Names.Shows(topic.Name)))
        {
            if (!sizes.TryGetValue(topic.Name, out var partitions))
            {
                sizes[topic.Name] = partitions = [];
            }

            // The largest replica has the partition's full size; others may still be copying.
            foreach (var partition in topic.Partitions.Where(p => !p.IsFutureKey))
            {
                if (!partitions.TryGetValue(partition.PartitionIndex, out var other) || other.PartitionSize < partition.PartitionSize)
                {
                    partitions[partition.PartitionIndex] = new() { PartitionIndex = partition.PartitionIndex, PartitionSize = partition.PartitionSize };
                }
            }
        }

        // Brokers have the same rules, so a refusal comes from all of them.
        var error = answers.TrueForAll(answer => answer.ErrorCode != 0) ? answers[0].ErrorCode : (short)0;
        return new()
        {
            ThrottleTimeMs = answers.Max(answer => answer.ThrottleTimeMs),
            ErrorCode = error,
            Results = error != 0 ? [] :
            [
                new Directory { LogDir = ShownPath, Topics = [.. sizes.Select(topic => new Directory.DescribeLogDirsTopic { Name = topic.Key, Partitions = [.. topic.Value.Values] })] },
            ],
        };
    }
}

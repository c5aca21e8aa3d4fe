using Federation.Core.Routing;
using Federation.Core.Tenancy.Acls;
using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using AlterRequest = Protocol.Wire.Messages.AlterPartitionReassignmentsRequest;
using AlterResponse = Protocol.Wire.Messages.AlterPartitionReassignmentsResponse;
using ListRequest = Protocol.Wire.Messages.ListPartitionReassignmentsRequest;
using ListResponse = Protocol.Wire.Messages.ListPartitionReassignmentsResponse;
using TopicResult = Protocol.Wire.Messages.AlterPartitionReassignmentsResponse.ReassignableTopicResponse;

namespace Federation.Gateway.Apis;

/// <summary>AlterPartitionReassignments: changes numbers of replicas in this region. See <see cref="ReplicationFactorChange"/>.</summary>
internal sealed class AlterPartitionReassignmentsApi : GatewayApi<AlterRequest, AlterResponse>
{
    // Every cluster that a gateway accepts serves this version.
    private const short MetadataVersion = 12;

    protected override AlterResponse Refused(GatewayRequest r, AlterRequest request, ErrorCode error, string? reason) => new()
    {
        ErrorCode = (short)error,
        ErrorMessage = reason,
        Responses = request.Topics.ConvertAll(topic => new TopicResult
        {
            Name = topic.Name,
            Partitions = topic.Partitions.ConvertAll(partition => ResultOf(partition.PartitionIndex, error, reason)),
        }),
    };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, AlterRequest request)
    {
        if (Controller(r) is not { } broker)
        {
            return Answer.Close;
        }

        var refused = new List<TopicResult>();
        if (request.Topics.Count > 0)
        {
            var question = MetadataLookUp.Of(request.Topics.Select(topic => r.Connection.View.Names.TopicToCluster(topic.Name)).Distinct());
            using var ongoing = await r.AskFirstAsync<ListResponse>(broker, new ListRequest(), version: 0).ConfigureAwait(false);
            using var layout = await r.AskFirstAsync<MetadataResponse>(broker, question, MetadataVersion).ConfigureAwait(false);
            if (ongoing is null || layout is null)
            {
                return Answer.Close;
            }

            if (ongoing.Message.ErrorCode != 0)
            {
                return r.Write(Refused(r, request, (ErrorCode)ongoing.Message.ErrorCode, reason: null));
            }

            refused = Translate(r, request, layout.Message, ongoing.Message);
        }

        using var reply = await r.AskAsync<AlterResponse>(broker, request).ConfigureAwait(false);
        if (reply is null)
        {
            return Answer.Close;
        }

        var response = reply.Message;
        r.ToTenant(response);
        response.Responses = [.. response.Responses.Concat(refused).GroupBy(static topic => topic.Name).Select(
            static parts => new TopicResult { Name = parts.Key, Partitions = [.. parts.SelectMany(static part => part.Partitions)] })];
        return r.Write(response);
    }

    /// <summary>Gives the request the cluster's names and brokers. Removes the refused partitions, and returns their results.</summary>
    private static List<TopicResult> Translate(GatewayRequest r, AlterRequest request, MetadataResponse layout, ListResponse ongoing)
    {
        var (topics, moving) = (layout.Topics.ToLookup(static topic => topic.Name), ongoing.Topics.ToLookup(static topic => topic.Name));
        var (asked, refused) = (request.Topics.ToLookup(static topic => topic.Name), new List<TopicResult>());
        request.Topics = [];
        foreach (var topic in asked)
        {
            var name = r.Connection.View.Names.TopicToCluster(topic.Key);
            var (partitions, moves) = (topics[name].FirstOrDefault()?.Partitions, moving[name].FirstOrDefault()?.Partitions);
            var change = new ReplicationFactorChange(topic.Key, partitions ?? [], moves ?? [], layout.Brokers, r.Brokers, r.Gateways)
            {
                IsFederated = r.Tenant.IsFederated(name),
            };
            request.Topics.Add(new() { Name = name });
            foreach (var partition in topic.SelectMany(static part => part.Partitions))
            {
                if (change.WhyRefused(partition.PartitionIndex, partition.Replicas) is var (error, reason))
                {
                    refused.Add(new() { Name = topic.Key, Partitions = [ResultOf(partition.PartitionIndex, error, reason)] });
                    continue;
                }

                partition.Replicas = partition.Replicas is { } wanted ? change.Place(partition.PartitionIndex, wanted.Count) : null;
                request.Topics[^1].Partitions.Add(partition);
            }
        }

        return refused;
    }

    private static TopicResult.ReassignablePartitionResponse ResultOf(int partition, ErrorCode error, string? reason) =>
        new() { PartitionIndex = partition, ErrorCode = (short)error, ErrorMessage = reason };
}

/// <summary>ListPartitionReassignments: those of the tenant's topics, with the replicas that Metadata shows.</summary>
internal sealed class ListPartitionReassignmentsApi : GatewayApi<ListRequest, ListResponse>
{
    protected override ListResponse Refused(GatewayRequest r, ListRequest request, ErrorCode error, string? reason) =>
        new() { ErrorCode = (short)error, ErrorMessage = reason };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, ListRequest request)
    {
        using var reply = await AskAsync(r, Controller(r), request).ConfigureAwait(false);
        if (reply?.Message is not { } response)
        {
            return Answer.Close;
        }

        response.Topics.RemoveAll(topic => !r.Tenant.Names.Shows(topic.Name));
        r.ToTenant(response);
        response.Topics.RemoveAll(topic => r.Access?.May(AclOperation.Describe, AclResource.Topic, topic.Name) == false);
        var routeOf = await r.RefreshRoutesAsync(response.Topics.Select(static topic => topic.Name)).ConfigureAwait(false);
        foreach (var topic in response.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                var (adding, removing) = (partition.AddingReplicas.Count, partition.RemovingReplicas.Count);
                var route = routeOf(topic.Name, partition.PartitionIndex);
                partition.Replicas = r.Gateways.ReplicasOf(topic.Name, partition.PartitionIndex, route, partition.Replicas.Count);
                partition.AddingReplicas = [.. partition.Replicas.TakeLast(adding)];
                partition.RemovingReplicas = [.. partition.Replicas.SkipLast(adding).TakeLast(removing)];
            }
        }

        return r.Write(response);
    }
}

using Federation.Core.Homes;
using Federation.Gateway.Connections;
using Federation.Gateway.Quotas;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Extended = Protocol.Wire.Messages.CreatePartitionsResponse.CreatePartitionsTopicResult;
using Wanted = Protocol.Wire.Messages.CreatePartitionsRequest.CreatePartitionsTopic;

namespace Federation.Gateway.Apis;

/// <summary>
/// CreatePartitions. Federated topics get their partitions in all regions, through the control ledger. The answer waits until the region's own cluster has
/// them, so that the client sees them with its next request.
/// </summary>
internal sealed class CreatePartitionsApi : GatewayApi<CreatePartitionsRequest, CreatePartitionsResponse>
{
    // Every cluster that a gateway accepts serves this version.
    private const short MetadataVersion = 12;
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(50);

    protected override CreatePartitionsResponse Refused(GatewayRequest r, CreatePartitionsRequest request, ErrorCode error, string? reason) => new()
    {
        Results = request.Topics.ConvertAll(topic => new Extended { Name = topic.Name, ErrorCode = (short)error, ErrorMessage = reason }),
    };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, CreatePartitionsRequest request)
    {
        var refused = await TakeRefusedAsync(r, request).ConfigureAwait(false);
        if (refused.Count > 0 && request.Topics.Count == 0)
        {
            return r.Write(new CreatePartitionsResponse { Results = refused });
        }

        var federated = request.Topics.Where(topic => r.Tenant.IsFederated(r.Tenant.Names.TopicToCluster(topic.Name))).ToLookup(static topic => topic.Name);
        request.Topics.RemoveAll(topic => federated.Contains(topic.Name));
        var response = new CreatePartitionsResponse();
        if (request.Topics.Count > 0 || federated.Count == 0)
        {
            using var reply = await AskAsync(r, Controller(r), request).ConfigureAwait(false);
            if (reply is null)
            {
                return Answer.Close;
            }

            r.ToTenant(reply.Message);
            response = reply.Message;
        }

        foreach (var topic in federated)
        {
            var (error, reason) = topic.Count() > 1 ? (ErrorCode.InvalidRequest, "Duplicate topic name.") : await ExtendAsync(r, request, topic.First()).ConfigureAwait(false);
            response.Results.Add(new() { Name = topic.Key, ErrorCode = (short)error, ErrorMessage = reason });
        }

        response.Results.AddRange(refused);
        return r.Write(response);
    }

    private static async ValueTask<List<Extended>> TakeRefusedAsync(GatewayRequest r, CreatePartitionsRequest request)
    {
        var (refused, image) = (new List<Extended>(), r.Connection.Image ?? FederationImage.Empty);
        var budget = await PartitionBudget.ReadAsync(r, Controller(r)).ConfigureAwait(false);
        request.Topics.RemoveAll(topic =>
        {
            var why = PartitionRules.WhyKeysRepeat(image, r.Connection.TenantName, topic.Name, r.Connection.Clock.WallMs)
                ?? budget?.Extend(r.Tenant.Names.TopicToCluster(topic.Name), topic.Count);
            if (why is not null)
            {
                refused.Add(new() { Name = topic.Name, ErrorCode = (short)ErrorCode.PolicyViolation, ErrorMessage = why });
            }

            return why is not null;
        });
        return refused;
    }

    private static async ValueTask<(ErrorCode Error, string? Reason)> ExtendAsync(GatewayRequest r, CreatePartitionsRequest request, Wanted topic)
    {
        if (topic.Assignments is { Count: > 0 })
        {
            return (ErrorCode.InvalidReplicaAssignment, $"Topic '{topic.Name}' is federated: each region places the replicas itself. Leave out the assignment.");
        }

        var command = new FederationCommand.AddPartitions(r.Tenant.Names.Tenant.Name, topic.Name, topic.Count);
        var (error, reason) = request.ValidateOnly ? r.Preview(command) : await r.ExecuteAsync(command).ConfigureAwait(false);
        if (error == ErrorCode.None && !request.ValidateOnly)
        {
            await WaitAsync(r, topic, TimeSpan.FromMilliseconds(Math.Max(0, request.TimeoutMs))).ConfigureAwait(false);
        }

        return error switch
        {
            ErrorCode.InvalidRequest => (ErrorCode.InvalidPartitions, reason),
            ErrorCode.ResourceNotFound => (ErrorCode.UnknownTopicOrPartition, reason),

            // The home is moving.
            ErrorCode.DuplicateResource => (ErrorCode.ReassignmentInProgress, reason),
            ErrorCode.SecurityDisabled => (ErrorCode.PolicyViolation, reason),
            _ => (error, reason),
        };
    }

    /// <summary>
    /// Returns when the region's cluster has the partitions, or after the limit. Being late is no error: the ledger has the partitions, so the cluster will get
    /// them.
    /// </summary>
    private static async Task WaitAsync(GatewayRequest r, Wanted topic, TimeSpan limit)
    {
        var clock = r.Connection.Clock;
        var end = clock.Monotonic + (limit < MaxWait ? limit : MaxWait);
        var name = r.Tenant.Names.TopicToCluster(topic.Name);
        var question = MetadataLookUp.Of([name]);
        while (clock.Monotonic < end)
        {
            using var reply = r.Connection.AnyBroker() is { } broker
                ? await r.AskFirstAsync<MetadataResponse>(broker, question, MetadataVersion).ConfigureAwait(false) : null;
            if (reply?.Message.Topics.Exists(found => found.Name == name && found.Partitions.Count >= topic.Count) == true)
            {
                return;
            }

            await Task.Delay(LookAgainAfter, clock.Provider).ConfigureAwait(false);
        }
    }
}

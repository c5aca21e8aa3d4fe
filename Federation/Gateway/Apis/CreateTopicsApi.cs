using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Federation.Gateway.Quotas;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Result = Protocol.Wire.Messages.CreateTopicsResponse.CreatableTopicResult;

namespace Federation.Gateway.Apis;

/// <summary>
/// CreateTopics. The gateway itself refuses names of Kafka's internal topics, and names that are too long with the tenant's prefix, so that errors have the
/// tenant's names. It also refuses topics that the federation has: otherwise, a region without a mirror would get another topic of the same name.
/// </summary>
internal sealed class CreateTopicsApi : GatewayApi<CreateTopicsRequest, CreateTopicsResponse>
{
    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, CreateTopicsRequest request)
    {
        var said = request.Topics.SelectMany(t => t.Configs).SelectMany(c => new[] { c.Name, c.Value ?? "" }).ToHashSet(StringComparer.Ordinal);
        NewTopics.SetPartitions(r, request);
        var refused = TakeRefused(r.Tenant.Names, request);
        refused.AddRange(TakeFederated(r, request));
        refused.AddRange(TopicPolicies.TakeRefused(r, request));
        NewTopics.SetDefaults(r, request);
        if (request.Topics.Count > 0 && await PartitionBudget.ReadAsync(r, Controller(r)).ConfigureAwait(false) is { } budget)
        {
            refused.AddRange(TakeOverQuota(r.Tenant.Names, request, budget));
        }

        refused.AddRange(await BundleTopics.TakeAndCreateAsync(r, request, said.Contains).ConfigureAwait(false));
        if (refused.Count > 0 && request.Topics.Count == 0)
        {
            return r.Write(new CreateTopicsResponse { Topics = refused });
        }

        using var reply = await AskAsync(r, Controller(r), request).ConfigureAwait(false);
        if (reply is null)
        {
            return Answer.Close;
        }

        r.ToTenant(reply.Message, said: said.Contains);
        reply.Message.Topics.AddRange(refused);
        return r.Write(reply.Message);
    }

    protected override CreateTopicsResponse Refused(GatewayRequest r, CreateTopicsRequest request, ErrorCode error, string? reason) => new()
    {
        Topics = request.Topics.ConvertAll(topic => new Result { Name = topic.Name, ErrorCode = (short)error, ErrorMessage = reason }),
    };

    private static List<Result> TakeRefused(TenantNames names, CreateTopicsRequest request)
    {
        var refused = new List<Result>();
        foreach (var topic in request.Topics.Where(t => Refusal(names, t.Name).Error != ErrorCode.None).DistinctBy(t => t.Name))
        {
            var (error, text) = request.Topics.Count(t => t.Name == topic.Name) > 1
                ? (ErrorCode.InvalidRequest, "Duplicate topic name.")
                : Refusal(names, topic.Name);
            refused.Add(new() { Name = topic.Name, ErrorCode = (short)error, ErrorMessage = text });
        }

        request.Topics.RemoveAll(t => Refusal(names, t.Name).Error != ErrorCode.None);
        return refused;
    }

    private static List<Result> TakeFederated(GatewayRequest r, CreateTopicsRequest request)
    {
        var refused = request.Topics.DistinctBy(static topic => topic.Name).Select(topic => (topic.Name, Why: r.WhyTaken(topic.Name))).Where(static topic => topic.Why is not null)
            .Select(static topic => new Result { Name = topic.Name, ErrorCode = (short)ErrorCode.TopicAlreadyExists, ErrorMessage = topic.Why }).ToList();
        request.Topics.RemoveAll(topic => refused.Exists(result => result.Name == topic.Name));
        return refused;
    }

    private static List<Result> TakeOverQuota(TenantNames names, CreateTopicsRequest request, PartitionBudget budget)
    {
        var refused = new List<Result>();
        request.Topics.RemoveAll(topic =>
        {
            // Without a number, the cluster's default applies, which is at least one.
            var partitions = Math.Max(1, Math.Max(topic.NumPartitions, topic.Assignments.Count));
            if (budget.Create(names.TopicToCluster(topic.Name), partitions) is not { } why)
            {
                return false;
            }

            refused.Add(new() { Name = topic.Name, ErrorCode = (short)ErrorCode.PolicyViolation, ErrorMessage = why });
            return true;
        });
        return refused;
    }

    private static (ErrorCode Error, string Text) Refusal(TenantNames names, string name) =>
        name.Length > names.MaxTopicChars
            ? (ErrorCode.InvalidTopicException, $"Topic name is illegal: it has {name.Length} characters, and {names.MaxTopicChars} are allowed here.")
        : TenantNames.IsInternalTopic(name) ? (ErrorCode.TopicAlreadyExists, $"Topic '{name}' already exists.")
        : name == TenantNames.MetadataTopic ? (ErrorCode.InvalidRequest, $"Creation of internal topic {name} is prohibited.")
        : (ErrorCode.None, "");
}

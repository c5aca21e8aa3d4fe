using Federation.Core.Bundles;
using Federation.Core.Quotas;
using Federation.Core.Tenancy.Policies;
using Federation.Gateway.Connections;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Created = Protocol.Wire.Messages.CreateTopicsResponse.CreatableTopicResult;
using Topic = Protocol.Wire.Messages.ProduceRequest.TopicProduceData;
using Written = Protocol.Wire.Messages.ProduceResponse.TopicProduceResponse;

namespace Federation.Gateway.Apis;

/// <summary>Applies the operator's policies to requests, which have the tenant's names.</summary>
internal static class TopicPolicies
{
    /// <summary>The setting that <see cref="TopicPolicy.MaxRetentionMs"/> limits.</summary>
    public const string Retention = "retention.ms";

    /// <summary>Whether the tenant has any policies.</summary>
    public static bool Exist(GatewayRequest r) => r.Account is { Policies.IsEmpty: false };

    /// <summary>
    /// Whether there are rules for new topics, or a limit for their number, or the tenant has used up its quota for partitions. The cluster must then create none by itself: it
    /// does not know the rules.
    /// </summary>
    public static bool LimitNewTopics(GatewayRequest r) =>
        (r.Connection.Image is { } image && r.Tenant.Names.Tenant.Name is var tenant
            && (PartitionQuota.TopicLimitOf(image, tenant) is not null || PartitionQuota.LimitOf(image, tenant) <= r.Connection.Partitions))
        || (r.Account is { Policies.IsEmpty: false } account && account.Policies.Values.Any(static policy => policy is { Names: not null } or { MaxRetentionMs: not (null or TopicPolicy.AnyRetention) }));

    /// <summary>Why the region in which a new topic would be created may not store it; null if it may.</summary>
    public static string? WhyMisplaced(GatewayRequest r, string? topic)
    {
        var image = r.Connection.Image;
        var log = image?.BundleOfTopic(r.Tenant.Names.Tenant.Name, topic ?? "") is { } bundle ? image.LogOf(bundle) : null;
        return DataRegions.WhyRefused(r.Account, (log?.Home ?? r.Tenant.View.Region).Name);
    }

    /// <summary>The rules for a topic; null if the tenant has no policies.</summary>
    /// <param name="topic">The topic's name; null if it is unknown.</param>
    public static TopicPolicy? Of(GatewayRequest r, string? topic) =>
        r.Account is { Policies.IsEmpty: false } account ? account.PolicyOf(topic, topic is null ? null : r.Connection.OtherNameOf(topic)) : null;

    /// <summary>The name of a topic that clients write to; null if the request has only its id, and the gateway does not know that.</summary>
    public static string? NameOf(GatewayRequest r, Topic topic) => topic.TopicId == Guid.Empty ? topic.Name : r.Tenant.TopicIds.NameOf(topic.TopicId);

    /// <summary>
    /// Removes the record batches that clients may not write, also because of their producer. Returns the answers for them; null if there are none.
    /// <see cref="ProducedRecords"/> has checked the records before.
    /// </summary>
    public static List<Written>? TakeRefused(GatewayRequest r, ProduceRequest request)
    {
        var refused = new List<Written>();
        request.TopicData.RemoveAll(topic =>
        {
            var name = NameOf(r, topic);
            var policy = Of(r, name);
            var answer = new Written { Name = topic.Name, TopicId = topic.TopicId };
            topic.PartitionData.RemoveAll(partition =>
            {
                var refusal = WhyProducerRefused(r, request, topic, partition.Records.Memory.Span) is var (code, why) ? Refuse(partition, code, why)
                    : policy?.WhyRefused(r.Tenant.Names.Tenant.Name, name, request.Acks, partition.Records.Memory.Span) is var (error, reason) ? Refuse(partition, error, reason)
                    : r.RecordRefusals?.GetValueOrDefault(partition);
                if (refusal is null)
                {
                    return false;
                }

                r.Refusal = refusal.ErrorMessage;
                r.NoteRefused(topic, partition, (ErrorCode)refusal.ErrorCode);
                answer.PartitionResponses.Add(refusal);
                return true;
            });
            if (answer.PartitionResponses.Count == 0)
            {
                return false;
            }

            refused.Add(answer);
            return topic.PartitionData.Count == 0;
        });
        return refused.Count > 0 ? refused : null;
    }

    /// <summary>Refuses a batch with another tenant's producer id, or one that <see cref="WrittenNames"/> or <see cref="TransactionHomes"/> does not allow. Null for any other batch.</summary>
    public static (ErrorCode Error, string Reason)? WhyProducerRefused(GatewayRequest r, ProduceRequest request, Topic topic, ReadOnlySpan<byte> batch)
    {
        if (r.Tenant.ProducerIds.WhyRefused(batch) is { } foreign)
        {
            return (ErrorCode.InvalidProducerIdMapping, foreign);
        }

        if (batch.Length < RecordBatchHeader.SizeBytes || new RecordBatchHeader(batch) is not { Magic: RecordBatchHeader.CurrentMagic } header)
        {
            return null;
        }

        if (header.ProducerId >= 0 && r.Connection.Image is { ActiveActive.IsEmpty: false } && r.Connection.OtherNameOf(topic.Name) is not null
            && r.Connection.WrittenNames.Note(r.Connection.View.Names.TopicToCluster(topic.Name), topic.Name, header.ProducerId) is { } twice)
        {
            return (ErrorCode.PolicyViolation, twice);
        }

        return header.IsTransactional ? TransactionHomes.WhyRefused(r, request.TransactionalId, topic.Name, topic.TopicId) : null;
    }

    /// <summary>The answer for a record batch that is not written.</summary>
    public static Written.PartitionProduceResponse Refuse(Topic.PartitionProduceData partition, ErrorCode error, string reason) =>
        new() { Index = partition.Index, ErrorCode = (short)error, BaseOffset = -1, ErrorMessage = reason };

    /// <summary>Removes the topics that clients may not create, and returns the answers for them. Limits the retention of the others.</summary>
    public static List<Created> TakeRefused(GatewayRequest r, CreateTopicsRequest request)
    {
        var refused = new List<Created>();
        request.Topics.RemoveAll(topic =>
        {
            if (Of(r, topic.Name) is not { } policy)
            {
                return false;
            }

            var tenant = r.Tenant.Names.Tenant.Name;

            // If a client repeats a setting, clusters use the last value.
            var retention = topic.Configs.FindLast(static config => config.Name == Retention);
            if ((WhyMisplaced(r, topic.Name) ?? policy.WhyMisnamed(tenant, topic.Name)
                ?? policy.WhyKeptTooLong(tenant, topic.Name, retention?.Value)) is { } why)
            {
                r.Refusal = why;
                refused.Add(new() { Name = topic.Name, ErrorCode = (short)ErrorCode.PolicyViolation, ErrorMessage = why });
                return true;
            }

            // The cluster's default may be longer.
            if (retention is null && policy.MaxRetentionMs is { } most)
            {
                topic.Configs.Add(new() { Name = Retention, Value = $"{most}" });
            }

            return false;
        });
        return refused;
    }
}

using System.Collections.Concurrent;
using Federation.Core.Tenancy.Policies;
using Federation.Gateway.Connections;
using Kernel;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Partition = Protocol.Wire.Messages.ProduceRequest.TopicProduceData.PartitionProduceData;
using Written = Protocol.Wire.Messages.ProduceResponse.TopicProduceResponse.PartitionProduceResponse;

namespace Federation.Gateway.Apis;

/// <summary>
/// The schemas of the records in a produce request. Where the operator's policies require registered schemas, looks up those that the gateway does not know, and finds the batches
/// to refuse. The request has the tenant's names. One instance for each request.
/// </summary>
/// <param name="batches">How many batches the request has.</param>
internal sealed class ProducedSchemas(GatewayRequest r, int batches)
{
    /// <summary>After this time, no further schema is looked up. The client tries again, and the gateway then knows the schemas that it has found.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<SchemaId, Instant> _known = r.Connection.Schemas.KnownOf(r.Tenant.Names);
    private readonly Instant _start = r.Connection.Clock.Monotonic;

    // What the registries have answered for this request; null if they could not be asked.
    private readonly Dictionary<SchemaId, bool?> _found = [];
    private int _refusedRecords;

    /// <summary>Whether a policy requires schemas.</summary>
    public static bool AreRequired(TopicPolicy policy) => policy.KeySchema == true || policy.ValueSchema == true;

    /// <summary>Finds the refused batches (<see cref="GatewayRequest.RecordRefusals"/>). The request stays as it is.</summary>
    public async ValueTask RunAsync(ProduceRequest request)
    {
        foreach (var topic in request.TopicData)
        {
            var name = TopicPolicies.NameOf(r, topic);
            if (TopicPolicies.Of(r, name) is not { } policy || !AreRequired(policy))
            {
                continue;
            }

            foreach (var partition in topic.PartitionData)
            {
                if (r.RecordRefusals?.ContainsKey(partition) != true && await CheckAsync(policy, name, partition).ConfigureAwait(false) is { } refusal)
                {
                    (r.RecordRefusals ??= []).Add(partition, refusal);
                }
            }
        }
    }

    private async ValueTask<Written?> CheckAsync(TopicPolicy policy, string? topic, Partition partition)
    {
        while (true)
        {
            // The limit is for the whole request, which may have many partitions. One named record is enough for clients to fail its batch.
            var check = new SchemaCheck(policy, r.Tenant.Names.Tenant.Name, topic, IsRegistered) { MaxRefused = Math.Max(1, Limits.MaxRecordErrors - _refusedRecords) };
            if (!check.TryRun(partition.Records.Memory.Span, LargeBatches.MaxSmallBytes(batches, partition.Records.LengthBytes)))
            {
                await r.CheckLargeBatchAsync(() => check.Run(partition.Records.Memory)).ConfigureAwait(false);
            }

            if (check.Refused is [var first, ..])
            {
                _refusedRecords += check.Refused.Count;
                var refusal = TopicPolicies.Refuse(partition, ErrorCode.InvalidRecord, first.Message);
                refusal.RecordErrors = check.Refused.ConvertAll(
                    static record => new Written.BatchIndexAndErrorMessage { BatchIndex = record.BatchIndex, BatchIndexErrorMessage = record.Message });
                return refusal;
            }

            if (check.Unknown.Count == 0)
            {
                return null;
            }

            if (await LookUpAsync(topic, check.Unknown).ConfigureAwait(false) is { } missing)
            {
                // All clients retry after this error.
                var reason = $"The schema registry cannot be asked now whether tenant {r.Tenant.Names.Tenant} has registered the schema with {missing}: retry the request.";
                return TopicPolicies.Refuse(partition, ErrorCode.NotEnoughReplicas, reason);
            }
        }
    }

    /// <summary>Looks up schemas until one is not registered. Returns a schema for which the registries cannot be asked; null if there is none.</summary>
    private async ValueTask<SchemaId?> LookUpAsync(string? topic, Dictionary<SchemaId, bool> unknown)
    {
        foreach (var (schema, isKey) in unknown)
        {
            if (!_found.TryGetValue(schema, out var isRegistered) && r.Connection.Clock.Monotonic <= _start + Patience)
            {
                isRegistered = await r.Connection.Schemas.FindAsync(r.Tenant.Names, $"{topic}-{(isKey ? "key" : "value")}", schema).ConfigureAwait(false);
                _found[schema] = isRegistered;
            }

            if (isRegistered != true)
            {
                return isRegistered is null ? schema : null;
            }
        }

        return null;
    }

    private bool? IsRegistered(SchemaId schema) =>
        _known.TryGetValue(schema, out var until) && _start < until ? true : _found.GetValueOrDefault(schema);
}

using Federation.Clusters.WriteGuards;
using Federation.Core.Homes;
using Federation.Gateway.Connections;
using Kernel;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Topic = Protocol.Wire.Messages.ProduceRequest.TopicProduceData;
using Written = Protocol.Wire.Messages.ProduceResponse.TopicProduceResponse;

namespace Federation.Gateway.Apis;

/// <summary>The batches of one Produce request whose acknowledgements a <see cref="WriteGuard"/> has to confirm.</summary>
internal sealed class GuardedWrites(WriteGuard guard)
{
    private const int MaxWaitMs = 30_000;

    private readonly List<Sent> _sent = [];

    /// <summary>With acks=1, a new leader may give the offset to another record, which the mirrors would then confirm.</summary>
    public bool NeedsAllReplicas => _sent.Exists(static sent => RpoRules.Applies(sent.Topic.Configs));

    /// <summary>Null if none of the tenant's topics needs the guard.</summary>
    public static WriteGuard? GuardOf(GatewayRequest r) =>
        r.Connection.Homes.Fence?.Guard is { } guard && guard.Topics.HasAny(r.Connection.TenantName) ? guard : null;

    /// <summary>What to wait for until the gateway knows the leases for a request with the tenant's names; null for nothing.</summary>
    public static Task? FetchLeases(GatewayRequest r, ProduceRequest request)
    {
        if (GuardOf(r) is not { } guard)
        {
            return null;
        }

        List<Task>? fetches = null;
        foreach (var data in request.TopicData)
        {
            if (Find(r, guard, data) is { } topic && guard.FetchLease(topic) is { } fetch)
            {
                (fetches ??= []).Add(fetch);
            }
        }

        return fetches is null ? null : Task.WhenAll(fetches);
    }

    /// <summary>Removes the batches that must not be sent from such a request, and returns their answers; null for none.</summary>
    public static List<Written>? TakeRefused(GatewayRequest r, ProduceRequest request) =>
        GuardOf(r) is { } guard && Take(r, guard, request) is { Count: > 0 } refused ? refused : null;

    /// <summary>Records a part of the request, with the cluster's names, that is sent to a region's cluster.</summary>
    public static void NoteSent(GatewayRequest r, RegionId region, ProduceRequest part)
    {
        if (GuardOf(r) is not { } guard)
        {
            return;
        }

        foreach (var data in part.TopicData)
        {
            if (guard.Topics.Find(data.Name, data.TopicId) is { } topic && topic.IsOnKafka(region))
            {
                r.Guarded ??= new(guard);
                r.Guarded._sent.Add(new(topic, region, data.PartitionData.ToLookup(static one => one.Index, CountAwaited)));
            }
        }
    }

    /// <summary>Waits for the guard, and replaces the acknowledgements that it does not confirm with an error that clients retry.</summary>
    public async Task ConfirmAsync(GatewayRequest r, ProduceResponse response)
    {
        // The producer must learn the reason before its own timeout.
        var timeout = TimeSpan.FromMilliseconds(
            Math.Clamp(((ProduceRequest)r.Message!).TimeoutMs / 2, Limits.MinProduceTimeoutMs, MaxWaitMs));
        var answers = response.Responses.ToLookup(static answer => answer.TopicId == Guid.Empty ? answer.Name : (object)answer.TopicId);
        var pauses = await Task.WhenAll(_sent.Select(async sent =>
        {
            var stored = sent.Topic.Ids.SelectMany(id => answers[id]).Concat(answers[sent.Topic.ClusterName])
                .SelectMany(static answer => answer.PartitionResponses)
                .Where(one => one.ErrorCode == 0 && sent.Counts.Contains(one.Index)).ToLookup(static one => one.Index);
            var ends = stored.ToDictionary(
                static same => same.Key,
                same => sent.Counts[same.Key].Max() is > 0 and var count ? same.Max(static one => one.BaseOffset) + count : 0);
            var verdict = await guard.ConfirmAsync(sent.Topic, sent.Region, ends, timeout).ConfigureAwait(false);
            foreach (var answer in verdict.Waiting.SelectMany(partition => stored[partition]))
            {
                (answer.ErrorCode, answer.ErrorMessage, answer.BaseOffset) = ((short)ErrorCode.RequestTimedOut, verdict.Reason, -1);
            }

            return verdict.Pause;
        })).ConfigureAwait(false);
        r.Throttle = pauses.Append(r.Throttle).Max();
        response.ThrottleTimeMs = Math.Max(response.ThrottleTimeMs, (int)pauses.Max().TotalMilliseconds);
    }

    /// <summary>How many records wait for mirrors. Those of a transaction wait at its commit: see <see cref="GuardedCommit"/>.</summary>
    private static int CountAwaited(Topic.PartitionProduceData partition) =>
        partition.Records.Memory is { Length: >= RecordBatchHeader.SizeBytes } batch
        && new RecordBatchHeader(batch.Span) is { IsTransactional: false } header ? header.RecordCount : 0;

    private static FederatedTopic? Find(GatewayRequest r, WriteGuard guard, Topic data)
    {
        var name = data.TopicId == Guid.Empty ? r.Connection.View.Names.TopicToCluster(data.Name) : "";
        return guard.Topics.Find(name, r.Translation.IdToCluster(data.TopicId)) is { } topic && topic.Tenant == r.Tenant.Names.Tenant
            ? topic : null;
    }

    private static List<Written> Take(GatewayRequest r, WriteGuard guard, ProduceRequest request)
    {
        var refused = new List<Written>();
        request.TopicData.RemoveAll(data =>
        {
            if (Find(r, guard, data) is not { } topic)
            {
                return false;
            }

            var (noLease, answer) = (guard.WhyNoLease(topic), new Written { Name = data.Name, TopicId = data.TopicId });
            var error = noLease is null ? ErrorCode.NotEnoughReplicas : ErrorCode.NotLeaderOrFollower;
            var removed = data.PartitionData.RemoveAll(partition =>
            {
                // A mirror may be waiting for the end of an open transaction, so that must be able to continue.
                var waits = request.Acks != 0 && CountAwaited(partition) > 0;
                if ((noLease ?? (waits ? guard.WhyStalled(topic, partition.Index) : null)) is not { } why)
                {
                    return false;
                }

                r.NoteRefused(data, partition, error);
                answer.PartitionResponses.Add(TopicPolicies.Refuse(partition, error, why));
                return true;
            });
            refused.AddRange(removed > 0 ? [answer] : []);
            return removed > 0 && data.PartitionData.Count == 0;
        });
        return refused;
    }

    /// <param name="Counts">By partition: see <see cref="CountAwaited"/>.</param>
    private sealed record Sent(FederatedTopic Topic, RegionId Region, ILookup<int, int> Counts);
}

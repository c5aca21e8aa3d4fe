using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Control.Regions;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.Restoring;
using Hosting;
using Kernel;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Restoring;

/// <summary>
/// `fed restore`: rebuilds topics of a region from its bucket, as <see cref="RestorePlan"/> decides. A federated topic gets the same failover to itself as one that its mirrors
/// restore (<see cref="RepairRules"/>), and the region's reconcilers carry that out. Other topics get the same steps from here. Thread-safe; an interrupted request can be repeated.
/// </summary>
/// <param name="isTenant">Whether a tenant with this name exists.</param>
public sealed class RegionRestore(RegionId region, IControlLedger ledger, KafkaHomeCluster cluster, Func<RegionId, IRegionPeer?> peerOf, Func<string, bool> isTenant, Clock clock)
{
    private const int TopicsAtOnce = 16;
    private const string Cause = "it was restored from the bucket";

    /// <summary>Less than the minute that `fed` waits.</summary>
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(40);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);

    /// <summary>Throws <see cref="RefusedException"/> or <see cref="IOException"/>.</summary>
    internal async Task<RestoreReport> RunAsync(RestoreBody body, CancellationToken cancel)
    {
        var names = body.Topics ?? [];
        if (names.Length > Limits.MaxRestoreNames || Array.Exists(names, static name => name is not { Length: > 0 and <= Limits.MaxTopicNameChars }))
        {
            throw RefusedException.Invalid($"name at most {Limits.MaxRestoreNames} topics, each with 1 to {Limits.MaxTopicNameChars} characters");
        }

        using var late = new CancellationTokenSource(WaitLimit, clock.Provider);
        var bucket = await cluster.WithBucketAsync(calls => calls.ReadAsync(null, cancel)).ConfigureAwait(false)
            ?? throw RefusedException.Invalid($"the brokers of {region} have no tiered storage; give them the section `broker.tiering` of the lost cluster");
        var image = ledger.Image;
        if (bucket.OtherOwner is { } id && id != image.ViewedCluster(region) && image.FindCluster(id) is { } other)
        {
            throw RefusedException.Conflict(
                $"the bucket belongs to the {(other.IsDefault ? "region" : "cluster")} {other.Name}. Give {image.ViewedCluster(region)} a bucket or a prefix of its own. Nothing was changed");
        }

        // The bucket may still have objects of a tenant that lives on another cluster now.
        bucket.Topics.RemoveAll(topic => QualifiedName.Parse(topic.Name).Tenant is { Length: > 0 } tenant && !image.Holds(tenant));
        var steps = Choose(await PlanAsync(bucket, body, cancel).ConfigureAwait(false), names, body.Tenant);
        if (!body.DryRun)
        {
            if (bucket.OtherOwner is { } owner)
            {
                _ = body.TakeOver ? await cluster.WithBucketAsync(calls => calls.TakeOverAsync(cancel)).ConfigureAwait(false) : throw RefusedException.Conflict(
                    $"the bucket of {region} belongs to cluster {owner}. If that cluster is lost for good and this one replaces it, add --take-over. Nothing was changed");
            }

            using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
            await Parallel.ForAsync(0, steps.Count, new ParallelOptions { MaxDegreeOfParallelism = TopicsAtOnce }, async (i, _) =>
                steps[i] = await BeginAsync(steps[i], both.Token).ConfigureAwait(false)).ConfigureAwait(false);
            await ledger.UntilAsync(image => steps.TrueForAll(step => !IsMoving(step, image)), both.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            steps = steps.ConvertAll(step => step is { State: RestoreState.Restoring, Federated: not null } && !IsMoving(step, ledger.Image) ? step with { State = RestoreState.Restored } : step);
        }

        return new(region.Name, bucket.OtherOwner, [.. steps.Select(Describe)]);
    }

    private static bool IsMoving(RestoreStep step, FederationImage image) =>
        step is { State: RestoreState.Restoring, Federated: { } topic } && image.Topics.GetValueOrDefault(topic.ClusterName)?.Move is not null;

    private static Guid? IdOf(string text) => Guid.TryParse(text, out var id) ? id : null;

    private static RestoredTopic Describe(RestoreStep step)
    {
        var (tenant, name) = QualifiedName.Parse(step.Stored.Name);
        return new(tenant, name, $"{step.Stored.TopicId:N}", step.State.ToString().ToLowerInvariant(), step.Reason, [.. step.Stored.Partitions.Select((partition, i) =>
        {
            // The home had at least the records with which it became the home.
            var known = step.State != RestoreState.Present && step.Federated is { Mirrors.IsEmpty: true } topic ? topic.HomeStart.ElementAtOrDefault(i) : 0;
            var missing = partition.Missing.Select(static range => new MissingOffsets(range.From, range.To)).Concat(known > partition.EndOffset ? [new(partition.EndOffset, known)] : []);
            return new RestoredPartition(i, partition.StartOffset, partition.EndOffset, partition.Bytes, partition.MaxTimestampMs < 0 ? null : partition.MaxTimestampMs, [.. missing]);
        })]);
    }

    private List<RestoreStep> Choose(List<RestoreStep> steps, string[] names, string? tenant)
    {
        bool IsNamed(RestoreStep step, string name) => step.Stored.Name == $"{tenant ?? TenantId.Development.Name}.{name}" || IdOf(name) == step.Stored.TopicId;
        steps = steps.FindAll(step => tenant is null || QualifiedName.Parse(step.Stored.Name).Tenant == tenant);
        return Array.Find(names, name => !steps.Exists(step => IsNamed(step, name))) is { } unknown
            ? throw RefusedException.NotFound($"the bucket of {region} has no topic {unknown} of tenant {tenant ?? TenantId.Development.Name}; `fed restore --list` shows what it has")
            : steps.Count == 0 && tenant is not null && !isTenant(tenant) ? throw RefusedException.NotFound($"there is no tenant {tenant}")
            : steps.FindAll(step => names.Length == 0 || Array.Exists(names, name => IsNamed(step, name)));
    }

    private async Task<List<RestoreStep>> PlanAsync(DescribeBucketResponse bucket, RestoreBody body, CancellationToken cancel)
    {
        var chosen = body.Topics ?? [];
        var plan = new RestorePlan(region, ledger.Image, bucket, isTenant)
        {
            AreTopicsNamed = chosen.Length > 0,
            SplitsTransactions = body.SplitTransactions,
        };
        var others = plan.Questions.Select(ids => (Region: ids.Key, Answer: AskAsync(ids.Key, [.. ids], cancel))).ToList();
        var own = await cluster.ReadReplicasAsync(plan.Ids, cancel).ConfigureAwait(false) ?? throw new IOException($"the brokers of {region} do not describe their topics");
        var names = await (peerOf(region) ?? throw new IOException($"{region} is starting")).ListTopicsAsync(ledger.Image.ViewedCluster(region), cancel).ConfigureAwait(false);
        var replicas = new Dictionary<RegionId, Dictionary<Guid, ReplicaState>> { [region] = own.ToDictionary(static replica => replica.TopicId) };
        foreach (var (other, answer) in others)
        {
            if (await answer.ConfigureAwait(false) is { } found)
            {
                replicas[other] = found.ToDictionary(static replica => replica.TopicId);
            }
        }

        return plan.Decide(names.Keys.ToHashSet(), replicas, chosen.Select(IdOf).OfType<Guid>().ToHashSet());
    }

    private async Task<IReadOnlyList<ReplicaState>?> AskAsync(RegionId other, Guid[] topics, CancellationToken cancel)
    {
        try
        {
            return peerOf(other) is { } peer ? await peer.ReadReplicasAsync(topics, cancel).ConfigureAwait(false) : null;
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            return null;
        }
    }

    /// <summary>Repeats the steps until the time is over.</summary>
    private async Task<RestoreStep> BeginAsync(RestoreStep step, CancellationToken limited)
    {
        var why = "the time of the request was over";
        while (step.State == RestoreState.Restorable && !limited.IsCancellationRequested)
        {
            try
            {
                return await (step.Federated is not { } topic ? RestoreLocalAsync(step, limited)
                    : topic.Home == region ? BeginFailoverAsync(step, topic, limited) : RestoreMirrorAsync(step, topic, limited)).ConfigureAwait(false);
            }
            catch (Exception e) when (BrokerFailure.Is(e) || limited.IsCancellationRequested)
            {
                why = limited.IsCancellationRequested ? why : e.Message;
                await Task.Delay(RetryAfter, clock.Provider, limited).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        return step.State == RestoreState.Restorable ? step with { Reason = $"{why}. Run `fed restore` again" } : step;
    }

    private async Task<RestoreStep> BeginFailoverAsync(RestoreStep step, FederatedTopic planned, CancellationToken cancel)
    {
        var (tenant, name, id) = (planned.Tenant.Name, planned.Name, step.Stored.TopicId);

        // The ledger may be from a backup, or may not have learned of a client's last change of the settings.
        if (!TieredTopics.IsOn(planned.Configs))
        {
            await ledger.ExecuteAsync(new FederationCommand.NoteSettings(tenant, name, region.Name, step.StoredConfigs), cancel).ConfigureAwait(false);
        }

        var known = await ledger.ExecuteAsync(new FederationCommand.NoteNewerEpoch(tenant, name, id, step.Stored.FencingEpoch, region), cancel).ConfigureAwait(false);
        var reply = known.Topic is { } topic && topic.Home == region
            ? await ledger.ExecuteAsync(new FederationCommand.RestoreHome(tenant, name, id, topic.FencingEpoch, topic.Move?.Phase < MovePhase.Promoting, Cause), cancel).ConfigureAwait(false)
            : known;
        return reply.Topic is { Move.IsFailover: true } restoring && restoring.Home == region ? step with { State = RestoreState.Restoring }
            : step with { State = RestoreState.Refused, Reason = reply.Message ?? "the topic has changed meanwhile. Run `fed restore` again" };
    }

    /// <summary>The mirror is then like one with an old disk: it compares its last records with the home's, and copies the later ones.</summary>
    private async Task<RestoreStep> RestoreMirrorAsync(RestoreStep step, FederatedTopic topic, CancellationToken cancel) =>
        await cluster.RestoreLogsAsync(topic, cancel).ConfigureAwait(false) is { Count: > 0 }
            ? step with { State = RestoreState.Restored, Reason = $"it is a mirror, and gets the later records from {topic.Home}" }
            : step with { State = RestoreState.Refused, Reason = "its objects were deleted meanwhile" };

    /// <summary>The failover in the last step aborts open transactions, and lets producers continue although their last records are missing.</summary>
    private async Task<RestoreStep> RestoreLocalAsync(RestoreStep step, CancellationToken cancel)
    {
        var (stored, (tenant, name)) = (step.Stored, QualifiedName.Parse(step.Stored.Name));
        var epoch = Math.Max(1, stored.FencingEpoch) + 1;
        var topic = new FederatedTopic(new(tenant), name, stored.Partitions.Count, region, [], epoch, step.StoredConfigs) { HomeId = stored.TopicId, LastFailover = epoch };

        // An earlier attempt may have succeeded without its answer.
        if (await cluster.ReadReplicasAsync([stored.TopicId], cancel).ConfigureAwait(false) is not [{ Source: null }]
            && (await cluster.RestoreLogsAsync(topic, cancel).ConfigureAwait(false)).Count == 0)
        {
            return step with { State = RestoreState.Refused, Reason = "its objects were deleted meanwhile" };
        }

        var answer = await cluster.AlterHomeAsync(stored.TopicId, HomeTask.OfHome(topic), [], cancel).ConfigureAwait(false);
        return answer.Error == ErrorCode.None ? step with { State = RestoreState.Restored } : throw new IOException(answer.Message ?? $"{answer.Error}");
    }
}

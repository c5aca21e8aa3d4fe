using System.Security.Cryptography;
using Federation.Control.Groups;
using Federation.Control.Regions;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.Quotas;
using Federation.Core.TenantMoves;
using Hosting;
using Kernel;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using QuotaService.Core.Quotas;

namespace Federation.Control.DeadLetters;

/// <summary>
/// Writes dead letters and replayed records to a tenant's topics on a region's cluster. No gateway sees these writes, so it checks the tenant's state and its quota for
/// storage itself. Methods throw <see cref="RefusedException"/>, or <see cref="IOException"/> when a broker does not answer. Thread-safe.
/// </summary>
/// <param name="stored">Returns the bytes that tenants with a quota for storage have in the region.</param>
internal sealed class RecordAppender(IFederationView ledger, Func<IReadOnlyDictionary<string, long>> stored, Clock clock)
{
    /// <summary>How many of a partition's last offsets are searched for an existing dead letter. They include all that the command before has written.</summary>
    private const int SearchedOffsets = 2 * Limits.MaxEarlierParkedRecords;

    private const int SearchBytes = 1024 * 1024;
    private const int MaxLeaderAttempts = 20;
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(100);

    // Two commands for the same record must not both find that it has no dead letter.
    private readonly SemaphoreSlim _one = new(1, 1);

    /// <summary>The cluster that it writes to.</summary>
    public required (RegionId Region, string Cluster) Place { get; init; }

    /// <summary>Has the fence with which moves wait for writes in flight.</summary>
    public IRegionLink? Link { get; init; }

    /// <summary>Appends records in their order, with the present time.</summary>
    /// <param name="done">Gets the offsets of those that are stored, also if later ones fail.</param>
    public async Task AppendAsync(ClusterClient calls, TopicPartition partition, IReadOnlyList<LogRecord> records, List<StoredRecord> done, CancellationToken cancel)
    {
        var (tenant, topic) = QualifiedName.Parse(partition.Topic);
        CheckTenant(tenant, topic);
        using var pass = Link?.Fence?.Enter(tenant) ?? default;
        CheckNotMoving(tenant, topic);
        Task<(ErrorCode Error, string? Message, long Offset)> Send() =>
            SendAsync(calls, partition, [.. records.Select(record => record with { TimestampMs = clock.WallMs })], cancel);

        var (error, message, offset) = await GuardAsync(
            partition, Send, sent => sent.Error == ErrorCode.None ? sent.Offset + records.Count : null).ConfigureAwait(false);
        var isTooLarge = error is ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge;
        if (error == ErrorCode.None)
        {
            done.AddRange(records.Select((_, at) => new StoredRecord(offset + at, IsNew: true)));
        }
        else if (isTooLarge && records.Count > 1)
        {
            foreach (var half in records.Chunk((records.Count + 1) / 2))
            {
                await AppendAsync(calls, partition, half, done, cancel).ConfigureAwait(false);
            }
        }
        else
        {
            var why = $"topic {topic} does not accept the record: {message?.Replace(QualifiedName.PrefixOf(tenant), "", StringComparison.Ordinal) ?? $"{error}"}";
            throw isTooLarge ? RefusedException.Conflict($"a record of {records[0].CountBytes()} bytes with its headers is too large for topic {topic}: raise the topic's max.message.bytes")
                : error is ErrorCode.PolicyViolation or ErrorCode.InvalidRecord or ErrorCode.CorruptMessage or ErrorCode.TopicAuthorizationFailed ? RefusedException.Conflict(why)
                : RefusedException.Unavailable(why);
        }
    }

    /// <summary>See <see cref="GroupCall.StoreDeadLetters"/>.</summary>
    public async Task<List<StoredRecord>> StoreOnceAsync(ClusterClient calls, GroupCall.StoreDeadLetters store, CancellationToken cancel)
    {
        await _one.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            var (logs, topic) = (await ClusterLogs.OpenAsync(calls, [store.Partition.Topic], cancel).ConfigureAwait(false), QualifiedName.Parse(store.Partition.Topic).Name);
            if ((await logs.CleanupAsync([store.Partition.Topic], cancel).ConfigureAwait(false)).Values.Any(static cleanup => cleanup.IsCompacted))
            {
                throw RefusedException.Conflict($"topic {topic} is compacted, so a dead letter would replace earlier ones with the same key: use a topic with cleanup.policy=delete");
            }

            var identities = store.Records.Select(IdentityOf).ToList();
            var present = await FindAsync(logs, store.Partition, [.. identities], cancel).ConfigureAwait(false);
            List<LogRecord> missing = store.OnlyFinds ? [] : [.. store.Records.Where((_, at) => !present.ContainsKey(identities[at]))];
            var appended = new List<StoredRecord>();
            if (missing.Count > 0)
            {
                // An append that was sent may succeed after the operator has given up. The next command has to wait for it, and find it.
                await AppendAsync(calls, store.Partition, missing, appended, CancellationToken.None).ConfigureAwait(false);
            }
            else if (present.Count > 0 && !store.OnlyFinds)
            {
                // The earlier command may have failed because no mirror had them.
                await GuardAsync(store.Partition, () => Task.FromResult(present.Values.Max()), static last => last + 1)
                    .ConfigureAwait(false);
            }

            var fresh = new Queue<StoredRecord>(appended);
            return
            [
                .. identities.Where(identity => !store.OnlyFinds || present.ContainsKey(identity))
                    .Select(identity => present.TryGetValue(identity, out var offset) ? new StoredRecord(offset, IsNew: false) : fresh.Dequeue()),
            ];
        }
        finally
        {
            _one.Release();
        }
    }

    /// <summary>
    /// What makes two dead letters the same. It includes the content: after a failover, or in a topic that was created again, another record can have the same offset.
    /// </summary>
    private static Identity IdentityOf(LogRecord letter)
    {
        static string HashOf(byte[]? bytes) => bytes is null ? "" : Convert.ToHexString(SHA256.HashData(bytes));
        return new(DeadLetterOrigin.Read(letter.Headers) is { } origin ? origin with { DeliveryCount = null, Message = null } : null, HashOf(letter.Key), HashOf(letter.Value));
    }

    private static async Task<Dictionary<Identity, long>> FindAsync(ClusterLogs logs, TopicPartition partition, HashSet<Identity> wanted, CancellationToken cancel)
    {
        var (start, end) = (await logs.BoundsAsync([partition], cancel).ConfigureAwait(false)).GetValueOrDefault(partition)
            ?? throw new IOException($"partition {partition.Partition} of {QualifiedName.Parse(partition.Topic).Name} has no leader");
        var found = new Dictionary<Identity, long>();
        for (var next = Math.Max(start, end - SearchedOffsets); next < end;)
        {
            var page = await logs.ReadAsync(new(partition, next, end, SearchedOffsets, WithUncommitted: true), SearchBytes, cancel).ConfigureAwait(false);
            foreach (var record in page.Records)
            {
                if (IdentityOf(record) is var identity && wanted.Contains(identity))
                {
                    found.TryAdd(identity, record.Offset);
                }
            }

            next = page.Next > next ? page.Next : end;
        }

        return found;
    }

    private Task<T> GuardAsync<T>(TopicPartition partition, Func<Task<T>> write, Func<T, long?> endOf) =>
        Link?.Fence?.Guard?.WriteAsync(partition.Topic, partition.Partition, write, endOf) ?? write();

    /// <summary>Tries again only while the partition has no leader. After other errors, the records may be stored.</summary>
    private async Task<(ErrorCode Error, string? Message, long Offset)> SendAsync(ClusterClient calls, TopicPartition partition, List<LogRecord> records, CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            var logs = await ClusterLogs.OpenAsync(calls, [partition.Topic], cancel).ConfigureAwait(false);
            var result = await logs.AppendAsync(partition, records, cancel).ConfigureAwait(false);
            if (attempt == MaxLeaderAttempts || result.Error is not (ErrorCode.LeaderNotAvailable or ErrorCode.UnknownTopicOrPartition))
            {
                return result;
            }

            await Task.Delay(RetryAfter, clock.Provider, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Apache Kafka, and the old cluster of a tenant, accept records that the move would leave behind.</summary>
    private void CheckNotMoving(string tenant, string name)
    {
        var (image, (region, cluster)) = (ledger.Image, Place);
        var isTenantMoving = image.MoveOf(region, tenant)?.IsHeld() == true || image.PlacementOf(region, tenant) != cluster;
        var isHomeMoving = image.Topics.GetValueOrDefault(QualifiedName.Of(tenant, name)) is { } topic
            && (topic.IsFencedByGateways() || topic.Home != region);
        if (isTenantMoving || isHomeMoving)
        {
            throw RefusedException.Unavailable($"topic {name} is moving to another region or cluster; try again afterwards");
        }
    }

    private void CheckTenant(string tenant, string topic)
    {
        var (image, storage) = (ledger.Image, QuotaDimensions.NameOf(QuotaDimension.Storage));
        if (image.Tenants.Find(tenant)?.WhyReadOnly() is { } why)
        {
            throw RefusedException.Conflict(why);
        }

        if (image.Quotas.GetValueOrDefault(new FederatedQuota(tenant, "", "", storage, 0, 0).Key) is { Rate: var quota } && stored().TryGetValue(tenant, out var bytes) && bytes >= quota)
        {
            throw RefusedException.Conflict(
                $"topic {topic} is full: {tenant} stores {Quantity.Rounded(bytes)} in this region, and its quota is {Quantity.Text(quota, isBytes: true, isRate: false)}. "
                + FederatedQuota.HowToChange(tenant, storage).TrimEnd('.'));
        }
    }

    private sealed record Identity(DeadLetterOrigin? Origin, string KeyHash, string ValueHash);
}

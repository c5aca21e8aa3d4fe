using Federation.Control.Clusters;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;

namespace Federation.Control.Groups;

/// <summary>
/// Takes samples of the groups of a region's cluster, and passes them to its <see cref="GroupWatch"/>. Requests of operators and the background loop share the watch, so that
/// answers are both current and based on the past. Thread-safe: it takes one sample at a time.
/// </summary>
internal sealed class GroupSampler(ClusterAddress address, IFederationView ledger, Clock clock) : IAsyncDisposable
{
    // Each of these reads fetches a whole batch. The other partitions have their turn in the next samples.
    private const int MaxRecordReads = 100;
    private const int RecordReadBytes = 16 * 1024;
    private static readonly TimeSpan RecordReadTime = TimeSpan.FromSeconds(2);

    // The broker continues a slower download from tiered storage, so a later sample gets the record.
    private static readonly TimeSpan DownloadTime = TimeSpan.FromMilliseconds(400);

    private readonly SemaphoreSlim _one = new(1, 1);
    private readonly GroupWatch _watch = new();
    private readonly ClusterConnector _connector = ControlClients.For(address, clock);
    private ClusterClient? _calls;

    /// <summary>Connections of their own for other work. They begin at the broker that has answered last.</summary>
    public ClusterClient Open() => _connector.Open();

    /// <summary>Reads groups now. Throws <see cref="IOException"/> when the cluster does not answer.</summary>
    /// <param name="tenant">The tenant whose groups to read; null for all tenants.</param>
    /// <param name="name">The tenant's name for one group; null for all groups.</param>
    /// <returns>The groups, and the errors of those that cannot be read.</returns>
    public async Task<(List<GroupLag> Groups, Dictionary<string, ErrorCode> Unreadable)> SampleAsync(string? tenant, string? name, CancellationToken cancel)
    {
        var placed = ledger.Image;
        bool IsWanted(string group) =>
            name is not null ? group == QualifiedName.Of(tenant!, name)
            : tenant is not null ? QualifiedName.IsOf(group, tenant)
            : group.Contains('.', StringComparison.Ordinal) && placed.Holds(QualifiedName.Parse(group).Tenant);
        await _one.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            var calls = _calls ??= Open();
            var all = (await calls.WithAnyBrokerAsync(() => calls.LayoutAsync([], cancel)).ConfigureAwait(false)).Brokers;
            var (groups, unreadable) = await ClusterGroups.ReadAsync(calls, all, IsWanted, cancel).ConfigureAwait(false);
            await ObserveAsync(calls, groups, cancel).ConfigureAwait(false);
            if (tenant is null)
            {
                _watch.Retain(groups.Select(static group => group.Name).Concat(unreadable.Keys).ToHashSet(StringComparer.Ordinal));
            }

            var (image, now) = (ledger.Image, clock.Now);
            var described = groups.Select(group => _watch.Describe(group.Name, GroupRules.LimitsOf(image, group.Name), now));
            return ([.. described.Select(group => GroupTopics.Visible(group, image))], unreadable);
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            // This also closes the connections to brokers that are gone.
            _watch.NoteOutage();
            await CloseAsync().ConfigureAwait(false);
            throw new IOException(e.Message, e);
        }
        finally
        {
            _one.Release();
        }
    }

    public ValueTask DisposeAsync() => CloseAsync();

    private async Task ObserveAsync(ClusterClient calls, List<GroupSample> groups, CancellationToken cancel)
    {
        var wanted = groups.SelectMany(_watch.PartitionsOf).ToHashSet();
        if (wanted.Count == 0)
        {
            _watch.Observe(groups, new Dictionary<TopicPartition, LogSample>(), clock.Monotonic);
            return;
        }

        var layout = await calls.LayoutAsync(wanted.Select(static partition => partition.Topic).Distinct(), cancel).ConfigureAwait(false);
        var (cluster, transactions) = (new ClusterLogs(calls, layout), new OpenTransactions(calls, layout));
        var existing = cluster.Partitions.ToLookup(static partition => partition.Topic, StringComparer.Ordinal);
        groups = groups.ConvertAll(group => WithAllPartitions(group, existing));
        wanted.UnionWith(groups.SelectMany(static group => group.Offsets.Keys));
        var bounds = await cluster.BoundsAsync(wanted, cancel).ConfigureAwait(false);
        var sampledAt = clock.Monotonic;
        var behind = groups.SelectMany(static group => group.Offsets)
            .Where(at => bounds.GetValueOrDefault(at.Key)?.End > Math.Max(0, at.Value.Offset))
            .Select(static at => at.Key.Topic).Distinct();
        var cleanup = await cluster.CleanupAsync(behind, cancel).ConfigureAwait(false);
        var logs = bounds.ToDictionary(
            static log => log.Key,
            log => cleanup.TryGetValue(log.Key.Topic, out var topic) ? log.Value with { RetentionMs = topic.RetentionMs, RetentionBytes = topic.RetentionBytes } : log.Value);

        // A classic member's assignment can name any number of partitions that do not exist. The watch would keep them all.
        _watch.Observe(groups.Select(group => group with { Members = [.. group.Members.Select(member => WithExisting(member, cluster.Partitions))] }), logs, sampledAt);
        foreach (var (group, partition, offset) in _watch.RecordsToRead(groups.Select(static group => group.Name), MaxRecordReads, sampledAt))
        {
            var first = await FirstUnreadAsync(cluster, partition, offset, cancel).ConfigureAwait(false);
            if (first is { TimestampMs: null } && first.Offset < logs[partition].End)
            {
                first = first with { Transaction = await transactions.FindAsync(partition, first.Offset, cancel).ConfigureAwait(false) };
            }

            _watch.NoteRecord(group, partition, first, clock.Monotonic);
            if (clock.Monotonic - sampledAt > RecordReadTime)
            {
                return;
            }
        }
    }

    /// <summary>Adds the partitions of the group's topics in which it has not committed. Records may wait there too.</summary>
    private static GroupSample WithAllPartitions(GroupSample group, ILookup<string, TopicPartition> existing) => group with
    {
        Offsets = group.Offsets.Keys.Select(static at => at.Topic).Distinct().SelectMany(topic => existing[topic]).Union(group.Offsets.Keys)
            .ToDictionary(static partition => partition, partition => group.Offsets.GetValueOrDefault(partition, new(-1))),
    };

    private static GroupMember WithExisting(GroupMember member, IReadOnlySet<TopicPartition> existing) => member with { Assigned = member.Assigned?.Where(existing.Contains).ToList() };

    /// <summary>Null if the partition cannot be read. Its lag is known all the same.</summary>
    private static async Task<FirstUnread?> FirstUnreadAsync(ClusterLogs cluster, TopicPartition partition, long offset, CancellationToken cancel)
    {
        try
        {
            var page = await cluster.ReadAsync(new(partition, offset, long.MaxValue, MaxRecords: 1), RecordReadBytes, cancel, DownloadTime).ConfigureAwait(false);
            return page.Records is [var first] ? new(first.Offset, first.TimestampMs, first.StoredBytes) : new(page.Next, null, 0);
        }
        catch (IOException)
        {
            return null;
        }
    }

    private ValueTask CloseAsync() => Interlocked.Exchange(ref _calls, null)?.DisposeAsync() ?? default;
}

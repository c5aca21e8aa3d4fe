using System.Collections.Immutable;
using Broker.Core.Groups;
using Broker.Core.Groups.Modern;
using Broker.Core.Sharing;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Codec;

namespace Broker.Node.Sharing;

/// <summary>How many more records and bytes a share fetch may return.</summary>
/// <param name="IsStrict">Whether the number of records holds even within a batch (KIP-1206).</param>
internal readonly record struct ShareFetchLimits(int Records, int Bytes, bool IsStrict);

/// <summary>What a fetch gets from one partition.</summary>
internal sealed record ShareDelivery(ErrorCode Error, string? Message = null)
{
    public WireRecords Records { get; init; } = WireRecords.Empty;

    public IReadOnlyList<AcquiredRecords> Acquired { get; init; } = [];

    /// <summary>The response must have no other records.</summary>
    public bool IsAlone { get; init; }
}

/// <summary>The partitions that one member of a share group reads from this broker. Thread-safe. Its lock is taken before that of a <see cref="SharedLog"/>.</summary>
internal sealed class ShareSession(ShareBroker shares, string groupId, string memberId, string tenantPrefix)
{
    // Shorter than the time after which a gateway gives up a connection, which would abandon all the member's records.
    private static readonly TimeSpan AcknowledgeTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<PartitionId, SharedLog?> _partitions = [];

    // The logs of which the member may hold records. It can acknowledge them after it has forgotten their partitions.
    private readonly HashSet<SharedLog> _read = [];
    private volatile TaskCompletionSource? _signal;
    private volatile Tuple<GroupCluster, ShareSettings>? _settings;
    private volatile ImmutableDictionary<Guid, string> _aliases = ImmutableDictionary<Guid, string>.Empty;
    private int _first;
    private bool _isClosed;

    public string GroupId => groupId;

    public string MemberId => memberId;

    public string TenantPrefix => tenantPrefix;

    /// <inheritdoc cref="Protocol.Wire.Messages.ShareFetchRequest.HoldsDeadLetters"/>
    public bool HoldsDeadLetters { get; set; }

    public ShareSettings Settings => shares.Groups.Cluster is var cluster && _settings is { } known && known.Item1 == cluster ? known.Item2 : (_settings = new(cluster, ShareSettings.Of(cluster, groupId))).Item2;

    /// <summary>The member's name for another tenant's topic; null for an own topic.</summary>
    public string? AliasOf(Guid topicId) => _aliases.GetValueOrDefault(topicId);

    /// <summary>Records the member's name for a topic, unless it is empty.</summary>
    public void SetAlias(Guid topicId, string alias)
    {
        if (alias.Length is > 0 and <= Limits.MaxTopicNameChars && _aliases.Count <= Limits.MaxShareSessionPartitions)
        {
            _aliases = _aliases.SetItem(topicId, alias);
        }
    }

    /// <summary>There may be records for a fetch that waits. Takes no lock.</summary>
    public void Wake() => _signal?.TrySetResult();

    /// <summary>Returns false if the session would have too many partitions.</summary>
    public bool TryChange(IEnumerable<PartitionId> added, IEnumerable<PartitionId> forgotten)
    {
        lock (_gate)
        {
            foreach (var id in _isClosed ? [] : added.TakeWhile(_ => _partitions.Count <= Limits.MaxShareSessionPartitions))
            {
                _partitions.TryAdd(id, null);
            }

            foreach (var id in forgotten)
            {
                _partitions.Remove(id, out var log);
                log?.Detach(this);
            }

            return _partitions.Count <= Limits.MaxShareSessionPartitions;
        }
    }

    public void ForgetPartitions()
    {
        lock (_gate)
        {
            foreach (var log in _partitions.Values)
            {
                log?.Detach(this);
            }

            _partitions.Clear();
        }
    }

    /// <summary>Releases the member's records.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            foreach (var log in _read)
            {
                log.Release(memberId);
            }

            ForgetPartitions();
        }

        Wake();
    }

    /// <summary>The acknowledgement takes effect before this returns, and the task completes when it is stored. Never throws.</summary>
    public async Task<(ErrorCode Error, string? Message)> AcknowledgeAsync(PartitionId id, IEnumerable<(long First, long Last, List<sbyte> Types)> batches, bool mayRenew)
    {
        if (Acknowledgement.Read(batches, mayRenew, out var acknowledgements) is { } why)
        {
            return (ErrorCode.InvalidRequest, why);
        }

        if (shares.FindLed(id).Error is var error and not ErrorCode.None)
        {
            return (error, "This broker does not lead the partition.");
        }

        try
        {
            return acknowledgements.Count == 0 ? (ErrorCode.None, null)
                : shares.Find(groupId, id) is { } log ? await log.AcknowledgeAsync(memberId, acknowledgements).WaitAsync(AcknowledgeTimeout, shares.Clock.Provider).ConfigureAwait(false)
                : (ErrorCode.InvalidRecordState, "The member holds no records of this partition.");
        }
        catch (TimeoutException)
        {
            return (ErrorCode.RequestTimedOut, "The group's coordinator has not stored the acknowledgement yet. The records may be delivered again.");
        }
    }

    /// <summary>Acquires records. Waits until there are some, a partition has an error, or the time is up.</summary>
    public async ValueTask<List<(PartitionId Id, ShareDelivery Delivery)>> FetchAsync(ShareFetchLimits limits, TimeSpan maxWait, CancellationToken closed)
    {
        var end = shares.Clock.Monotonic + maxWait;
        while (true)
        {
            var signal = _signal = new(TaskCreationOptions.RunContinuationsAsynchronously);
            var (deliveries, mayWait) = Acquire(limits);
            var left = end - shares.Clock.Monotonic;
            if (deliveries.Count > 0 || !mayWait || left <= TimeSpan.Zero || closed.IsCancellationRequested)
            {
                return deliveries;
            }

            var timer = shares.Wheel.Schedule(left, () => signal.TrySetResult());
            using (closed.UnsafeRegister(static waiting => ((TaskCompletionSource)waiting!).TrySetResult(), signal))
            {
                await signal.Task.ConfigureAwait(false);
            }

            shares.Wheel.Cancel(timer);
        }
    }

    /// <inheritdoc cref="Protocol.Wire.Messages.ShareFetchResponse.DeadLetterBytes"/>
    public long TakeDeadLetterBytes()
    {
        lock (_gate)
        {
            return tenantPrefix.Length == 0 ? 0 : _partitions.Values.Sum(static log => log?.TakeDeadLetterBytes() ?? 0);
        }
    }

    private (List<(PartitionId, ShareDelivery)> Deliveries, bool MayWait) Acquire(ShareFetchLimits limits)
    {
        var deliveries = new List<(PartitionId, ShareDelivery)>();
        lock (_gate)
        {
            // Each fetch begins after the partition at which the last one ended, so that a busy partition does not starve the others.
            var (first, count, hasRecords, mayWait) = (_first, _partitions.Count, false, limits.Records > 0 && _partitions.Count > 0);
            for (var i = 0; i < count && limits.Records > 0 && (limits.Bytes > 0 || !hasRecords); i++)
            {
                var at = (first + i) % count;
                if (Acquire(at, limits, hasRecords) is not { } delivery)
                {
                    continue;
                }

                deliveries.Add((_partitions.GetAt(at).Key, delivery));
                if (delivery.Acquired.Count > 0)
                {
                    var records = delivery.IsAlone ? limits.Records : (int)Math.Min(limits.Records, delivery.Acquired.Sum(static range => range.Last - range.First + 1));
                    (limits, hasRecords, _first) = (new(limits.Records - records, limits.Bytes - delivery.Records.LengthBytes, limits.IsStrict), true, at + 1);
                }
            }

            return (deliveries, mayWait);
        }
    }

    private ShareDelivery? Acquire(int at, ShareFetchLimits limits, bool hasOthers)
    {
        var (id, log) = _partitions.GetAt(at);
        if (log is null or { IsDropped: true })
        {
            var (partition, error) = shares.FindLed(id);
            if (partition is null)
            {
                return new(error);
            }

            _read.RemoveWhere(static known => known.IsDropped);
            _partitions.SetAt(at, log = shares.Attach(this, partition));
            _read.Add(log);
        }

        return log.Acquire(this, limits, hasOthers);
    }
}

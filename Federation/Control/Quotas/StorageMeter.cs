using System.Net;
using Federation.Control.Clusters;
using Federation.Core.Homes;
using Federation.Core.Quotas;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using QuotaService.Core.Quotas;

namespace Federation.Control.Quotas;

/// <summary>
/// Measures how many bytes, partitions and topics the tenants with a quota for them have on a cluster. While no tenant has such a quota, it makes no calls. Thread-safe.
/// </summary>
public sealed class StorageMeter : IAsyncDisposable
{
    /// <summary>The shortest pause after a measurement.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    /// <summary>The pause is longer by this many times the duration of the measurement, so that large clusters are measured less often.</summary>
    private const int PausesPerMeasurement = 10;

    /// <summary>A broker that restarts or fails is no problem of the quotas, unless measurements fail for this long.</summary>
    private static readonly TimeSpan Tolerated = TimeSpan.FromMinutes(1);

    private const short DescribeVersion = 4;

    private readonly ClusterConnector _connector;
    private readonly IQuotaTableSource _limits;
    private readonly IFederationView _view;
    private readonly Clock _clock;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _measuring;
    private volatile Dictionary<string, long> _stored = [];
    private volatile Dictionary<string, long> _partitions = [];
    private volatile Dictionary<string, long> _topics = [];
    private volatile string? _problem;
    private volatile bool _isDenied;
    private Instant? _failingSince;

    /// <summary>Starts to measure. Disposing it stops that.</summary>
    /// <param name="view">The ledger, which has the federated topics.</param>
    public StorageMeter(ClusterAddress cluster, IQuotaTableSource limits, IFederationView view, Clock clock, ILogger log)
    {
        _connector = ControlClients.For(cluster, clock);
        _limits = limits;
        _view = view;
        _clock = clock;
        _log = log;
        _measuring = cluster.Bootstrap.Count > 0 ? Task.Run(RunAsync) : Task.CompletedTask;
    }

    /// <summary>For a cluster that needs <see cref="Protocol.Transport.BrokerAccess.OfProcess"/>.</summary>
    public StorageMeter(IReadOnlyList<DnsEndPoint> brokers, IQuotaTableSource limits, IFederationView view, Clock clock, ILogger log)
        : this(ClusterAddress.OfProcess(brokers), limits, view, clock, log)
    {
    }

    /// <summary>The bytes by tenant, with tiered storage and without replicas. A tenant is missing if it has no quota for storage, or was not measured yet.</summary>
    public IReadOnlyDictionary<string, long> Stored => _stored;

    /// <summary>The partitions by tenant, as their quota counts them. A tenant is missing if it has no such quota, or was not measured yet.</summary>
    public IReadOnlyDictionary<string, long> Partitions => _partitions;

    /// <summary>The topics by tenant, as their quota counts them. A tenant is missing if it has no such quota, or was not measured yet.</summary>
    public IReadOnlyDictionary<string, long> Topics => _topics;

    /// <summary>Why the quotas for storage have no effect: the cluster denies the measurements, or they keep failing. Null if they work, or if there are no such quotas.</summary>
    public string? Problem => TenantsWith(QuotaDimension.Storage).Count > 0 ? _problem : null;

    /// <summary>Whether <see cref="Problem"/> is a missing permission, and not a broker that fails.</summary>
    public bool IsDenied => _isDenied;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _measuring.ConfigureAwait(false);
        _stop.Dispose();
    }

    /// <summary>Adds up the partitions of some tenants. Each partition counts once, however many brokers have it.</summary>
    /// <param name="answers">The answers of all brokers.</param>
    internal static Dictionary<string, long> Sum(IEnumerable<DescribeLogDirsResponse> answers, IReadOnlySet<string> tenants)
    {
        var stored = tenants.ToDictionary(static tenant => tenant, static _ => 0L, StringComparer.Ordinal);
        foreach (var ((topic, _), size) in SizesOf(answers, tenants))
        {
            stored[TenantOf(topic)] += size;
        }

        return stored;
    }

    /// <summary>Counts the partitions of some tenants: those on the cluster, and those of all federated topics.</summary>
    /// <param name="answers">The answers of all brokers.</param>
    /// <param name="countsTopics">Whether to count the topics instead.</param>
    internal static Dictionary<string, long> Count(IEnumerable<DescribeLogDirsResponse> answers, IReadOnlySet<string> tenants, FederationImage image, bool countsTopics = false)
    {
        var present = SizesOf(answers, tenants).Keys.CountBy(static partition => partition.Topic).Select(static topic => (topic.Key, topic.Value));
        var partitions = tenants.ToDictionary(static tenant => tenant, static _ => 0L, StringComparer.Ordinal);
        foreach (var (topic, count) in PartitionQuota.TopicsOf(image, tenants.Contains, present))
        {
            partitions[TenantOf(topic)] += countsTopics ? 1 : count;
        }

        return partitions;
    }

    /// <summary>The size of each partition of some tenants.</summary>
    private static Dictionary<(string Topic, int Partition), long> SizesOf(IEnumerable<DescribeLogDirsResponse> answers, IReadOnlySet<string> tenants)
    {
        var sizes = new Dictionary<(string Topic, int Partition), long>();
        foreach (var topic in answers.SelectMany(static answer => answer.Results).SelectMany(static directory => directory.Topics).Where(topic => tenants.Contains(TenantOf(topic.Name))))
        {
            foreach (var partition in topic.Partitions.Where(static partition => !partition.IsFutureKey))
            {
                // The largest replica has the partition's full size; others may still be copying.
                var key = (topic.Name, partition.PartitionIndex);
                sizes[key] = Math.Max(sizes.GetValueOrDefault(key), partition.PartitionSize + partition.OnlyRemoteBytes);
            }
        }

        return sizes;
    }

    private static string TenantOf(string topic) => QualifiedName.Parse(topic).Tenant;

    private async Task RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            var calls = _connector.Open();
            await using (calls.ConfigureAwait(false))
            {
                await MeasureUntilFailureAsync(calls).ConfigureAwait(false);
            }
        }
    }

    private async Task MeasureUntilFailureAsync(ClusterClient calls)
    {
        try
        {
            while (true)
            {
                var since = _clock.Monotonic;
                var (storage, partitions, topics) = (TenantsWith(QuotaDimension.Storage), TenantsWith(QuotaDimension.Partitions), TenantsWith(QuotaDimension.Topics));
                List<DescribeLogDirsResponse> answers = storage.Count + partitions.Count + topics.Count == 0 ? [] : await AskAsync(calls, _stop.Token).ConfigureAwait(false);
                _stored = Sum(answers, storage);
                _partitions = Count(answers, partitions, _view.Image);
                _topics = Count(answers, topics, _view.Image, countsTopics: true);
                (_problem, _failingSince) = (null, null);
                await Task.Delay(Pause + ((_clock.Monotonic - since) * PausesPerMeasurement), _clock.Provider, _stop.Token).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (!_stop.IsCancellationRequested)
        {
            if (_failingSince is null)
            {
                _failingSince = _clock.Monotonic;
                _log.LogWarning("the storage and partitions of tenants cannot be measured, so the last values are used: {Problem}", e.Message);
            }

            _isDenied = e is UnauthorizedAccessException;
            if (_isDenied || _clock.Monotonic - _failingSince.Value >= Tolerated)
            {
                _problem = e.Message;
            }

            await Task.Delay(Pause, _clock.Provider, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        catch (Exception)
        {
            // The region stops.
        }
    }

    /// <summary>The tenants that have a quota of this kind.</summary>
    private HashSet<string> TenantsWith(QuotaDimension dimension) =>
        _limits.Table.Rules.Select(static rule => rule.Key).Where(key => key.Dimension == dimension && key.Entity.IsTenant && _view.Image.Holds(key.Entity.Tenant))
            .Select(static key => key.Entity.Tenant).ToHashSet(StringComparer.Ordinal);

    /// <summary>Asks each broker which partitions it has, and how large they are.</summary>
    private static async Task<List<DescribeLogDirsResponse>> AskAsync(ClusterClient calls, CancellationToken cancel)
    {
        var answers = new List<DescribeLogDirsResponse>();
        foreach (var broker in (await calls.LayoutAsync([], cancel).ConfigureAwait(false)).Brokers)
        {
            using var reply = await calls.CallAsync<DescribeLogDirsRequest, DescribeLogDirsResponse>(broker, new() { Topics = null }, DescribeVersion, cancel).ConfigureAwait(false);
            answers.Add((ErrorCode)reply.Message.ErrorCode switch
            {
                ErrorCode.None when reply.Message.Results.Count > 0 => reply.Message,

                // Before version 3, the answer has no error code, and a broker denies the request by naming no log directory.
                ErrorCode.None or ErrorCode.ClusterAuthorizationFailed => throw new UnauthorizedAccessException(
                    $"{broker.Host}:{broker.Port} denies DescribeLogDirs, which needs the permission Describe on the cluster"),
                var error => throw new IOException($"{broker.Host}:{broker.Port} answered DescribeLogDirs with {error}"),
            });
        }

        return answers;
    }
}

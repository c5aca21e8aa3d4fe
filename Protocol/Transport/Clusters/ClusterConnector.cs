using System.Net;
using Protocol.Wire.Messages;

namespace Protocol.Transport.Clusters;

/// <summary>
/// Opens clients of one cluster, and remembers for all of them which broker to ask: one broker until it fails, then the next. Has no connections itself. Thread-safe.
/// </summary>
/// <param name="time">The clock for time limits; null: the system's. See also <see cref="LeasedTime"/>.</param>
public sealed class ClusterConnector(ClusterAddress cluster, string clientId, TimeProvider? time = null)
{
    /// <summary>The time limit of calls by default.</summary>
    public static readonly TimeSpan DefaultLimit = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly SortedDictionary<int, DnsEndPoint> _known = [];
    private int _turn;

    /// <summary>The cluster that the clients call.</summary>
    public ClusterAddress Cluster => cluster;

    /// <summary>The client id of all connections.</summary>
    public string ClientId => clientId;

    /// <summary>The clock that times the calls.</summary>
    public TimeProvider Time { get; } = time ?? TimeProvider.System;

    /// <summary>The time limit of calls without one of their own.</summary>
    public TimeSpan Limit { get; init; } = DefaultLimit;

    /// <summary>The time limit for finding topics and coordinators; null: <see cref="Limit"/>.</summary>
    public TimeSpan? LookUpLimit { get; init; }

    /// <summary>See <see cref="ClusterConnection"/>.</summary>
    public bool HasFixedVersions { get; init; }

    /// <summary>Whether a disposed client leaves its connections open for some time, for the next clients of the cluster.</summary>
    public bool ReusesConnections { get; init; }

    /// <summary>Whether the brokers that the cluster has named have their turn too, after the bootstrap brokers.</summary>
    public bool AsksAllBrokers { get; init; }

    /// <summary>The broker that gets the requests which any broker can answer. Throws <see cref="IOException"/> if the cluster has no address.</summary>
    public DnsEndPoint Current
    {
        get
        {
            lock (_gate)
            {
                return Candidates() is { Count: > 0 } brokers ? brokers[_turn % brokers.Count] : throw new IOException("no broker of the cluster is known");
            }
        }
    }

    /// <summary>How many brokers take turns.</summary>
    internal int Turns
    {
        get
        {
            lock (_gate)
            {
                return Candidates().Count;
            }
        }
    }

    /// <summary>A client with its own connections. The caller disposes it.</summary>
    public ClusterClient Open() => new(this);

    /// <summary>Does work with a client of its own. If the work fails for any reason, the next work begins with another broker.</summary>
    public async Task<T> UseAsync<T>(Func<ClusterClient, Task<T>> work)
    {
        var (client, first) = (Open(), Current);
        await using (client.ConfigureAwait(false))
        {
            try
            {
                return await work(client).ConfigureAwait(false);
            }
            catch
            {
                AskAnother(first);
                throw;
            }
        }
    }

    /// <summary>The same for work without a result.</summary>
    public Task UseAsync(Func<ClusterClient, Task> work) => UseAsync<bool>(async client =>
    {
        await work(client).ConfigureAwait(false);
        return true;
    });

    /// <summary>Switches to the next broker, unless another caller has done that since this one failed.</summary>
    public void AskAnother(DnsEndPoint failed)
    {
        lock (_gate)
        {
            if (Candidates() is { Count: > 0 } brokers && brokers[_turn % brokers.Count].Equals(failed))
            {
                _turn = (_turn + 1) % brokers.Count;
            }
        }
    }

    /// <summary>A broker's address in the last metadata that had the broker; null if none had it.</summary>
    internal DnsEndPoint? AddressOf(int broker)
    {
        lock (_gate)
        {
            return _known.GetValueOrDefault(broker);
        }
    }

    /// <summary>A connection that the caller disposes.</summary>
    internal ClusterConnection Connect(DnsEndPoint broker, bool hasFixedVersions, TimeSpan? limit) =>
        new(broker.Host, broker.Port, clientId, hasFixedVersions, limit, Time)
        {
            Cluster = cluster,
            Idle = ReusesConnections ? cluster.Idle : null,
        };

    internal void Learn(MetadataResponse answer)
    {
        lock (_gate)
        {
            answer.Brokers.ForEach(broker => _known[broker.NodeId] = new(broker.Host, broker.Port));
        }
    }

    private IReadOnlyList<DnsEndPoint> Candidates() => AsksAllBrokers ? [.. cluster.Bootstrap.Union(_known.Values)] : cluster.Bootstrap;
}

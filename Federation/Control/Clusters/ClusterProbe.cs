using System.Net.Sockets;
using Federation.Clusters;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Hosting;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;

namespace Federation.Control.Clusters;

/// <summary>The kind of reason why a cluster cannot be used.</summary>
public enum ClusterFault
{
    /// <summary>It may answer later.</summary>
    Unreachable,

    /// <summary>It refuses the credential, or the credential lacks permissions.</summary>
    Denied,

    /// <summary>A server accepts the connection, but expects other settings for TLS or SASL, or is no broker.</summary>
    OtherProtocol,
}

/// <summary>What a cluster's brokers say about it. It is sent to other regions as JSON.</summary>
/// <param name="Problem">Why the cluster cannot be used; null if it can. The other members are only set without it.</param>
public sealed record ClusterFacts(string Name, string? Problem)
{
    /// <summary>The kind of <see cref="Problem"/>, while there is one.</summary>
    public ClusterFault Fault { get; init; }

    public ClusterKind Kind { get; init; }

    public string? ClusterId { get; init; }

    /// <summary>The brokers that run.</summary>
    public int Brokers { get; init; }

    /// <summary>Without the cluster's internal topics.</summary>
    public int Topics { get; init; }

    /// <summary>The partitions of <see cref="Topics"/>.</summary>
    public int Partitions { get; init; }

    /// <summary>After a check: see <see cref="FederationCommand.AddCluster.BrokerSlot"/>.</summary>
    public int? BrokerSlot { get; init; }

    /// <summary>After a check: the APIs that the region's default cluster serves to tenants, and this one does not.</summary>
    public IReadOnlyList<string> MissingApis { get; init; } = [];

    /// <summary>The note for the ledger. A cluster that does not answer keeps its last numbers.</summary>
    internal FederationCommand.NoteCluster ToNote(ClusterLoad last) =>
        new(Name, Kind, ClusterId, Problem is null ? new(Brokers, Partitions, IsReachable: true) : last with { IsReachable = false });
}

/// <summary>Asks a cluster for its kind, its id and its size. Thread-safe.</summary>
internal sealed class ClusterProbe(string name, ClusterAddress address, Clock clock)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(4);

    /// <summary>How long to wait for a broker before the next one is asked, too.</summary>
    private static readonly TimeSpan AskNextAfter = TimeSpan.FromMilliseconds(500);

    // Apache Kafka logs an error when it is asked for its kind, so the answer is kept.
    private volatile ClusterFacts? _last;

    public ClusterProbe(MemberCluster cluster, Clock clock)
        : this(cluster.Name, cluster.Address, clock)
    {
    }

    /// <summary>Does not throw if the cluster does not answer: the facts say so.</summary>
    public async Task<ClusterFacts> ReadAsync(CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(Limit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            return address.Bootstrap.Count == 0 ? new(name, "its credentials cannot be used; the log of the region's control node has the reason")
                : _last = await FirstAnswer.OfAsync(address.Bootstrap, AskAsync, static _ => { }, AskNextAfter, both.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            return late.IsCancellationRequested ? new(name, $"no answer from {address} within {Limit.TotalSeconds:0} s") : new(name, e.Message) { Fault = FaultOf(e) };
        }
    }

    private static ClusterFault FaultOf(Exception e) => BrokerFailure.IsDenied(e) ? ClusterFault.Denied
        : e.GetBaseException() is OperationCanceledException or SocketException { SocketErrorCode: not (SocketError.ConnectionReset or SocketError.Shutdown) } ? ClusterFault.Unreachable
        : ClusterFault.OtherProtocol;

    private Task<ClusterFacts> AskAsync(System.Net.DnsEndPoint broker, CancellationToken cancel) => ControlClients.For(address.At(broker), clock).UseAsync(async calls =>
    {
        var answer = await calls.MetadataAsync(null, cancel).ConfigureAwait(false);
        var topics = answer.Topics.FindAll(static topic => topic is { IsInternal: false, Name: { } known } && !TenantNames.IsKafkasOwn(known) && !known.StartsWith("__federation", StringComparison.Ordinal));
        var kind = _last is { } last && last.ClusterId == answer.ClusterId ? last.Kind
            : await calls.AskPrivateAsync<GrantLeaseRequest, GrantLeaseResponse>(broker, new(), cancel).ConfigureAwait(false) is null ? ClusterKind.ApacheKafka
            : ClusterKind.Federation;
        return new ClusterFacts(name, Problem: null)
        {
            Kind = kind, ClusterId = answer.ClusterId, Brokers = answer.Brokers.Count, Topics = topics.Count, Partitions = topics.Sum(static topic => topic.Partitions.Count),
        };
    });
}

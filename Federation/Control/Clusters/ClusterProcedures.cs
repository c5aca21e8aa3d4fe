using System.Net;
using Federation.Clusters;
using Federation.Control.Moves;
using Federation.Core.ApacheKafka;
using Federation.Core.ClusterCalls;
using Federation.Core.RegionControl;
using Hosting;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;

namespace Federation.Control.Clusters;

/// <summary>A procedure that calls a cluster, and passes its result to an action.</summary>
internal delegate IEnumerable<RegionCall> ClusterProcedure<T>(RegionMachine machine, Action<T> result);

/// <summary>Lets asynchronous code await procedures that call a cluster. If one fails, they throw <see cref="IOException"/>.</summary>
internal static class ClusterProcedures
{
    /// <summary>Runs a procedure.</summary>
    /// <param name="carryOut">Returns the results of its calls.</param>
    public static async Task<T> RunAsync<T>(
        ClusterProcedure<T> procedure, Func<RegionCall, CancellationToken, Task<object?>> carryOut, Clock clock, CancellationToken cancel)
    {
        T result = default!;
        await RegionDriver.RunAsync(machine => procedure(machine, value => result = value), null, carryOut, clock, cancel)
            .ConfigureAwait(false);
        return result;
    }

    /// <summary>Runs a procedure whose only effect is <see cref="KafkaCall"/>, over a client's connections.</summary>
    public static Task<T> RunAsync<T>(this ClusterClient client, ClusterProcedure<T> procedure, CancellationToken cancel) => RunAsync(
        procedure,
        async (call, end) => await KafkaBrokers.SendAsync(client, (KafkaCall)call, end).ConfigureAwait(false),
        new Clock(client.Time),
        cancel);

    /// <summary>See <see cref="PartitionFetch"/>.</summary>
    public static Task<FetchResponse> FetchAsync(
        this ClusterClient client, DnsEndPoint leader, FetchRequest fetch, CancellationToken cancel, TimeSpan? timeout = null) =>
        client.RunAsync<FetchResponse>((machine, result) => PartitionFetch.Run(machine, leader, fetch, result, timeout), cancel);
}

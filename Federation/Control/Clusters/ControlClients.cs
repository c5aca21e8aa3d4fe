using Hosting;
using Protocol.Transport.Clusters;

namespace Federation.Control.Clusters;

/// <summary>The clients with which control calls the brokers of a cluster.</summary>
internal static class ControlClients
{
    /// <summary>The client id of all connections from control to brokers.</summary>
    public const string ClientId = "federation-control";

    /// <param name="limit">The time limit of calls without one of their own; null: <see cref="ClusterConnector.DefaultLimit"/>.</param>
    public static ClusterConnector For(ClusterAddress cluster, Clock clock, TimeSpan? limit = null) =>
        new(cluster, ClientId, clock.Provider) { Limit = limit ?? ClusterConnector.DefaultLimit, ReusesConnections = true };
}

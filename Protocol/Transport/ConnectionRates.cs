namespace Protocol.Transport;

/// <summary>How fast a server begins to serve new connections, like the limits for a listener and for an IP address in KIP-612. Further clients wait.</summary>
/// <param name="PerSecond">New connections in a second; at least 1.</param>
/// <param name="PerSecondAndAddress">New connections in a second from one IP address; at least 1.</param>
/// <param name="Burst">New connections that are served at once after a quiet time; at least 1.</param>
public sealed record ConnectionRates(int PerSecond, int PerSecondAndAddress, int Burst);

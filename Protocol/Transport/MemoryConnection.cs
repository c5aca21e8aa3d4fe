using System.Net;
using System.Security.Cryptography.X509Certificates;

namespace Protocol.Transport;

/// <summary>Connects a client to a server in the same process. Throws <see cref="IOException"/> if the server has stopped.</summary>
public delegate MemoryConnection MemoryListener(MemoryClient client);

/// <summary>A client in the server's process, which acts for a client on the network.</summary>
/// <param name="Address">The address that the server sees.</param>
/// <param name="Certificate">The certificate that the server sees. The caller has verified it.</param>
public sealed record MemoryClient(IPAddress Address, string ClientId, X509Certificate2? Certificate = null)
{
    /// <summary>A credential that only clients in the server's process can use; null for none.</summary>
    public string? Pass { get; init; }
}

/// <summary>What a server knows about the client of a connection.</summary>
/// <param name="Tenant">Null while the client has not signed in.</param>
/// <param name="Refusal">Why the server does not serve the client; null if it does.</param>
/// <param name="IsOverQuota">Whether the reason is a quota for connections, and not the client's credential.</param>
public readonly record struct ClientStatus(string? Tenant, string? Principal, string? Refusal = null, bool IsOverQuota = false);

/// <summary>A connection without a socket. The server treats it like any other. Thread-safe.</summary>
public sealed class MemoryConnection(FrameClient client, IConnectionHandler server)
{
    /// <summary>The client's end. Its owner disposes it.</summary>
    public FrameClient Client => client;

    /// <summary>What the server knows about the client. The Kafka protocol does not tell that.</summary>
    public ClientStatus Status => server.Status;
}

using System.Net;
using System.Security.Cryptography;
using System.Text;

namespace Federation.Core.Tenancy.Authentication;

/// <summary>
/// Carries a client's address to the schema registry, for ACLs. A request may pass several processes and regions, and clients can connect
/// to some of them. So the first one signs the address with the federation's secret. Clients never see the header.
/// </summary>
public static class ClientAddress
{
    /// <summary>The name of the header.</summary>
    public const string Header = "Federation-Client";

    /// <summary>The header to pass on: the received one if a process of the federation has written it, and else one for the peer.</summary>
    /// <param name="peer">The other end of the connection; null if it is unknown.</param>
    public static string HeaderOf(ReadOnlySpan<byte> secret, IPAddress? peer, string? received = null)
    {
        if (received is not null && !secret.IsEmpty && CryptographicOperations.FixedTimeEquals(
            Encoding.UTF8.GetBytes(received), Encoding.UTF8.GetBytes(Sign(secret, HostIn(received)))))
        {
            return received;
        }

        return Sign(secret, $"{(peer is { IsIPv4MappedToIPv6: true } ? peer.MapToIPv4() : peer ?? IPAddress.None)}");
    }

    /// <summary>The address in a result of <see cref="HeaderOf"/>, as ACLs name it.</summary>
    public static string HostIn(string header) => header.Split(' ', 2)[0];

    private static string Sign(ReadOnlySpan<byte> secret, string host) =>
        $"{host} {Convert.ToHexStringLower(HMACSHA256.HashData(secret, Encoding.UTF8.GetBytes($"client-address/{host}")))}";
}

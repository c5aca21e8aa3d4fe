using System.Net;
using Kernel;

namespace Protocol.Transport.Connections;

/// <summary>Counts connections by the IP addresses of their clients. Not thread-safe.</summary>
internal sealed class AddressCounts
{
    private readonly Dictionary<IPAddress, int> _counts = [];

    /// <summary>The connections of all addresses.</summary>
    public int Total { get; private set; }

    /// <summary>Whether the address has so many connections that it gets no more while the server is short of room.</summary>
    public bool HasMany(IPAddress address) => _counts.GetValueOrDefault(address) >= Limits.ManyConnectionsPerAddress;

    /// <param name="change">1 for a new connection, -1 for one that no longer counts.</param>
    public void Add(IPAddress address, int change)
    {
        Total += change;
        if (_counts.GetValueOrDefault(address) + change is > 0 and var count)
        {
            _counts[address] = count;
        }
        else
        {
            _counts.Remove(address);
        }
    }
}

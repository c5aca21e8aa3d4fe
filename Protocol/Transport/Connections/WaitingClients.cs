using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Net;

namespace Protocol.Transport.Connections;

/// <summary>
/// The clients of one listener that have connected and are not served yet. Decides which one is next, and when. Addresses take turns, so a client waits for at most one
/// client of each other address. It reads no clock: all times are timestamps of <see cref="Stopwatch"/>. The <see cref="Acceptor"/> owns it.
/// </summary>
internal sealed class WaitingClients<T>(ConnectionRates rates)
{
    /// <summary>The queue holds as many clients as the rate admits in this time, for each address and in total. This limits the sockets that a flood can occupy.</summary>
    public const int MaxWaitSeconds = 60;

    /// <summary>Addresses without waiting clients are removed when there are at least this many addresses.</summary>
    private const int FewAddresses = 64;

    private readonly Pace _all = new(rates.PerSecond, rates.Burst);
    private readonly Dictionary<IPAddress, Source> _sources = [];

    // Each address with waiting clients, once, by the time from which its first client may be served.
    private readonly PriorityQueue<Source, (long From, long Number)> _line = new();
    private long _lastNumber;
    private int _removeAt = FewAddresses;

    /// <summary>How many clients wait.</summary>
    public int Count { get; private set; }

    /// <summary>When the next client may be served; null if none waits.</summary>
    public long? NextTurn => _line.TryPeek(out _, out var first) ? Math.Max(first.From, _all.NextTurn) : null;

    /// <summary>How many addresses it remembers.</summary>
    public int AddressCount => _sources.Count;

    /// <summary>Whether a client from this address waits.</summary>
    public bool HasClientFrom(IPAddress address) => _sources.TryGetValue(address, out var source) && source.Clients.Count > 0;

    /// <summary>Adds a client. Returns false if too many clients wait, from its address or from all addresses.</summary>
    public bool TryAdd(IPAddress address, T client, long now)
    {
        if (!_sources.TryGetValue(address, out var source))
        {
            RemoveQuietAddresses(now);
            _sources[address] = source = new(new(rates.PerSecondAndAddress, rates.Burst));
        }

        // For an address without waiting clients, the total limit is twice as high, so that a flood from some addresses does not keep out the others.
        var room = (long)rates.PerSecond * MaxWaitSeconds * (source.Clients.Count == 0 ? 2 : 1);
        if (Count >= room || source.Clients.Count >= (long)rates.PerSecondAndAddress * MaxWaitSeconds)
        {
            return false;
        }

        source.Clients.Enqueue(client);
        Count++;
        if (source.Clients.Count == 1)
        {
            LineUp(source, now);
        }

        return true;
    }

    /// <summary>Gets the next client if it may be served now. It stays in line until <see cref="RemoveNext"/>.</summary>
    public bool TryPeek(long now, [MaybeNullWhen(false)] out T client)
    {
        client = default;
        return NextTurn <= now && _line.Peek().Clients.TryPeek(out client);
    }

    /// <summary>Removes the client that <see cref="TryPeek"/> has returned.</summary>
    /// <param name="isServed">False for a client that has given up. It uses no turn: otherwise clients that connect again and again could fill the line for ever.</param>
    public void RemoveNext(long now, bool isServed)
    {
        var source = _line.Dequeue();
        source.Clients.Dequeue();
        Count--;
        if (isServed)
        {
            _all.TakeTurn(now);
            source.Pace.TakeTurn(now);
        }

        if (source.Clients.Count > 0)
        {
            LineUp(source, now);
        }
    }

    /// <summary>Removes all clients and returns them.</summary>
    public List<T> TakeAll()
    {
        List<T> clients = [.. _sources.Values.SelectMany(static source => source.Clients)];
        _sources.Clear();
        _line.Clear();
        Count = 0;
        return clients;
    }

    private void LineUp(Source source, long now) => _line.Enqueue(source, (Math.Max(now, source.Pace.NextTurn), ++_lastNumber));

    private void RemoveQuietAddresses(long now)
    {
        if (_sources.Count < _removeAt)
        {
            return;
        }

        foreach (var (address, source) in _sources)
        {
            if (source.Clients.Count == 0 && source.Pace.IsQuiet(now))
            {
                _sources.Remove(address);
            }
        }

        _removeAt = Math.Max(FewAddresses, 2 * _sources.Count);
    }

    private sealed record Source(Pace Pace)
    {
        public Queue<T> Clients { get; } = new();
    }
}

using System.Collections.Concurrent;
using System.Net;
using SchemaRegistry.Serdes;

namespace Federation.Bridge.Sessions;

/// <summary>What the sessions of one tenant share. If it is used up, only this tenant's requests wait. Thread-safe.</summary>
internal sealed class TenantShare(string tenant, MemoryBudget memory, MemoryBudget calls, MemoryBudget polls)
{
    /// <summary>An identity provider can name any number of principals.</summary>
    private const int MaxCatalogs = 64;

    private readonly ConcurrentDictionary<string, SchemaCatalog> _catalogs = new(StringComparer.Ordinal);
    private int _sessions;

    /// <summary>The memory for requests and answers.</summary>
    public MemoryBudget Memory => memory;

    /// <summary>The memory that the servers need for open requests and streams, whatever these do.</summary>
    public MemoryBudget Calls => calls;

    /// <summary>The memory for the answers to fetches that wait for records. One write can end all of them at once.</summary>
    public MemoryBudget Polls => polls;

    /// <summary>Taken while a record is converted with a schema. The size of the result is not known before.</summary>
    public SemaphoreSlim ConversionTurns { get; } = new((int)Math.Max(1, memory.Headroom / (2 * Kernel.Limits.MaxConvertedBytes)));

    /// <summary>Taken while a record batch is decompressed that needs much memory.</summary>
    public SemaphoreSlim LargeBatchTurn { get; } = new(1, 1);

    public int Sessions => Volatile.Read(ref _sessions);

    /// <summary>Returns the new number of sessions.</summary>
    public int CountSession(int change) => Interlocked.Add(ref _sessions, change);

    /// <summary>Principals have different rights at the registry, so each has a cache of its own.</summary>
    /// <param name="principal">Null for clients without a credential.</param>
    /// <param name="address">Null if the rights do not depend on the client's address.</param>
    public SchemaCatalog SchemasOf(string? principal, IPAddress? address, BridgeServices services)
    {
        var key = principal is null ? "" : $"{address} {principal}";
        if (_catalogs.TryGetValue(key, out var known))
        {
            return known;
        }

        if (_catalogs.Count >= MaxCatalogs)
        {
            _catalogs.Clear();
        }

        return _catalogs.GetOrAdd(key, _ => new(services.Registry.For(tenant, principal, address), services.Options.Clock.Provider));
    }
}

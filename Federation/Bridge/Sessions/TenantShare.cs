using System.Collections.Concurrent;
using Protocol.Transport;
using SchemaRegistry.Serdes;

namespace Federation.Bridge.Sessions;

/// <summary>What the sessions of one tenant share. If it is used up, only this tenant's requests wait. Thread-safe.</summary>
internal sealed class TenantShare(string tenant, FrameMemory memory)
{
    /// <summary>An identity provider can name any number of principals.</summary>
    private const int MaxCatalogs = 64;

    private readonly ConcurrentDictionary<string, SchemaCatalog> _catalogs = new(StringComparer.Ordinal);
    private int _sessions;

    /// <summary>The memory for requests and answers.</summary>
    public FrameMemory Memory => memory;

    /// <summary>Taken while a record batch is decompressed that needs much memory.</summary>
    public SemaphoreSlim LargeBatchTurn { get; } = new(1, 1);

    public int Sessions => Volatile.Read(ref _sessions);

    /// <summary>Returns the new number of sessions.</summary>
    public int CountSession(int change) => Interlocked.Add(ref _sessions, change);

    /// <summary>Principals have different rights at the registry, so each has a cache of its own.</summary>
    /// <param name="principal">Null for clients without a credential.</param>
    public SchemaCatalog SchemasOf(string? principal, BridgeServices services)
    {
        var key = principal is null ? "" : $":{principal}";
        if (_catalogs.TryGetValue(key, out var known))
        {
            return known;
        }

        if (_catalogs.Count >= MaxCatalogs)
        {
            _catalogs.Clear();
        }

        return _catalogs.GetOrAdd(key, _ => new(services.Registry.For(tenant, principal), services.Options.Clock.Provider));
    }
}

using System.Collections.Concurrent;
using System.Collections.Immutable;
using Federation.Core.Homes;

namespace Federation.Clusters;

/// <summary>
/// Stops the writes of one process to topics whose brokers cannot refuse them: see <see cref="FederatedTopic.IsFencedByGateways"/>. A writer calls <see cref="Enter"/>, then
/// asks <see cref="IsFenced"/>, and leaves when the broker has answered. So once <see cref="SettledVersion"/> has reached a fence, no further write of this process is
/// acknowledged, and the topic's end offsets cover all earlier ones. Thread-safe.
/// </summary>
public sealed class WriteFence(IFederationView ledger)
{
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, Writers> _present = new(StringComparer.Ordinal);

    // The writers that had entered before a fence, with the last version without it.
    private readonly List<(Writers Writers, long Version)> _earlier = [];
    private volatile Fences _fences = new(FederationImage.Empty, [], []);

    /// <summary>The highest version of the ledger whose fences no write in flight can pass.</summary>
    public long SettledVersion
    {
        get
        {
            lock (_gate)
            {
                var image = ledger.Image;
                Update(image);
                _earlier.RemoveAll(static earlier => !earlier.Writers.IsAny);
                return _earlier.Select(static earlier => earlier.Version).Append(image.Version).Min();
            }
        }
    }

    /// <summary>Whether any topic is fenced.</summary>
    public bool IsAny => !Present.Names.IsEmpty;

    private Fences Present
    {
        get
        {
            if (_fences is var fences && ReferenceEquals(fences.Image.Topics, ledger.Image.Topics))
            {
                return fences;
            }

            lock (_gate)
            {
                return Update(ledger.Image);
            }
        }
    }

    /// <summary>Notes a write of a tenant. Dispose the result when it has ended.</summary>
    public Pass Enter(string tenant)
    {
        // Only a writer that is counted with the present ones is waited for at the next fence.
        while (true)
        {
            var writers = _present.GetOrAdd(tenant, static _ => new());
            writers.Add(1);
            if (_present.GetValueOrDefault(tenant) == writers)
            {
                return new(writers);
            }

            writers.Add(-1);
        }
    }

    /// <summary>Whether writes to a topic must be refused now. Finds it by its qualified name or, if that is empty, by its id on any cluster.</summary>
    public bool IsFenced(string name, Guid id = default) => name.Length > 0 ? Present.Names.Contains(name) : Present.Ids.Contains(id);

    private Fences Update(FederationImage image)
    {
        var (seen, names, ids) = _fences;
        foreach (var (name, before, after) in image.TopicsChangedSince(seen))
        {
            if (names.Contains(name))
            {
                (names, ids) = (names.Remove(name), ids.Except(before!.Ids));
            }

            if (after?.IsFencedByGateways() == true)
            {
                (names, ids) = (names.Add(name), ids.Union(after.Ids));
                if (_present.TryRemove(after.Tenant.Name, out var writers))
                {
                    _earlier.Add((writers, seen.Version));
                }
            }
        }

        return _fences = new(image, names, ids);
    }

    /// <summary>One write in flight.</summary>
    public readonly struct Pass : IDisposable
    {
        private readonly Writers? _writers;

        internal Pass(Writers writers) => _writers = writers;

        public void Dispose() => _writers?.Add(-1);
    }

    internal sealed class Writers
    {
        private int _count;

        public bool IsAny => Volatile.Read(ref _count) > 0;

        public void Add(int count) => Interlocked.Add(ref _count, count);
    }

    private sealed record Fences(FederationImage Image, ImmutableHashSet<string> Names, ImmutableHashSet<Guid> Ids);
}

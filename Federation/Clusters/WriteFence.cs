using System.Collections.Concurrent;
using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;

namespace Federation.Clusters;

/// <summary>
/// Stops the writes of one process to topics whose brokers cannot refuse them: see <see cref="FederatedTopic.IsFencedByGateways"/> and <see cref="TenantMove.IsHeld"/>.
/// A writer calls <see cref="Enter"/>, then
/// asks <see cref="IsFenced"/>, and leaves when the broker has answered. So once <see cref="SettledVersion"/> has reached a fence, no further write of this process is
/// acknowledged, and the topic's end offsets cover all earlier ones. Thread-safe.
/// </summary>
public sealed class WriteFence(IFederationView ledger)
{
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, Writers> _present = new(StringComparer.Ordinal);

    // The writers that had entered before a fence, with the last version without it.
    private readonly List<(Writers Writers, long Version)> _earlier = [];
    private volatile Fences _fences = new(FederationImage.Empty, [], [], []);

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

    /// <summary>What the same writers have to pass for rpo.max and automatic failover. It is set before they start.</summary>
    internal WriteGuards.WriteGuard? Guard { get; set; }

    /// <summary>Whether any topic is fenced.</summary>
    public bool IsAny => Present is not { Names.IsEmpty: true, Held.IsEmpty: true };

    private Fences Present
    {
        get
        {
            if ((_fences, ledger.Image) is var (fences, image) && ReferenceEquals(fences.Image.Topics, image.Topics) && ReferenceEquals(fences.Image.MovedTenants, image.MovedTenants))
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
    public bool IsFenced(string name, Guid id = default) => Present is var (_, names, ids, held)
        && ((name.Length > 0 ? names.Contains(name) : ids.Contains(id)) || held.Contains(name.Length > 0 ? (name, default) : ("", id)));

    private Fences Update(FederationImage image)
    {
        var (seen, names, ids, held) = _fences;
        foreach (var (name, before, after) in image.TopicsChangedSince(seen))
        {
            if (names.Contains(name))
            {
                (names, ids) = (names.Remove(name), ids.Except(before!.Ids));
            }

            if (after?.IsFencedByGateways() == true)
            {
                (names, ids) = (names.Add(name), ids.Union(after.Ids));
                AwaitWriters(after.Tenant.Name);
            }
        }

        if (!ReferenceEquals(seen.MovedTenants, image.MovedTenants))
        {
            // The hold may have ended and begun again between two images.
            var switching = image.MovedTenants.Values.Where(static known => known.Move?.IsHeld() == true).ToList();
            switching.FindAll(known => seen.MoveOf(known.Region, known.Tenant.Name)?.Step != known.Move!.Step).ForEach(known => AwaitWriters(known.Tenant.Name));
            var homes = switching.SelectMany(known => image.TopicsOf(known.Tenant).Where(topic => topic.Home == known.Region));
            held = [.. homes.SelectMany(static topic => topic.Ids.Select(static id => ("", id)).Append((topic.ClusterName, default)))];
        }

        return _fences = new(image, names, ids, held);

        void AwaitWriters(string tenant)
        {
            if (_present.TryRemove(tenant, out var writers))
            {
                _earlier.Add((writers, seen.Version));
            }
        }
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

    /// <param name="Held">The federated topics whose homes hold their tenants' writes, each by its name and by its ids. Other regions forward writes to them.</param>
    private sealed record Fences(FederationImage Image, ImmutableHashSet<string> Names, ImmutableHashSet<Guid> Ids, ImmutableHashSet<(string Name, Guid Id)> Held);
}

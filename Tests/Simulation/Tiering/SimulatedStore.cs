using Broker.Stores;

namespace Tests.Simulation.Tiering;

/// <summary>An object store that is slow or down, loses responses, carries out requests long after they have failed, and stores or returns wrong bytes.</summary>
internal sealed class SimulatedStore(SimulatedWorld world)
{
    private const int MaxLateMs = 4_000;

    // What was last written under each key.
    private readonly Dictionary<string, StoredObject> _intact = [];
    private long _versions;

    public SortedDictionary<string, StoredObject> Objects { get; } = new(StringComparer.Ordinal);

    /// <summary>Which part of the requests fails in each way.</summary>
    public double Faults { get; set; }

    public int MaxDelayMs { get; set; } = 20;

    public long DownUntilMs { get; set; }

    /// <summary>Gets the keys of each deletion, just before it is carried out.</summary>
    public Action<IReadOnlyList<string>>? Deleting { get; set; }

    /// <summary>The store as one process uses it.</summary>
    /// <param name="deliver">Runs an action in that process, unless it has ended.</param>
    public IObjectStore For(Action<Action> deliver) => new Client(this, deliver);

    /// <summary>Changes a byte of an object, or deletes it.</summary>
    public void Damage(string key)
    {
        if (world.Random.Chance(0.5))
        {
            Objects.Remove(key);
        }
        else
        {
            Objects[key] = Objects[key] with { Content = Flipped(Objects[key].Content) };
        }
    }

    /// <summary>An operator undoes the damage to an object, with the bucket's versions.</summary>
    public void PutBack(string key) => Objects[key] = _intact[key];

    private byte[] Flipped(ReadOnlySpan<byte> content)
    {
        var copy = content.ToArray();
        if (copy.Length > 0)
        {
            copy[world.Random.Next(copy.Length)] ^= (byte)(1 + world.Random.Next(255));
        }

        return copy;
    }

    private byte[] Transferred(byte[] content) => world.Random.Chance(Faults) ? Flipped(content) : content;

    private string Put(string key, byte[] content) => (Objects[key] = _intact[key] = new(content, $"{++_versions}")).Version;

    /// <summary>The task completes on the simulation's thread, so the production code continues there.</summary>
    /// <param name="mayBeSlow">Whether the request may succeed after other leaders have come and gone.</param>
    private Task<T> Call<T>(Action<Action> deliver, Func<T> serve, bool mayBeSlow = false)
    {
        var result = new TaskCompletionSource<T>();
        world.After(1 + world.Random.Next(mayBeSlow && world.Random.Chance(5 * Faults) ? MaxLateMs : MaxDelayMs), () =>
        {
            var isRefused = world.NowMs < DownUntilMs || world.Random.Chance(Faults);
            var isLate = !isRefused && world.Random.Chance(Faults);
            var value = isRefused || isLate ? default : serve();
            if (isLate)
            {
                world.After(world.Random.Next(MaxLateMs), () => serve());
            }

            var fails = isRefused || isLate || world.Random.Chance(Faults);
            world.After(1 + world.Random.Next(MaxDelayMs), () => deliver(() =>
            {
                if (fails)
                {
                    result.SetException(new IOException("the store does not answer"));
                }
                else
                {
                    result.SetResult(value!);
                }
            }));
        });
        return result.Task;
    }

    private sealed class Client(SimulatedStore store, Action<Action> deliver) : IObjectStore
    {
        public Task<StoredObject?> GetAsync(string key, CancellationToken cancel) =>
            store.Call(deliver, () => store.Objects.GetValueOrDefault(key) is { } found ? found with { Content = store.Transferred(found.Content) } : null);

        public async Task<bool> ReadAsync(string key, long position, Memory<byte> destination, CancellationToken cancel)
        {
            if (await store.Call(deliver, () => store.Objects.GetValueOrDefault(key)?.Content) is not { } content || content.Length < position + destination.Length)
            {
                return false;
            }

            store.Transferred(content[(int)position..((int)position + destination.Length)]).CopyTo(destination);
            return true;
        }

        public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancel)
        {
            var bytes = store.Transferred(content.ToArray());
            return store.Call(deliver, () => store.Put(key, bytes));
        }

        public Task<string?> ReplaceAsync(string key, ReadOnlyMemory<byte> content, string? version, CancellationToken cancel) =>
            store.Call(deliver, () => store.Objects.GetValueOrDefault(key)?.Version == version ? store.Put(key, content.ToArray()) : null);

        public Task<IReadOnlyList<string>> ListAsync(string prefix, CancellationToken cancel) => store.Call<IReadOnlyList<string>>(deliver, () => [.. Below(prefix)], mayBeSlow: true);

        public Task<IReadOnlyList<string>> ListFoldersAsync(string prefix, CancellationToken cancel) => store.Call<IReadOnlyList<string>>(
            deliver, () => [.. Below(prefix).Select(key => key[..(key.IndexOf('/', prefix.Length) + 1)]).Where(static folder => folder.Length > 0).Distinct()]);

        public Task DeleteAsync(IReadOnlyList<string> keys, CancellationToken cancel) => store.Call(deliver, () =>
        {
            store.Deleting?.Invoke(keys);
            return keys.Count(store.Objects.Remove);
        });

        public void Dispose()
        {
        }

        private IEnumerable<string> Below(string prefix) => store.Objects.Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal));
    }
}

using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.WriteGuards;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Clusters.WriteGuards;

/// <summary>
/// Enforces rpo.max and the lease for the writes of one process to homes on Apache Kafka, whose brokers know neither. A writer asks
/// before it sends records, and calls <see cref="ConfirmAsync"/> before it reports success. Thread-safe.
/// </summary>
internal sealed class WriteGuard(IFederationView ledger, IHomeLinks links, Clock clock) : IDisposable
{
    /// <summary>How long commits and Federation's own writers wait for mirrors.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    private const string HasMoved = "the topic has got another home, which may lack the records";
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(200);

    private readonly Instant _startedAt = clock.Monotonic;
    private readonly ConcurrentDictionary<RegionId, HeldLeases> _leases = new();
    private readonly ConcurrentDictionary<(HomeTerm Term, int Partition), string> _stalled = new();
    private readonly ConditionalWeakTable<FederatedTopic, Owners> _owners = [];
    private volatile GuardedTopics _topics = GuardedTopics.None;
    private volatile LinkLayout _layout = LinkLayout.Empty;
    private volatile bool _isDisposed;

    /// <summary>Returns whether this process has got the changes of the ledger that were made before it started.</summary>
    public Func<bool> HasCaughtUp { get; init; } = static () => true;

    /// <summary>
    /// Why no commit may be sent now; null if it may. A process that has just started may not know of a failover, and a commit cannot be
    /// taken back in the transaction's other topics. The wait has a limit, because regions also work while the ledger is unreachable.
    /// </summary>
    public string? WhyCommitsWait => HasCaughtUp() || clock.Monotonic - _startedAt >= DefaultTimeout ? null
        : "the gateway has just started, and does not know yet whether the transaction's topics have failed over";

    /// <summary>The topics that may need it, according to the present ledger.</summary>
    public GuardedTopics Topics
    {
        get
        {
            var known = _topics;
            var present = known.Follow(ledger.Image);
            return ReferenceEquals(known, present) ? known : _topics = present;
        }
    }

    /// <summary>What to wait for before <see cref="WhyNoLease"/>; null for nothing. A lost region must not delay other writes.</summary>
    public Task? FetchLease(FederatedTopic topic) =>
        WhyNoLease(topic) is not null && LeasesOf(topic) is { MayAnswer: true } leases ? leases.CoversAsync(HomeTerm.Of(topic)) : null;

    /// <summary>Why nothing may be written to a topic now; null if this process has its lease, or needs none.</summary>
    public string? WhyNoLease(FederatedTopic topic) => !NeedsLease(topic) || LeasesOf(topic).Covers(HomeTerm.Of(topic)) ? null
        : $"the topic has automatic failover, and its home {topic.Home} has no lease, or its link does not answer";

    /// <summary>
    /// Why a partition takes no more records; null if it does. After a timeout, producers send their records again and again, and without
    /// idempotence each attempt would be stored.
    /// </summary>
    public string? WhyStalled(FederatedTopic topic, int partition) => _stalled.GetValueOrDefault((HomeTerm.Of(topic), partition));

    /// <summary>Waits until records that Apache Kafka has stored may be acknowledged.</summary>
    /// <param name="topic">As it was when the records were sent.</param>
    /// <param name="region">Where they were sent.</param>
    /// <param name="ends">By partition: the offset after the last record; 0 if only the lease matters.</param>
    public async Task<WriteVerdict> ConfirmAsync(FederatedTopic topic, RegionId region, Dictionary<int, long> ends, TimeSpan timeout)
    {
        var term = HomeTerm.Of(topic);
        if (topic.Home != region)
        {
            return new([.. ends.Keys], HasMoved);
        }

        var verdict = await AwaitCopiesAsync(topic, ends, timeout).ConfigureAwait(false);
        if (verdict.Waiting.Where(partition => _stalled.TryAdd((term, partition), verdict.Reason!)).ToList() is { Count: > 0 } stalled)
        {
            _ = ResumeAsync(topic, stalled.ToDictionary(static partition => partition, partition => ends[partition]));
        }

        // This comes last, because the lease may have ended during the wait, or while the process was frozen.
        if (term.TopicIn(ledger.Image, topic.ClusterName) is not { } present)
        {
            return new([.. ends.Keys], HasMoved);
        }

        await (FetchLease(present) ?? Task.CompletedTask).ConfigureAwait(false);
        return WhyNoLease(present) is { } why ? new([.. ends.Keys], why) : verdict;
    }

    /// <summary>Guards a write of Federation's own to a topic's home. Throws <see cref="IOException"/> if it must not count.</summary>
    /// <param name="endOf">The offset after the last record; null if the write has failed.</param>
    public async Task<T> WriteAsync<T>(string name, int partition, Func<Task<T>> write, Func<T, long?> endOf)
    {
        if (Topics.Find(name) is not { } topic || !topic.IsOnKafka(topic.Home))
        {
            return await write().ConfigureAwait(false);
        }

        await (FetchLease(topic) ?? Task.CompletedTask).ConfigureAwait(false);
        if ((WhyNoLease(topic) ?? WhyStalled(topic, partition)) is { } refusal)
        {
            throw new IOException($"topic {topic.Name} accepts no records: {refusal}");
        }

        var result = await write().ConfigureAwait(false);
        var verdict = endOf(result) is { } end
            ? await ConfirmAsync(topic, topic.Home, new() { [partition] = end }, DefaultTimeout).ConfigureAwait(false)
            : WriteVerdict.Allowed;
        return verdict.Reason is { } why ? throw new IOException($"a failover of topic {topic.Name} may lose the records: {why}") : result;
    }

    public void Dispose() => _isDisposed = true;

    private static bool NeedsLease(FederatedTopic topic) => topic.IsOnKafka(topic.Home) && HomeTask.OfHome(topic).NeedsLease;

    private HeldLeases LeasesOf(FederatedTopic topic) => _leases.GetOrAdd(topic.Home, home => new(home, ledger, links, clock));

    /// <summary>Lets each stalled partition take records again when the mirrors have caught up.</summary>
    private async Task ResumeAsync(FederatedTopic topic, Dictionary<int, long> ends)
    {
        while (ends.Count > 0)
        {
            var verdict = await AwaitCopiesAsync(topic, ends, TimeSpan.Zero).ConfigureAwait(false);
            foreach (var partition in ends.Keys.Except(verdict.Reason == HasMoved ? [] : verdict.Waiting).ToList())
            {
                ends.Remove(partition);
                _stalled.TryRemove((HomeTerm.Of(topic), partition), out _);
            }
        }
    }

    /// <summary>Asks at least once. Each attempt uses the present settings and link processes.</summary>
    private async Task<WriteVerdict> AwaitCopiesAsync(FederatedTopic sent, Dictionary<int, long> ends, TimeSpan timeout)
    {
        var deadline = clock.Monotonic + timeout;
        IReadOnlyList<int> waiting = [.. ends.Keys.Where(partition => ends[partition] > 0)];
        while (!_isDisposed && ledger.Image is var image && HomeTerm.Of(sent).TopicIn(image, sent.ClusterName) is { } topic)
        {
            if (!RpoRules.Applies(topic.Configs))
            {
                return WriteVerdict.Allowed;
            }

            var asked = waiting.GroupBy(partition => SenderOf(image, topic, partition))
                .Select(some => AskAsync(some.Key, topic, some.ToDictionary(static partition => partition, partition => ends[partition])));
            var verdict = WriteVerdict.Join(await Task.WhenAll(asked).ConfigureAwait(false));
            waiting = verdict.Waiting;
            if (waiting.Count == 0 || clock.Monotonic >= deadline)
            {
                return verdict;
            }
        }

        return new(waiting, HasMoved);
    }

    private async Task<WriteVerdict> AskAsync(Uri? process, FederatedTopic topic, Dictionary<int, long> ends)
    {
        try
        {
            var address = process ?? throw new IOException("its address is not known");
            return await links.AwaitCopiesAsync(address, topic, ends).ConfigureAwait(false);
        }
        catch (IOException)
        {
            // Tenants get this text, so it has no addresses.
            await Task.Delay(RetryAfter, clock.Provider).ConfigureAwait(false);
            return new([.. ends.Keys], $"the topic has rpo.max, and the link of {topic.Home} does not confirm the records");
        }
    }

    /// <summary>The link process that sends a partition to all its mirrors.</summary>
    private Uri? SenderOf(FederationImage image, FederatedTopic topic, int partition)
    {
        var layout = _layout = _layout.Follow(image);
        if (!_owners.TryGetValue(topic, out var owners) || owners.Layout != layout)
        {
            var addresses = layout.OwnersOf(topic.Home, topic)?.Select(name => LinkRules.AddressOf(image, topic.Home.Name, name));
            _owners.AddOrUpdate(topic, owners = new(layout, addresses?.ToArray()));
        }

        return owners.Addresses is { } all ? all[partition % all.Length] : links.LinkOf(topic.Home);
    }

    private sealed record Owners(LinkLayout Layout, Uri?[]? Addresses);
}

using Federation.Clusters.WriteGuards;
using Federation.Core.Homes;
using Federation.Core.WriteGuards;
using Federation.Mirror.WriteGuards;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Time.Testing;

namespace Tests.Unit.WriteGuards;

/// <summary>A process's guard and the home's link, without a network between them.</summary>
public sealed class WriteGuardTests : IHomeLinks, IDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly KafkaLedger _ledger = new();
    private readonly Clock _clock;
    private readonly CopyWaits _copies;
    private readonly RenewedLeases _leases;
    private readonly WriteGuard _guard;
    private TimeSpan _answerDelay;

    public WriteGuardTests()
    {
        _clock = new(_time);
        (_copies, _leases, _guard) = (new(_ledger, _clock), new(_clock), new(_ledger, this, _clock));
    }

    private HomeTerm Term => HomeTerm.Of(_ledger.Orders);

    [Fact]
    public async Task A_write_counts_when_a_mirror_of_this_home_has_all_its_records()
    {
        _ledger.SetRpo("0");
        Copied(Term, 4);
        Copied(Term with { Since = 9 }, 100);
        var write = ConfirmAsync(5);
        Assert.False(write.IsCompleted);
        Copied(Term, 5);
        Assert.Empty((await write).Waiting);
    }

    [Fact]
    public async Task Without_a_mirror_producers_pause_then_wait_and_then_are_refused()
    {
        _ledger.SetRpo("4s");
        Assert.Empty((await ConfirmAsync(1)).Waiting);
        _time.Advance(TimeSpan.FromSeconds(2.5));
        Assert.Equal(0.5, (await ConfirmAsync(2)).Pause.TotalSeconds, precision: 3);
        Assert.Empty(_copies.Findings());

        _time.Advance(TimeSpan.FromSeconds(2));
        var late = ConfirmAsync(3);
        _time.Advance(CopyWaits.LongestWait);
        Assert.Equal([0], (await late).Waiting);
        Assert.Contains("rpo.max is 4 s", Assert.Single(_copies.Findings()).Evidence, StringComparison.Ordinal);
        Assert.NotNull(_guard.WhyStalled(_ledger.Orders, 0));
        Assert.Null(_guard.WhyStalled(_ledger.Orders, 1));

        Copied(Term, 3);
        Assert.Empty(_copies.Findings());
    }

    [Fact]
    public async Task All_waits_end_when_the_tenant_leaves_Apache_Kafka()
    {
        _ledger.SetRpo("0");
        var late = ConfirmAsync(3);
        _time.Advance(CopyWaits.LongestWait);
        Assert.Equal([0], (await late).Waiting);
        Assert.Single(_copies.Findings());
        Assert.NotNull(_guard.WhyStalled(_ledger.Orders, 0));

        _ledger.MoveHomeToOwnBrokers();
        Assert.Empty(_copies.Findings());
        await Wait.UntilAsync(() =>
        {
            _time.Advance(CopyWaits.LongestWait);
            return _guard.WhyStalled(_ledger.Orders, 0) is null;
        }, "the partition stays stalled");
    }

    /// <summary>The lease lasts 5 s. It ends while its answer is on the way, or during the write, or is that of a later home.</summary>
    [Theory]
    [InlineData(0, 0, 0, true, true)]
    [InlineData(6, 0, 0, false, false)]
    [InlineData(0, 6, 0, true, false)]
    [InlineData(0, 0, 3, false, false)]
    public async Task A_write_needs_the_lease_before_and_afterwards(int answerSeconds, int writeSeconds, int since, bool sends, bool counts)
    {
        _ledger.Do(new FederationCommand.SetFailover("demo", "orders", FailoverMode.Auto));
        _leases.Grant("eu", _clock.Monotonic + HomeLease.Writes, new HashSet<HomeTerm> { Term with { Since = since } });
        _answerDelay = TimeSpan.FromSeconds(answerSeconds);
        var isSent = false;
        var failure = await Record.ExceptionAsync(() => _guard.WriteAsync("demo.orders", 0, Write, static end => end));
        Assert.Equal((sends, counts ? null : typeof(IOException)), (isSent, failure?.GetType()));

        Task<long> Write()
        {
            isSent = true;
            _time.Advance(TimeSpan.FromSeconds(writeSeconds));
            return Task.FromResult(1L);
        }
    }

    [Theory]
    [InlineData(false, 0, true)]
    [InlineData(false, 9, true)]
    [InlineData(true, 0, false)]
    [InlineData(false, 10, false)]
    public void After_a_start_commits_wait_a_limited_time_for_the_current_ledger(bool hasCaughtUp, int seconds, bool waits)
    {
        using var guard = new WriteGuard(_ledger, this, _clock) { HasCaughtUp = () => hasCaughtUp };
        _time.Advance(TimeSpan.FromSeconds(seconds));
        Assert.Equal(waits, guard.WhyCommitsWait is not null);
    }

    public void Dispose() => _guard.Dispose();

    Uri? IHomeLinks.LinkOf(RegionId region) => new("http://127.0.0.1");

    async Task<WriteVerdict> IHomeLinks.AwaitCopiesAsync(Uri process, FederatedTopic topic, IReadOnlyDictionary<int, long> ends) =>
        await _copies.AwaitAsync(topic.ClusterName, HomeTerm.Of(topic), ends) ?? throw new IOException();

    Task<IReadOnlyList<RemainingLease>> IHomeLinks.ReadLeasesAsync(Uri process)
    {
        IReadOnlyList<RemainingLease> leases = [.. _leases.Read()];
        _time.Advance(_answerDelay);
        return Task.FromResult(leases);
    }

    private Task<WriteVerdict> ConfirmAsync(long end) => _guard.ConfirmAsync(_ledger.Orders, new("eu"), new() { [0] = end }, TimeSpan.Zero);

    private void Copied(HomeTerm term, long end) => _copies.Copied(new("demo.orders", term, [new(term.TopicId, 0, end)]), new("us"));
}

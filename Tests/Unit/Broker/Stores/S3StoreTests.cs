using Broker.Stores;
using Hosting;

namespace Tests.Unit.Stores;

/// <summary>One SeaweedFS for the tests of a class. It starts with the first test, so that each is skipped if it is missing.</summary>
public sealed class SharedSeaweed : IAsyncDisposable
{
    private readonly Lazy<Task<SeaweedServer>> _server = new(SeaweedServer.StartAsync);

    internal Task<SeaweedServer> Server => _server.Value;

    public async ValueTask DisposeAsync()
    {
        if (_server is { IsValueCreated: true, Value.IsCompletedSuccessfully: true })
        {
            await (await Server).DisposeAsync();
        }
    }
}

public sealed class S3StoreTests(SharedSeaweed seaweed) : ObjectStoreContract, IClassFixture<SharedSeaweed>
{
    private readonly string _prefix = $"tests/{Guid.NewGuid():N}/";

    [Theory]
    [InlineData(Fault.SlowDown)]
    [InlineData(Fault.Conflict)]
    [InlineData(Fault.LoseAnswer)]
    public async Task Each_request_is_repeated_after_a_fault(Fault fault)
    {
        await using var proxy = await FaultyProxy.StartAsync((await seaweed.Server).Endpoint);
        using var store = LocationAt(proxy.Endpoint).Open(Clock.System);
        async Task<T> AfterFaultAsync<T>(Func<Task<T>> call)
        {
            proxy.Faults.Enqueue(fault);
            return await call();
        }

        var first = await AfterFaultAsync(() => store.ReplaceAsync("a/manifest", Bytes("1"), version: null, Cancel));
        var second = await AfterFaultAsync(() => store.ReplaceAsync("a/manifest", Bytes("2"), first, Cancel));
        var stored = await AfterFaultAsync(() => store.GetAsync("a/manifest", Cancel));
        Assert.Equal(("2", second), (Text(stored), stored!.Version));
        Assert.Equal(["a/manifest"], await AfterFaultAsync(() => store.ListAsync("a/", Cancel)));
        proxy.Faults.Enqueue(fault);
        await store.DeleteAsync(["a/manifest"], Cancel);
        Assert.Null(await store.GetAsync("a/manifest", Cancel));
    }

    [Fact]
    public async Task A_write_whose_answer_was_lost_is_not_called_refused_if_another_has_followed()
    {
        await using var proxy = await FaultyProxy.StartAsync((await seaweed.Server).Endpoint);
        using var store = LocationAt(proxy.Endpoint).Open(Clock.System);
        using var other = await OpenAsync();
        proxy.BeforeLoss = () => other.PutAsync("manifest", Bytes("theirs"), Cancel);
        proxy.Faults.Enqueue(Fault.LoseAnswer);
        var failure = await Assert.ThrowsAsync<OvertakenWriteException>(() => store.ReplaceAsync("manifest", Bytes("ours"), null, Cancel));
        Assert.Contains("was lost", failure.Message, StringComparison.Ordinal);
        Assert.Equal("theirs", Text(await store.GetAsync("manifest", Cancel)));
    }

    [Fact]
    public async Task A_check_passes_if_another_brokers_check_follows_a_write_whose_answer_was_lost()
    {
        await using var proxy = await FaultyProxy.StartAsync((await seaweed.Server).Endpoint);
        using var store = LocationAt(proxy.Endpoint).Open(Clock.System);
        using var other = await OpenAsync();
        proxy.BeforeLoss = () => BucketCheck.RunAsync(other, "eu", Cancel);

        // The check reads its two objects before its first write.
        Array.ForEach([Fault.None, Fault.None, Fault.LoseAnswer], proxy.Faults.Enqueue);
        await BucketCheck.RunAsync(store, "eu", Cancel);
        Assert.Equal("eu", await BucketCheck.OwnerAsync(store, Cancel));
    }

    [Fact]
    public async Task Damage_on_the_way_is_neither_stored_nor_returned()
    {
        await using var proxy = await FaultyProxy.StartAsync((await seaweed.Server).Endpoint);
        using var store = LocationAt(proxy.Endpoint).Open(Clock.System);
        proxy.Faults.Enqueue(Fault.DamageUpload);
        await store.PutAsync("one", Bytes("0123456789"), Cancel);
        proxy.Faults.Enqueue(Fault.CutBody);
        Assert.Equal("0123456789", Text(await store.GetAsync("one", Cancel)));
        proxy.Faults.Enqueue(Fault.CutBody);
        var range = new byte[8];
        Assert.True(await store.ReadAsync("one", 1, range, Cancel));
        Assert.Equal(Bytes("12345678"), range);
    }

    [Theory]
    [InlineData(Fault.SlowDown, "answers 503 SlowDown")]
    [InlineData(Fault.Hang, "does not answer in time")]
    [InlineData(Fault.NotFoundPage, "answers 404")]
    public async Task A_fault_that_stays_ends_the_call_with_its_reason(Fault fault, string reason)
    {
        await using var proxy = await FaultyProxy.StartAsync((await seaweed.Server).Endpoint);
        using var store = (LocationAt(proxy.Endpoint) with { AttemptLimit = TimeSpan.FromSeconds(fault == Fault.Hang ? 0.2 : 60) }).Open(Clock.System);
        Enumerable.Repeat(fault, 100).ToList().ForEach(proxy.Faults.Enqueue);
        Assert.Contains(reason, await FailureAsync(() => store.GetAsync("one", Cancel)), StringComparison.Ordinal);
        Assert.InRange(proxy.Requests, 0, 5);
    }

    [Fact]
    public async Task A_wrong_credential_a_missing_bucket_and_a_closed_port_are_failures_without_the_secret()
    {
        var location = LocationAt((await seaweed.Server).Endpoint);
        foreach (var (wrong, reason) in new[]
        {
            (location with { Credential = static () => (SeaweedServer.AccessKey, "another-secret", null) }, "the credential is wrong"),
            (location with { Bucket = "missing" }, "create the bucket"),
            (location with { Endpoint = new($"http://127.0.0.1:{Ports.Free()}") }, "refused"),
        })
        {
            using var store = wrong.Open(Clock.System);
            var message = await FailureAsync(() => BucketCheck.RunAsync(store, "eu", Cancel));
            Assert.Contains(reason, message, StringComparison.Ordinal);
            Assert.DoesNotContain("-secret", message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_list_has_all_pages()
    {
        using var store = await OpenAsync();
        await Parallel.ForAsync(0, 1001, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (i, cancel) => await store.PutAsync($"many/{i}", default, cancel));
        Assert.Equal(1001, (await store.ListAsync("many/", Cancel)).Distinct().Count());
    }

    protected override async Task<IObjectStore> OpenAsync() => LocationAt((await seaweed.Server).Endpoint).Open(Clock.System);

    private static async Task<string> FailureAsync(Func<Task> call) => (await Assert.ThrowsAsync<IOException>(call)).Message;

    private BucketLocation LocationAt(Uri endpoint) => new(SeaweedServer.Bucket, "us-east-1")
    {
        Prefix = _prefix,
        Endpoint = endpoint,
        HasPathStyle = true,
        Credential = static () => (SeaweedServer.AccessKey, SeaweedServer.SecretKey, null),
        AttemptLimit = TimeSpan.FromMinutes(1),
    };
}

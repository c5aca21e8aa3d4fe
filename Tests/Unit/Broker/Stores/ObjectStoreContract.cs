using System.Text;
using Broker.Stores;

namespace Tests.Unit.Stores;

/// <summary>What <see cref="IObjectStore"/> promises. Each store derives its tests from this class.</summary>
public abstract class ObjectStoreContract
{
    protected static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_object_is_read_whole_and_in_ranges()
    {
        using var store = await OpenAsync();
        var content = new byte[700_000];
        new Random(1).NextBytes(content);
        await store.PutAsync("a/b/one.log", Bytes("older"), Cancel);
        await store.PutAsync("a/b/one.log", content.AsMemory(100), Cancel);
        Assert.Equal(content[100..], (await store.GetAsync("a/b/one.log", Cancel))!.Content);
        foreach (var (position, length) in new[] { (0, 1), (5, 600_000), (699_899, 1), (0, 699_900) })
        {
            var range = new byte[length];
            Assert.True(await store.ReadAsync("a/b/one.log", position, range, Cancel));
            Assert.Equal(content[(100 + position)..][..length], range);
        }

        Assert.False(await store.ReadAsync("a/b/one.log", 699_899, new byte[2], Cancel));
        Assert.False(await store.ReadAsync("a/b/one.log", 699_900, new byte[1], Cancel));
        Assert.False(await store.ReadAsync("a/b/two.log", 0, new byte[1], Cancel));
        Assert.Null(await store.GetAsync("a/c/one.log", Cancel));
        await store.PutAsync("empty", default, Cancel);
        Assert.Empty((await store.GetAsync("empty", Cancel))!.Content);
    }

    [Fact]
    public async Task A_conditional_write_needs_the_present_version()
    {
        using var store = await OpenAsync();
        var first = await store.ReplaceAsync("p/manifest", Bytes("1"), version: null, Cancel);
        Assert.NotNull(first);
        Assert.Null(await store.ReplaceAsync("p/manifest", Bytes("2"), version: null, Cancel));
        var second = await store.ReplaceAsync("p/manifest", Bytes("3"), first, Cancel);
        Assert.NotNull(second);
        Assert.Null(await store.ReplaceAsync("p/manifest", Bytes("4"), first, Cancel));
        var stored = await store.GetAsync("p/manifest", Cancel);
        Assert.Equal(("3", second), (Text(stored), stored!.Version));

        await store.DeleteAsync(["p/manifest"], Cancel);
        Assert.Null(await store.ReplaceAsync("p/manifest", Bytes("5"), second, Cancel));
        Assert.Null(await store.GetAsync("p/manifest", Cancel));
    }

    [Fact]
    public async Task Of_several_brokers_with_the_same_version_one_wins()
    {
        var stores = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => OpenAsync()));
        string? version = null;
        for (var round = 0; round < 2; round++)
        {
            var versions = await Task.WhenAll(stores.Select((store, i) => store.ReplaceAsync("manifest", Bytes($"{round}/{i}"), version, Cancel)));
            version = Assert.Single(versions.OfType<string>());
            Assert.Equal($"{round}/{Array.IndexOf(versions, version)}", Text(await stores[0].GetAsync("manifest", Cancel)));
        }

        Array.ForEach(stores, static store => store.Dispose());
    }

    [Fact]
    public async Task Lists_have_what_was_written_and_not_deleted()
    {
        using var store = await OpenAsync();
        Assert.Empty(await store.ListAsync("topics/", Cancel));
        Assert.Empty(await store.ListFoldersAsync("topics/", Cancel));
        string[] keys = ["topics/a/0/1.log", "topics/a/0/manifest", "topics/a/1/manifest", "topics/ab/0/manifest", "topics/c"];
        await Task.WhenAll(keys.Select(key => store.PutAsync(key, Bytes(key), Cancel)));
        Assert.Equal(keys, (await store.ListAsync("topics/", Cancel)).Order(StringComparer.Ordinal));
        Assert.Equal(keys[..3], (await store.ListAsync("topics/a/", Cancel)).Order(StringComparer.Ordinal));
        Assert.Equal(["topics/a/", "topics/ab/"], (await store.ListFoldersAsync("topics/", Cancel)).Order(StringComparer.Ordinal));

        await store.DeleteAsync([], Cancel);
        await store.DeleteAsync([.. keys[1..], "topics/never/0/manifest"], Cancel);
        Assert.Equal(keys[..1], await store.ListAsync("topics/", Cancel));
    }

    [Fact]
    public async Task Brokers_check_their_bucket_at_once_and_another_cluster_is_refused()
    {
        using var store = await OpenAsync();
        await Task.WhenAll(Enumerable.Range(0, 2).Select(_ => BucketCheck.RunAsync(store, "eu", Cancel)));
        var probe = await store.GetAsync(BucketCheck.ProbeKey, Cancel);

        var refusal = await Assert.ThrowsAsync<IOException>(() => BucketCheck.RunAsync(store, "us", Cancel));
        Assert.StartsWith("the bucket belongs to cluster eu, and this is cluster us", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(probe!.Version, (await store.GetAsync(BucketCheck.ProbeKey, Cancel))!.Version);

        await BucketCheck.TakeOverAsync(store, "us", Cancel);
        await BucketCheck.RunAsync(store, "us", Cancel);
        await Assert.ThrowsAsync<IOException>(() => BucketCheck.RunAsync(store, "eu", Cancel));
    }

    protected static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    protected static string? Text(StoredObject? stored) => stored is null ? null : Encoding.UTF8.GetString(stored.Content);

    /// <summary>Another client of the test's store, which is empty at first.</summary>
    protected abstract Task<IObjectStore> OpenAsync();
}

using Broker.Stores;
using Hosting;

namespace Tests.Unit.Stores;

public sealed class BucketCheckTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("fed-store-").FullName;

    [Theory]
    [InlineData("If-Match", "ignores the conditions")]
    [InlineData("If-None-Match", "ignores the conditions")]
    [InlineData("ETag", "although its condition holds")]
    [InlineData("Range", "wrong bytes for a range")]
    public async Task A_store_that_lacks_a_feature_is_refused_and_not_marked(string lacking, string reason)
    {
        using var store = new Lacking(new FolderStore(_folder, Clock.System), lacking);
        var refusal = await Assert.ThrowsAsync<IOException>(() => BucketCheck.RunAsync(store, "eu", default));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
        Assert.Null(await BucketCheck.OwnerAsync(store, default));
    }

    [Fact]
    public async Task Of_two_clusters_that_start_at_once_one_gets_the_bucket()
    {
        using var store = new FolderStore(_folder, Clock.System);
        string[] clusters = ["eu", "us", "eu", "us", "eu", "us"];
        var failures = await Task.WhenAll(clusters.Select(id => Record.ExceptionAsync(() => BucketCheck.RunAsync(store, id, default)).AsTask()));
        var owner = await BucketCheck.OwnerAsync(store, default);
        Assert.Equal(clusters.Select(id => id == owner), failures.Select(static failure => failure is null));
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private sealed class Lacking(IObjectStore store, string feature) : IObjectStore
    {
        public Task<StoredObject?> GetAsync(string key, CancellationToken cancel) => store.GetAsync(key, cancel);

        public Task<bool> ReadAsync(string key, long position, Memory<byte> destination, CancellationToken cancel) =>
            store.ReadAsync(key, feature == "Range" ? 0 : position, destination, cancel);

        public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancel) => store.PutAsync(key, content, cancel);

        public async Task<string?> ReplaceAsync(string key, ReadOnlyMemory<byte> content, string? version, CancellationToken cancel) => await store.ReplaceAsync(
            key,
            content,
            feature == (version is null ? "If-None-Match" : "If-Match") ? (await store.GetAsync(key, cancel))?.Version : feature == "ETag" && version is not null ? "other" : version,
            cancel);

        public Task<IReadOnlyList<string>> ListAsync(string prefix, CancellationToken cancel) => store.ListAsync(prefix, cancel);

        public Task<IReadOnlyList<string>> ListFoldersAsync(string prefix, CancellationToken cancel) => store.ListFoldersAsync(prefix, cancel);

        public Task DeleteAsync(IReadOnlyList<string> keys, CancellationToken cancel) => store.DeleteAsync(keys, cancel);

        public void Dispose() => store.Dispose();
    }
}

using Broker.Stores;
using Hosting;

namespace Tests.Unit.Stores;

public sealed class FolderStoreTests : ObjectStoreContract, IDisposable
{
    private readonly string _parent = Directory.CreateTempSubdirectory("fed-store-").FullName;

    public FolderStoreTests() => Directory.CreateDirectory(Root);

    private string Root => Path.Combine(_parent, "bucket");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_folder_that_has_vanished_is_a_failure_and_not_an_empty_store(bool leavesMountPoint)
    {
        using var store = await OpenAsync();
        await store.PutAsync("a/one", Bytes("1"), Cancel);
        Directory.Move(Root, Root + ".away");
        if (leavesMountPoint)
        {
            Directory.CreateDirectory(Root);
        }

        await Assert.ThrowsAsync<IOException>(() => store.GetAsync("a/one", Cancel));
        await Assert.ThrowsAsync<IOException>(() => store.ReadAsync("a/one", 0, new byte[1], Cancel));
        await Assert.ThrowsAsync<IOException>(() => store.ListAsync("a/", Cancel));
        await Assert.ThrowsAsync<IOException>(() => store.DeleteAsync(["a/one"], Cancel));
        await Assert.ThrowsAsync<IOException>(() => store.PutAsync("a/two", Bytes("2"), Cancel));
        Assert.Equal(leavesMountPoint, Directory.Exists(Root));
        if (leavesMountPoint)
        {
            Directory.Delete(Root);
        }

        Directory.Move(Root + ".away", Root);
        Assert.Equal("1", Text(await store.GetAsync("a/one", Cancel)));
    }

    [Fact]
    public async Task Conditional_writes_lose_no_update_while_their_folder_is_removed_and_created()
    {
        await Task.WhenAll(Enumerable.Range(0, 4).Select(async writer =>
        {
            using var store = await OpenAsync();
            for (var done = 0; done < 5;)
            {
                await store.PutAsync($"x/y/{writer}", Bytes("1"), Cancel);
                await store.DeleteAsync([$"x/y/{writer}"], Cancel);
                var count = await store.GetAsync("count", Cancel);
                done += await store.ReplaceAsync("count", Bytes($"{Text(count)}{writer}"), count?.Version, Cancel) is null ? 0 : 1;
            }
        }));
        Assert.Equal(20, new FileInfo(Path.Combine(Root, "count")).Length);
        Assert.False(Directory.Exists(Path.Combine(Root, "x", "y")));
    }

    [Fact]
    public async Task The_unfinished_file_of_a_killed_process_is_deleted_when_it_is_old()
    {
        var work = Directory.CreateDirectory(Path.Combine(Root, ".work")).FullName;
        await File.WriteAllTextAsync(Path.Combine(work, "new.tmp"), "");
        await File.WriteAllTextAsync(Path.Combine(work, "old.tmp"), "");
        File.SetLastWriteTimeUtc(Path.Combine(work, "old.tmp"), DateTime.UtcNow.AddDays(-1));
        using var store = await OpenAsync();
        await store.PutAsync("one", Bytes("1"), Cancel);
        Assert.Equal(["new.tmp"], Directory.GetFiles(work, "*.tmp").Select(Path.GetFileName));
        Assert.Equal(["one"], await store.ListAsync("", Cancel));
    }

    [Theory]
    [InlineData("../outside")]
    [InlineData("/outside")]
    [InlineData("a//b")]
    [InlineData(".work/0.lock")]
    public async Task A_key_stays_within_the_folder(string key)
    {
        using var store = await OpenAsync();
        await Assert.ThrowsAsync<IOException>(() => store.PutAsync(key, Bytes("1"), Cancel));
        Assert.Equal([Root], Directory.GetFileSystemEntries(_parent));
    }

    [Fact]
    public async Task A_damaged_mark_is_refused_with_a_short_message()
    {
        using var store = await OpenAsync();
        var random = new Random(RandomSeed.Choose());
        foreach (var length in new[] { 0, 1, 30, 100_000 })
        {
            var mark = new byte[length];
            random.NextBytes(mark);
            await File.WriteAllBytesAsync(Path.Combine(Root, BucketCheck.MarkKey), mark);
            Assert.Contains("is damaged", (await Assert.ThrowsAsync<IOException>(() => BucketCheck.RunAsync(store, "eu", Cancel))).Message, StringComparison.Ordinal);
        }
    }

    public void Dispose() => Directory.Delete(_parent, recursive: true);

    protected override Task<IObjectStore> OpenAsync() => Task.FromResult<IObjectStore>(new FolderStore(Root, Clock.System));
}

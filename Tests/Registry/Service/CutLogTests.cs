using System.Diagnostics;
using SchemaRegistry.Service.Log;
using SchemaRegistry.Service.State;
using Tests.Registry.Subjects;
using Xunit;

namespace Tests.Registry.Service;

/// <summary>A log that lost its end, as in a power cut of a broker that does not sync, and what a snapshot of more than that is worth.</summary>
public class CutLogTests
{
    /// <summary>Else it would come back once the log is longer than it again, with other records.</summary>
    [Fact]
    public async Task A_snapshot_of_more_than_the_log_holds_is_removed()
    {
        var folder = Directory.CreateTempSubdirectory("registry-snapshot");
        try
        {
            var path = Path.Combine(folder.FullName, "demo.schemas");
            var storage = new MemorySchemaLog.Storage();
            await using (var registry = TenantRegistryTests.Open(storage, new SnapshotFile(path)))
            {
                foreach (var text in (string[])["a", "b", "c", "d"])
                {
                    await registry.ExecuteAsync(TenantRegistryTests.Register($"old-{text}", text), default);
                }
            }

            Assert.True(File.Exists(path));
            storage.CutTo(2);
            await using var cut = TenantRegistryTests.Open(storage, new SnapshotFile(path));
            await cut.CaughtUp;
            Assert.Equal(["old-a", "old-b"], cut.Image.Subjects.Keys.Order());
            Assert.False(File.Exists(path));
            foreach (var text in (string[])["e", "f", "g"])
            {
                await cut.ExecuteAsync(TenantRegistryTests.Register($"new-{text}", text), default);
            }

            // The process that wrote them is killed: it leaves no snapshot.
            await using var next = TenantRegistryTests.Open(storage, new SnapshotFile(path));
            await next.CaughtUp;
            Assert.Equal(LedgerRun.Text(cut.Image), LedgerRun.Text(next.Image));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task A_snapshot_of_a_log_that_was_cut_under_the_registry_is_removed()
    {
        var folder = Directory.CreateTempSubdirectory("registry-snapshot");
        try
        {
            var path = Path.Combine(folder.FullName, "demo.schemas");
            var storage = new MemorySchemaLog.Storage();
            await using (var registry = TenantRegistryTests.Open(storage, new SnapshotFile(path)))
            {
                await registry.ExecuteAsync(TenantRegistryTests.Register("a", "a"), default);
                await registry.ExecuteAsync(TenantRegistryTests.Register("b", "b"), default);
            }

            await using var open = TenantRegistryTests.Open(storage, new SnapshotFile(path));
            await open.CaughtUp;
            storage.CutTo(1);
            for (var patience = Stopwatch.StartNew(); open.Applied != 1; await Task.Yield())
            {
                Assert.InRange(patience.Elapsed, TimeSpan.Zero, TimeSpan.FromMinutes(1));
            }


            Assert.False(File.Exists(path));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>The log has its old length again before the registry reads on, so only the leader epoch shows that it was truncated.</summary>
    [Fact]
    public async Task A_running_registry_forgets_records_that_were_replaced()
    {
        var storage = new MemorySchemaLog.Storage();
        var log = new HeldLog(new(storage));
        await using (var other = TenantRegistryTests.Open(storage))
        {
            await other.ExecuteAsync(TenantRegistryTests.Register("kept", "a"), default);
            await other.ExecuteAsync(TenantRegistryTests.Register("lost", "b"), default);
        }

        await using var running = TenantRegistryTests.Open(log);
        await running.CaughtUp;
        Assert.Equal(["kept", "lost"], running.Image.Subjects.Keys);
        storage.CutTo(1);
        await using (var other = TenantRegistryTests.Open(storage))
        {
            await other.ExecuteAsync(TenantRegistryTests.Register("new", "c"), default);
        }

        log.Released.SetResult();
        await Patience.UntilAsync(() => Task.FromResult(string.Join(' ', running.Image.Subjects.Keys)), subjects => subjects == "kept new");
    }

    /// <summary>A region returns after a failover: its log is truncated, and gets as many records of the new home.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_snapshot_is_not_used_if_the_log_has_other_records_now(bool hasEpoch)
    {
        var folder = Directory.CreateTempSubdirectory("registry-snapshot");
        try
        {
            var file = new SnapshotFile(Path.Combine(folder.FullName, "demo.schemas"));
            var storage = new MemorySchemaLog.Storage();
            await using (var registry = TenantRegistryTests.Open(storage, file))
            {
                await registry.ExecuteAsync(TenantRegistryTests.Register("kept", "a"), default);
                await registry.ExecuteAsync(TenantRegistryTests.Register("lost", "b"), default);
            }

            if (!hasEpoch)
            {
                file.Write(file.Read(storage.Identity)! with { LastEpoch = -1 });
            }

            storage.CutTo(1);
            await using (var other = TenantRegistryTests.Open(storage))
            {
                await other.ExecuteAsync(TenantRegistryTests.Register("new", "c"), default);
            }

            await using var returned = TenantRegistryTests.Open(storage, file);
            await returned.CaughtUp;
            Assert.Equal(["kept", "new"], returned.Image.Subjects.Keys);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>Lets all reads but those from the start wait until they are released.</summary>
    private sealed class HeldLog(MemorySchemaLog log) : ISchemaLog
    {
        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<SchemaLogBounds> OpenAsync(CancellationToken cancel) => log.OpenAsync(cancel);

        public Task<long> AppendAsync(IReadOnlyList<SchemaLogEntry> entries, long expectedOffset, CancellationToken cancel) => log.AppendAsync(entries, expectedOffset, cancel);

        public Task<SchemaLogPage> ReadAsync(long offset, CancellationToken cancel) => ContinueAsync(new(offset, -1), cancel);

        public async Task<SchemaLogPage> ContinueAsync(SchemaLogPosition position, CancellationToken cancel)
        {
            await (position.Next == 0 ? Task.CompletedTask : Released.Task.WaitAsync(cancel));
            return await log.ContinueAsync(position, cancel);
        }

        public ValueTask DisposeAsync() => log.DisposeAsync();
    }
}

using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using Kernel;
using SchemaRegistry.Core.Keys;
using SchemaRegistry.Service;
using SchemaRegistry.Service.Keys;
using SchemaRegistry.Service.Log;
using SchemaRegistry.Service.State;
using Xunit;
using static Tests.Registry.Service.KeysApiTests;

namespace Tests.Registry.Service;

/// <summary>Keys while regions lag behind, logs lose records, and releases change.</summary>
public class KeyDurabilityTests
{
    private const string First = $$"""
        POST / {{Kek}} => ok
        POST /k/deks/s {"encryptedKeyMaterial":"AAAA"} => ok
        """;

    private readonly Guard _guard = new();

    [Fact]
    public async Task No_client_sees_a_key_that_a_mirror_lacks()
    {
        await using var home = await StartAsync(WriteHome.Here);
        await using var mirror = await StartAsync(WriteHome.At(home.Node.Url), home.Storage);
        await RunAsync(mirror, First);
        _guard.IsCutOff = true;
        foreach (var host in new[] { home, mirror })
        {
            await RunAsync(host, """
                POST /k/deks/s {"version":2,"encryptedKeyMaterial":"BBBB"} => error 42273
                POST /k/deks/s {"version":2,"encryptedKeyMaterial":"CCCC"} => error 42273
                POST /k/deks/first {"encryptedKeyMaterial":"BBBB"} => error 50002
                GET /k/deks/s/versions/2?deleted=true => error 50002
                GET /k/deks/s/versions/-1 => AAAA
                GET /k/deks/s/versions => [1]
                """);
        }

        _guard.IsCutOff = false;
        await RunAsync(mirror, """
            POST /k/deks/s {"version":2,"encryptedKeyMaterial":"DDDD"} => error 40971
            GET /k/deks/s/versions/-1 => BBBB
            """);
    }

    [Fact]
    public async Task Only_the_home_says_that_a_key_does_not_exist()
    {
        await using var home = await StartAsync(WriteHome.Here);
        await RunAsync(home, First);
        await using var behind = await StartAsync(WriteHome.At(home.Node.Url));
        await using var alone = await StartAsync(WriteHome.Unknown, home.Storage);
        await RunAsync(behind, "GET /k/deks/s => AAAA\nGET / => [\"k\"]\nGET /k/deks/t => error 40470");
        await RunAsync(alone, "GET /k/deks/s/versions/-1 => AAAA\nGET /k/deks/t => error 50004");
    }

    [Fact]
    public async Task Without_the_home_a_rotation_gets_a_status_that_clients_do_not_repeat()
    {
        const string Rotation = """
            POST /k/deks/s {"version":2,"encryptedKeyMaterial":"BBBB"} => error 42273
            GET /k/deks/s/versions/-1 => AAAA
            """;
        await using var home = await StartAsync(WriteHome.Here);
        await RunAsync(home, First);
        await using var alone = await StartAsync(WriteHome.Unknown, home.Storage);
        await RunAsync(alone, Rotation);

        // This home would accept the key, so the refusal shows that it is not asked.
        await using var mirror = await StartAsync(WriteHome.At(home.Node.Url), home.Storage);
        _guard.IsHomeDown = true;
        await RunAsync(mirror, Rotation);
    }

    [Fact]
    public async Task A_key_that_the_log_has_lost_can_be_restored_but_not_replaced()
    {
        await using var lost = await StartAsync(WriteHome.Here);
        await RunAsync(lost, First);
        await using var next = await StartAsync(WriteHome.Here);
        await RunAsync(next, $$"""
            POST / {{Kek}} => ok
            GET /k/deks/s => error 50001
            POST /k/deks/s {"encryptedKeyMaterial":"BBBB"} => error 50001
            DELETE /k/deks/s/versions/1?permanent=true => ok
            POST /k/deks/s {"encryptedKeyMaterial":"BBBB"} => ok
            """);
    }

    [Fact]
    public async Task Producers_that_race_at_two_instances_get_one_key()
    {
        await using var one = await StartAsync(WriteHome.Here);
        await RunAsync(one, First);
        await using var other = await StartAsync(WriteHome.Here, one.Storage);
        var seen = await Task.WhenAll(Enumerable.Range(0, 8).Select(async i =>
        {
            var host = i % 2 == 0 ? one : other;
            var reply = await host.SendAsync("POST", $"{Keks}/k/deks/t", $$"""{"encryptedKeyMaterial":"AAA{{i}}"}""");
            reply = reply.Status == HttpStatusCode.Conflict ? await host.GetAsync($"{Keks}/k/deks/t") : reply;
            return reply.Json.GetProperty("encryptedKeyMaterial").GetString();
        }));

        Assert.Single(seen.Distinct());
    }

    [Fact]
    public async Task The_snapshot_of_an_earlier_release_hides_no_key()
    {
        var folder = Directory.CreateTempSubdirectory("keys-");
        var storage = new MemorySchemaLog.Storage();
        await RunOnceAsync(First);
        var path = folder.GetFiles().Single().FullName;
        var file = new SnapshotFile(path);
        file.Write(file.Read(storage.Identity)! with { Records = [] });
        var withoutRevision = (await File.ReadAllBytesAsync(path))[..^4];
        BinaryPrimitives.WriteUInt32BigEndian(withoutRevision.AsSpan(^4), ~Crc32C.Update(uint.MaxValue, withoutRevision.AsSpan(..^4)));
        await File.WriteAllBytesAsync(path, withoutRevision);
        Assert.NotNull(file.Read(storage.Identity));
        await RunOnceAsync("GET /k/deks/s => AAAA");

        // Now only the new snapshot has the key.
        storage.DeleteBefore(storage.Records.Count);
        await RunOnceAsync("GET /k/deks/s => AAAA");
        folder.Delete(recursive: true);

        async Task RunOnceAsync(string script)
        {
            await using var host = await RegistryHost.StartAsync(options => options with { DataFolder = folder.FullName }, storage);
            await RunAsync(host, script);
        }
    }

    private Task<RegistryHost> StartAsync(WriteHome home, MemorySchemaLog.Storage? storage = null) =>
        RegistryHost.StartAsync(options => options with { HomeOf = _ => home, KeyGuardOf = _ => _guard }, storage);

    private sealed class Guard : IKeyGuard
    {
        private readonly ConcurrentDictionary<KeyId, string> _confirmed = new();

        public bool IsCutOff { get; set; }

        public bool IsHomeDown { get; set; }

        public string? FingerprintOf(KeyId id) => _confirmed.GetValueOrDefault(id);

        public Task ConfirmAsync(EncryptionKey key, long offset, CancellationToken cancel) =>
            IsCutOff || _confirmed.GetOrAdd(key.Id, key.Fingerprint) != key.Fingerprint
                ? Task.FromException(new IOException("refused"))
                : Task.CompletedTask;

        public Task ForgetAsync(IReadOnlyList<KeyId> ids, CancellationToken cancel) =>
            Task.FromResult(ids.Count(id => _confirmed.TryRemove(id, out _)));
    }
}

using Federation.Cli.Machines;
using Kernel.Machines;
using Microsoft.Extensions.Logging.Abstractions;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;
using QuotaService.Service.Store;
using Tests.Harness;

namespace Tests.Unit.Quotas;

/// <summary>The store's script gives exactly the results of <see cref="LeaseBucket"/>, to the last bit, in Redis and in the embedded store.</summary>
public class LeaseStoreTests
{
    private const int Steps = 1500;

    /// <summary>A busy machine can delay one of thousands of answers for longer than production waits.</summary>
    private static readonly LeaseTimes Patient = new() { StoreTimeout = TimeSpan.FromSeconds(10) };

    [Fact]
    public async Task Redis_and_the_machine_give_the_same_answers()
    {
        await using var redis = await RedisServer.StartAsync(Ports.Free());
        await using var store = await RedisLeaseStore.ConnectAsync(redis.Connection, Patient, NullLogger.Instance);
        await CompareAsync(store.TakeAsync);
    }

    /// <summary>Each server has the bucket of one tenant, so each call becomes several.</summary>
    [Fact]
    public async Task A_Redis_cluster_and_the_machine_give_the_same_answers()
    {
        await using var first = await StartNodeAsync();
        await using var second = await StartNodeAsync();
        await using var third = await StartNodeAsync();
        RedisServer[] nodes = [first, second, third];
        await JoinAsync(nodes);
        var connection = $"127.0.0.1:{first.Port},127.0.0.1:{second.Port},{third.Connection}";
        await using var store = await RedisLeaseStore.ConnectAsync(connection, Patient, NullLogger.Instance);
        await CompareAsync(store.TakeAsync);
        foreach (var node in nodes)
        {
            Assert.Contains("\n:1\r\n", await node.SendAsync("DBSIZE"), StringComparison.Ordinal);
        }
    }

    /// <summary>The client is kept from finding out that the server is a cluster, as by a proxy.</summary>
    [Fact]
    public async Task A_sharded_Redis_that_looks_like_one_server_renews_the_buckets_of_several_tenants()
    {
        var port = Ports.Block(2);
        await using var redis = await RedisServer.StartAsync(port, "--cluster-enabled", "yes", "--cluster-port", $"{port + 1}");
        await JoinAsync([redis]);
        await using var store = await RedisLeaseStore.ConnectAsync($"{redis.Connection},$CLUSTER=,$INFO=,$HELLO=", Patient, NullLogger.Instance);
        await Wait.UntilAsync(() => AnswersAsync(store, Probe, Probe with { Key = new QuotaKey(new QuotaEntity("acme"), QuotaDimension.Produce) }));
    }

    /// <summary>Such a user may not send INFO or ROLE, with which clients find the primary.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_user_without_dangerous_commands_follows_a_failover(bool isPrimaryLost)
    {
        string[] options = ["--masterauth", "secret", "--repl-diskless-sync-delay", "0", "--user", "quotas", "on", ">word", "~*", "&*", "+@all", "-@dangerous"];
        await using var first = await RedisServer.StartAsync(Ports.Free(), options);
        await using var second = await RedisServer.StartAsync(Ports.Free(), [.. options, "--replicaof", "127.0.0.1", $"{first.Port}"]);
        var connection = $"127.0.0.1:{first.Port},127.0.0.1:{second.Port},user=quotas,password=word";
        await using var store = await RedisLeaseStore.ConnectAsync(connection, Patient, NullLogger.Instance);
        await Wait.UntilAsync(() => AnswersAsync(store, Probe));

        await (isPrimaryLost ? first.KillAsync() : first.SendAsync($"REPLICAOF 127.0.0.1 {second.Port}"));
        await second.SendAsync("REPLICAOF NO ONE");
        await Wait.UntilAsync(() => AnswersAsync(store, Probe));
        await CompareAsync(store.TakeAsync);
    }

    /// <summary>A private authority is trusted as docs/reference/settings.md describes it.</summary>
    [Fact]
    public async Task Redis_with_TLS_is_used_only_if_its_certificate_is_trusted()
    {
        const string TrustedFile = "SERedis_IssuerCertPath";
        var folder = Directory.CreateTempSubdirectory("fed-redis-tls-").FullName;
        try
        {
            using (var authority = DevelopmentAuthority.OpenOrCreate(folder))
            {
                authority.Issue(folder, "127.0.0.1", TimeSpan.FromDays(1));
            }

            var trusted = Path.Combine(folder, "authority.pem");
            var port = Ports.Free();
            await using var redis = await RedisServer.StartAsync(
                port, "--port", "0", "--tls-port", $"{port}", "--tls-cert-file", Path.Combine(folder, "certificate.pem"), "--tls-key-file", Path.Combine(folder, "key.pem"),
                "--tls-ca-cert-file", trusted, "--tls-auth-clients", "no");
            var connection = $"{redis.Connection},ssl=true";
            await using (var refused = await RedisLeaseStore.ConnectAsync(connection, LeaseTimes.Default, NullLogger.Instance))
            {
                await Assert.ThrowsAsync<StoreException>(() => refused.TakeAsync([Probe]));
            }

            Environment.SetEnvironmentVariable(TrustedFile, trusted);
            await using var store = await RedisLeaseStore.ConnectAsync(connection, Patient, NullLogger.Instance);
            await CompareAsync(store.TakeAsync);
        }
        finally
        {
            Environment.SetEnvironmentVariable(TrustedFile, null);
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>
    /// A replica may lack the last changes. If it takes over, it leases the tokens again that it does not know to be spent: at most the burst. When their holder asks
    /// again, the bucket is charged for them.
    /// </summary>
    [Fact]
    public async Task A_replica_that_takes_over_forgets_at_most_the_burst_until_the_holder_asks_again()
    {
        await using var master = await RedisServer.StartAsync(Ports.Free(), "--repl-diskless-sync-delay", "0");
        await using var replica = await RedisServer.StartAsync(Ports.Free(), "--replicaof", "127.0.0.1", $"{master.Port}", "--masterauth", "secret");
        await using var store = await RedisLeaseStore.ConnectAsync($"127.0.0.1:{master.Port},{replica.Connection}", Patient, NullLogger.Instance);
        const long Start = 1_700_000_000_000_000;
        const long Later = Start + 10_000_000;
        var limit = BucketLimit.Of(1000);
        var bucket = new LeaseBucket(LeaseTimes.Default);
        var before = await TakeAsync("a", default, 0, Start);
        await Wait.UntilAsync(async () => (await replica.SendAsync("DBSIZE")).Contains("\n:1\r\n", StringComparison.Ordinal));

        // From now on, the replica gets no changes, because the master refuses its password.
        var replicated = bucket.ToString();
        await replica.SendAsync("CONFIG SET masterauth wrong");
        await master.SendAsync("CLIENT KILL TYPE replica");
        var forgotten = await TakeAsync("a", before, 1000, Later);
        Assert.InRange(forgotten.Total, 990, limit.Burst);

        await master.KillAsync();
        await Assert.ThrowsAsync<StoreException>(() => store.TakeAsync([Probe]));
        await replica.SendAsync("REPLICAOF NO ONE");
        await Wait.UntilAsync(() => AnswersAsync(store, Probe));
        bucket = LeaseBucket.Parse(replicated, LeaseTimes.Default);
        var again = await TakeAsync("b", default, 1000, Later);
        Assert.InRange(again.Total, 990, limit.Burst);
        var charged = await TakeAsync("a", forgotten, 1000, Later);
        Assert.Equal(forgotten.Total, charged.Total);
        Assert.InRange(charged.Left, -limit.Burst, -990);

        // The holder has spent all that it got.
        async Task<LeaseAnswer> TakeAsync(string holder, LeaseAnswer last, long wanted, long now)
        {
            var ask = new LeaseAsk(holder, 1, last.Sequence + 1, last.Total, 0, wanted, 0, last.Share, 0, false, 0) { Answered = last.Sequence };
            var expected = bucket.Take(limit, ask, now);
            Assert.Equal(expected, Assert.Single(await store.TakeAsync([new StoreAsk(new QuotaKey(new QuotaEntity("acme"), QuotaDimension.Produce), limit, ask)], now)));
            return expected;
        }
    }

    [Fact]
    public async Task The_embedded_store_and_the_machine_give_the_same_answers()
    {
        await using var store = await EmbeddedStore.StartAsync(Patient, NullLogger.Instance);
        await CompareAsync(store.TakeAsync);
    }

    /// <summary>A request that no other request depends on.</summary>
    private static StoreAsk Probe => new(new QuotaKey(new QuotaEntity("probe"), QuotaDimension.Produce), BucketLimit.Of(1000), new LeaseAsk("g", 1, 1, 0, 0, 0, 0, 0, 0, false, 0));

    private static async Task<bool> AnswersAsync(RedisLeaseStore store, params StoreAsk[] asks)
    {
        try
        {
            await store.TakeAsync(asks);
            return true;
        }
        catch (StoreException)
        {
            return false;
        }
    }

    /// <summary>Starts a server for a cluster. The servers talk to each other on the next port.</summary>
    private static Task<RedisServer> StartNodeAsync()
    {
        var port = Ports.Block(2);
        return RedisServer.StartAsync(port, "--cluster-enabled", "yes", "--cluster-port", $"{port + 1}", "--cluster-announce-ip", "127.0.0.1");
    }

    /// <summary>Makes the servers one cluster, and waits until all of them accept writes.</summary>
    private static async Task JoinAsync(RedisServer[] nodes)
    {
        const int Slots = 16_384;
        for (var i = 0; i < nodes.Length; i++)
        {
            await nodes[i].SendAsync($"CLUSTER ADDSLOTSRANGE {i * Slots / nodes.Length} {((i + 1) * Slots / nodes.Length) - 1}");
            if (i > 0)
            {
                await nodes[i].SendAsync($"CLUSTER MEET 127.0.0.1 {nodes[0].Port} {nodes[0].Port + 1}");
            }
        }

        foreach (var node in nodes)
        {
            await Wait.UntilAsync(async () => (await node.SendAsync("CLUSTER INFO")).Contains("cluster_state:ok", StringComparison.Ordinal));
        }
    }

    private static async Task CompareAsync(Func<IReadOnlyList<StoreAsk>, long, Task<IReadOnlyList<LeaseAnswer>>> take)
    {
        var prng = new Prng(5);
        var keys = Enumerable.Range(0, 3).Select(i => new QuotaKey(new QuotaEntity($"t{i}", i == 1 ? "a b/ü" : ""), QuotaDimension.Produce)).ToArray();
        var machines = keys.ToDictionary(k => k, _ => "");
        var now = 1_700_000_000_000_000;
        for (var step = 1; step <= Steps; step++)
        {
            now += prng.Chance(0.02) ? prng.Next(200_000_000) : prng.Chance(0.01) ? -prng.Next(5_000_000) : prng.Next(100_000);
            var asks = keys.Where(_ => prng.Chance(0.7)).Select(key => new StoreAsk(key, new BucketLimit(1 + prng.Next(1_000_000), 10 + prng.Next(1_000_000)), Ask(prng, step))).ToList();
            var expected = new List<LeaseAnswer>();
            foreach (var (key, limit, ask) in asks)
            {
                var bucket = LeaseBucket.Parse(machines[key], LeaseTimes.Default);
                expected.Add(bucket.Take(limit, ask, now));
                machines[key] = bucket.ToString();
            }

            if (asks.Count > 0)
            {
                Assert.Equal(expected, await take(asks, now));
            }
        }
    }

    private static LeaseAsk Ask(Prng prng, int step) => new(
        $"g{prng.Next(4)}", 1 + (prng.Chance(0.05) ? prng.Next(3) : 0), prng.Chance(0.05) ? 1 : step, prng.Next(1_000_000), prng.Next(200_000) - 50_000, prng.Next(300_000),
        prng.Chance(0.1) ? prng.Next(1000) : 0, prng.Chance(0.1) ? prng.Next(1_000_000) : prng.NextDouble(), prng.NextDouble() * 10, prng.Chance(0.7), prng.Chance(0.5) ? prng.Next(1_000_000) : 0)
    {
        Answered = prng.Chance(0.2) ? 0 : Math.Max(0, step - prng.Next(10)),
    };
}

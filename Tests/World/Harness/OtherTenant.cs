using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Kernel.Machines;
using Protocol.Transport;
using Protocol.Wire.Messages;
using Xunit;

namespace Tests.World.Harness;

/// <summary>
/// A tenant that creates, uses and deletes topics and groups, and runs transactions, at random beside a first tenant that is tested. Its name is a random marker of 128 bits, and the cluster's
/// names for all its topics, groups and users begin with the tenant's name. The marker is also in its client ids and records.
/// </summary>
internal sealed class OtherTenant : IAsyncDisposable
{
    /// <summary>The id of its member of a share group.</summary>
    public const string Member = "AAAAAAAAAAAAAAAAAAAAAQ";

    private static readonly TimeSpan CloseLimit = TimeSpan.FromSeconds(30);

    private readonly byte[] _marker;
    private readonly byte[] _markerText;
    private readonly string _name;
    private readonly ClientConfig _client;
    private readonly Prng _chance;
    private readonly IReadOnlyList<string> _topics;
    private readonly IReadOnlyList<string> _groups;
    private readonly List<IClient> _clients = [];
    private Task _acting = Task.CompletedTask;
    private volatile bool _isStopping;
    private int _actions;
    private int _lastAction = -1;

    private OtherTenant(byte[] marker, ClientConfig client, Prng chance, IReadOnlyList<string> topics, IReadOnlyList<string> groups)
    {
        _marker = marker;
        _name = Convert.ToHexStringLower(marker);
        _markerText = Encoding.ASCII.GetBytes(_name);
        _client = client;
        _chance = chance;
        _topics = topics;
        _groups = groups;
    }

    public string Name => _name;

    /// <summary>Creates the tenant in a federation with the region eu.</summary>
    /// <param name="topics">The names of the first tenant's topics.</param>
    /// <param name="groups">The names of the first tenant's groups.</param>
    public static async Task<OtherTenant> CreateAsync(FederationProcess federation, Prng chance, IReadOnlyList<string> topics, IReadOnlyList<string> groups)
    {
        // A tenant's name begins with a letter. So does the marker in hexadecimal digits if its first byte is at least a0.
        byte[] marker = [(byte)(0xa0 + chance.Next(0x60)), .. Enumerable.Range(0, 15).Select(_ => (byte)chance.Next(256))];
        var name = Convert.ToHexStringLower(marker);
        await federation.FedAsync("tenant", "create", name);
        using var credential = JsonDocument.Parse(await federation.FedAsync("credential", "create", name, "--tenant", name, "-o", "json"));
        var client = new ClientConfig
        {
            BootstrapServers = credential.RootElement.GetProperty("bootstrap").GetProperty("eu").GetString(),
            SecurityProtocol = SecurityProtocol.SaslPlaintext,
            SaslMechanism = SaslMechanism.ScramSha256,
            SaslUsername = credential.RootElement.GetProperty("username").GetString(),
            SaslPassword = credential.RootElement.GetProperty("password").GetString(),

            // Brokers put it into the ids of members, and show it in the descriptions of groups.
            ClientId = name,
        };
        return new OtherTenant(marker, client, chance, topics, groups);
    }

    /// <summary>The name of a share group that belongs to another group.</summary>
    public static string QueueOf(string group) => $"{group}-queue";

    /// <summary>The marker if the bytes contain it; otherwise null.</summary>
    public string? FindIn(ReadOnlySpan<byte> bytes) => bytes.IndexOf(_marker) >= 0 || bytes.IndexOf(_markerText) >= 0 ? _name : null;

    /// <summary>Begins to act, and returns after the first actions.</summary>
    /// <param name="isHostile">Whether the tenant also uses the first tenant's names. If not, all its names are its own.</param>
    public async Task StartAsync(bool isHostile)
    {
        _actions = 0;
        _isStopping = false;
        _acting = Task.Run(() => ActAsync(isHostile));
        await Wait.UntilAsync(() => Task.FromResult(Volatile.Read(ref _actions) > 3), () => "the other tenant does nothing");
    }

    /// <summary>Stops, and returns the number of actions since the start.</summary>
    public async Task<int> StopAsync()
    {
        _isStopping = true;
        (var acting, _acting) = (_acting, Task.CompletedTask);
        await Wait.UntilAsync(() => Task.FromResult(acting.IsCompleted), () => $"the other tenant's action {_lastAction} does not end");
        await CloseAsync();
        await acting;
        return _actions;
    }

    public async ValueTask DisposeAsync() => await StopAsync();

    private async Task ActAsync(bool isHostile)
    {
        var admin = Keep(new AdminClientBuilder(_client).SetLogHandler((_, _) => { }).Build());
        var member = new ConsumerConfig(_client.ToDictionary(static setting => setting.Key, static setting => setting.Value))
        {
            GroupId = isHostile ? _groups[0] : Own(_groups[0]),
        };
        var consumer = Keep(new ConsumerBuilder<byte[], byte[]>(member).SetLogHandler((_, _) => { }).Build());
        consumer.Subscribe(isHostile ? _topics : _topics.Select(Own));
        var modern = new ConsumerConfig(member.ToDictionary()) { GroupId = isHostile ? _groups[1] : Own(_groups[1]), GroupProtocol = GroupProtocol.Consumer };
        var modernConsumer = Keep(new ConsumerBuilder<byte[], byte[]>(modern).SetLogHandler((_, _) => { }).Build());
        modernConsumer.Subscribe("^.*");
        var plain = new ProducerConfig(_client) { MessageTimeoutMs = 5_000, LingerMs = 0 };
        var producer = Keep(new ProducerBuilder<byte[], byte[]>(plain).SetLogHandler((_, _) => { }).Build());
        var transactional = new ProducerConfig(_client.ToDictionary(static setting => setting.Key, static setting => setting.Value)) { TransactionalId = member.GroupId };
        var transactions = Keep(new ProducerBuilder<byte[], byte[]>(transactional).SetLogHandler((_, _) => { }).Build());
        transactions.InitTransactions(Wait.Limit);
        transactions.BeginTransaction();

        // A member's offsets would be refused during each rebalance, and those of a deleted topic would be retried.
        var outsider = Keep(new ConsumerBuilder<byte[], byte[]>(member).SetLogHandler((_, _) => { }).Build());
        var kept = Own(isHostile ? "hostile" : "active");
        await admin.CreateTopicsAsync([new TopicSpecification { Name = kept, NumPartitions = 1, ReplicationFactor = 1 }]);
        await using var worker = await JoinShareGroupAsync(QueueOf(member.GroupId), kept);
        while (!_isStopping)
        {
            var topic = OneOf(_topics, isHostile);
            var group = OneOf(_groups, isHostile);
            try
            {
                switch (_lastAction = _chance.Next(8))
                {
                    case 0:
                        await admin.CreateTopicsAsync([new TopicSpecification { Name = topic, NumPartitions = 1 + _chance.Next(3), ReplicationFactor = 1 }]);
                        break;
                    case 1 when _chance.Chance(0.3):
                        await admin.DeleteTopicsAsync([topic]);
                        break;
                    case 2:
                        await admin.DeleteGroupsAsync([group]);
                        break;
                    case 3:
                        await admin.AlterConsumerGroupOffsetsAsync([new(group, [new(topic, 0, _chance.Next(1_000))])]);
                        break;
                    case 4:
                        (_chance.Chance(0.5) ? consumer : modernConsumer).Consume(TimeSpan.FromMilliseconds(10));
                        break;
                    case 5:
                        // The transaction with these offsets stays open until the next one begins.
                        (_chance.Chance(0.5) ? (Action<TimeSpan>)transactions.CommitTransaction : transactions.AbortTransaction)(Wait.Limit);
                        transactions.BeginTransaction();
                        transactions.SendOffsetsToTransaction([new(kept, 0, _chance.Next(1_000))], outsider.ConsumerGroupMetadata, Wait.Limit);
                        break;
                    default:
                        await producer.ProduceAsync(topic, new Message<byte[], byte[]> { Key = _marker, Value = [.. _marker, .. _markerText] });
                        break;
                }
            }
            catch (KafkaException)
            {
                // Many of the random requests are invalid, and fail for any client.
            }

            Interlocked.Increment(ref _actions);
        }
    }

    private T Keep<T>(T client)
        where T : IClient
    {
        _clients.Add(client);
        return client;
    }

    /// <summary>librdkafka can wait for ever when it closes a consumer whose topic was just deleted (its issue 4362).</summary>
    private async Task CloseAsync()
    {
        var closed = Task.WhenAll(_clients.ConvertAll(static client => Task.Run(() =>
        {
            // With the consumer protocol, Dispose alone waits until the application has taken the last assignment.
            (client as IConsumer<byte[], byte[]>)?.Close();
            client.Dispose();
        })));
        _clients.Clear();
        try
        {
            await closed.WaitAsync(CloseLimit);
        }
        catch (TimeoutException)
        {
            TestContext.Current.AddWarning("librdkafka does not close a client of the other tenant");
        }
    }

    /// <summary>Joins a share group, and opens a share session. It lasts as long as the connection. Confluent.Kafka has no share consumer.</summary>
    private async Task<FrameClient> JoinShareGroupAsync(string group, string topic)
    {
        var address = new Uri($"kafka://{_client.BootstrapServers}");
        var client = await FrameClient.ConnectAsync(address.Host, address.Port, _name);
        using var handshake = await client.CallAsync<SaslHandshakeRequest, SaslHandshakeResponse>(new() { Mechanism = "PLAIN" }, 1);
        using var signIn = await client.CallAsync<SaslAuthenticateRequest, SaslAuthenticateResponse>(
            new() { AuthBytes = Encoding.UTF8.GetBytes($"\0{_client.SaslUsername}\0{_client.SaslPassword}") }, 2);
        await Wait.UntilAsync(
            async () =>
            {
                using var joined = await client.CallAsync<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>(new() { GroupId = group, MemberId = Member, SubscribedTopicNames = [topic] }, 1);
                return joined.Message.ErrorCode == 0;
            },
            () => "the other tenant cannot join its share group");
        using var opened = await client.CallAsync<ShareFetchRequest, ShareFetchResponse>(new() { GroupId = group, MemberId = Member }, 1);
        Assert.Equal(0, opened.Message.ErrorCode);
        return client;
    }

    /// <summary>
    /// A name of this tenant, made from one of the first tenant's names. If it is hostile, it often takes the same name, or the one that the cluster has for it.
    /// </summary>
    private string OneOf(IReadOnlyList<string> names, bool isHostile)
    {
        var name = names[_chance.Next(names.Count)];
        return (isHostile ? _chance.Next(4) : 0) switch { 0 => Own(name), 1 => $"demo.{name}", _ => name };
    }

    private string Own(string name) => $"{name}-{_name}";
}

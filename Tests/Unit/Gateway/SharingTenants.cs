using System.Text;
using Federation.Core.Homes;
using Federation.Gateway;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Partitions;
using Tests.Unit.Tenancy;
using Fetched = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse.PartitionData;

namespace Tests.Unit.Gateway;

/// <summary>Two new tenants on real brokers. The owner has offered its topic "orders", and the reader has the topic "own".</summary>
internal sealed class SharingTenants : IAsyncDisposable
{
    public const string Alias = "their-orders";
    private static int _pairs;

    public LedgerView Ledger { get; } = new(Accounts.Ledger());

    public Side Owner { get; private set; } = null!;

    public Side Reader { get; private set; } = null!;

    public async Task StartAsync(RealClusterTests.Region region)
    {
        var number = Interlocked.Increment(ref _pairs);
        Owner = await OpenAsync($"shop{number}", hidden: $"billing{number}");
        Reader = await OpenAsync($"billing{number}", hidden: Owner.Name);
        await Reader.CreateAsync("own");
        await Owner.CreateAsync("secret");
        await Owner.CreateAsync("orders");
        using var cipher = new Federation.Core.Tenancy.TopicIdCipher(Door.Secret, new(Owner.Name));
        Offer(cipher.ToCluster((await Owner.FindAsync("orders")).TopicId));

        async Task<Side> OpenAsync(string name, string hidden)
        {
            Ledger.Do(new FederationCommand.CreateTenant(name, [], Plan: null));
            return new(name, hidden, await region.StartGatewayAsync(name, Ledger));
        }
    }

    public void Offer(Guid id, string topic = "orders")
    {
        Ledger.Do(new FederationCommand.CreateTopic(Owner.Name, topic, 1, "eu", [], new Dictionary<string, string>()));
        Ledger.Do(new FederationCommand.NoteHome(Owner.Name, topic, id));
        Ledger.Do(new FederationCommand.GrantTopic(Owner.Name, topic, Reader.Name));
    }

    /// <summary>Returns the reader's id of the topic.</summary>
    public async Task<Guid> AttachAsync(string topic = "orders")
    {
        Ledger.Do(new FederationCommand.AttachTopic(Reader.Name, Owner.Name, topic, Alias));
        return (await Reader.FindAsync(Alias)).TopicId;
    }

    public void Revoke() => Ledger.Do(new FederationCommand.RevokeTopic(Owner.Name, "orders", Reader.Name));

    public async ValueTask DisposeAsync()
    {
        await Owner.DisposeAsync();
        await Reader.DisposeAsync();
    }

    /// <summary>A tenant's gateway and client.</summary>
    /// <param name="hidden">The other tenant's name, which no answer may contain.</param>
    internal sealed class Side(string name, string hidden, GatewayNode gateway) : IAsyncDisposable
    {
        private FrameClient? _client;

        public string Name => name;

        public static FetchRequest Fetch(string topic, Guid id = default, long offset = 0) => new()
        {
            Topics = [new() { Topic = topic, TopicId = id, Partitions = [new() { FetchOffset = offset, PartitionMaxBytes = 100_000 }] }],
        };

        /// <summary>Repeats the request while leaders and coordinators start.</summary>
        public async Task<T> CallAsync<T>(short version, IWireMessage request)
            where T : IWireMessage<T>, new()
        {
            _client ??= await FrameClient.ConnectAsync("127.0.0.1", gateway.EndPoint.Port, "test");
            var answer = new T();
            await Wait.UntilAsync(async () =>
            {
                var bytes = await Door.CallAsync(_client, T.Key!.Value, version, request);
                Assert.DoesNotContain(hidden, Encoding.Latin1.GetString(bytes), StringComparison.Ordinal);
                answer = Door.Read<T>(bytes, version);
                return !WireTypes.Fields(answer, version).Any(static one => one.Field == "ErrorCode" && (ErrorCode)(short)one.Value!
                    is ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress
                    or ErrorCode.NotLeaderOrFollower);
            });
            return answer;
        }

        /// <summary>Creates a topic with one batch. All brokers know it then, because they have replicated that.</summary>
        public async Task CreateAsync(string topic, params string[] enabled)
        {
            var wanted = new CreateTopicsRequest.CreatableTopic { Name = topic, NumPartitions = 1, ReplicationFactor = 3 };
            Array.ForEach(enabled, setting => wanted.Configs.Add(new() { Name = setting, Value = "true" }));
            await CallAsync<CreateTopicsResponse>(7, new CreateTopicsRequest { TimeoutMs = 30_000, Topics = [wanted] });
            await Wait.UntilAsync(async () => await WriteAsync(topic) == ErrorCode.None);
        }

        public async Task<ErrorCode> WriteAsync(string topic, Guid id = default)
        {
            var batch = PartitionWorld.Batch(timestampMs: DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            var request = new ProduceRequest { Acks = -1, TimeoutMs = 30_000 };
            request.TopicData = [new() { Name = topic, TopicId = id, PartitionData = [new() { Records = new(batch) }] }];
            return (ErrorCode)(await CallAsync<ProduceResponse>(VersionFor(id), request)).Responses[0].PartitionResponses[0].ErrorCode;
        }

        public async Task<Fetched> ReadAsync(string topic, Guid id = default) =>
            (await CallAsync<FetchResponse>(VersionFor(id), Fetch(topic, id))).Responses[0].Partitions[0];

        public async Task<MetadataResponse.MetadataResponseTopic> FindAsync(string topic) =>
            Assert.Single((await CallAsync<MetadataResponse>(12, MetadataLookUp.Of([topic]))).Topics);

        public async Task<string> ListAsync(short version = 12) => string.Join(
            ' ', (await CallAsync<MetadataResponse>(version, new MetadataRequest { Topics = null })).Topics.Select(t => t.Name).Order());

        public async Task DisconnectAsync()
        {
            await (_client?.DisposeAsync() ?? default);
            _client = null;
        }

        public async ValueTask DisposeAsync()
        {
            await DisconnectAsync();
            await gateway.DisposeAsync();
        }

        private static short VersionFor(Guid id) => (short)(id == Guid.Empty ? 12 : 13);
    }
}

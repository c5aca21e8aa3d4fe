using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>The matrix with three tenants: shop shares a topic with a reader, and another tenant has no part in that.</summary>
public partial class TenantMatrixTests
{
    private const string Alias = "shop-orders";
    private const string SharedName = "shop.orders";
    private static readonly Guid SharedTopic = new("22222222-2222-3333-4444-555555555555");

    /// <summary>The APIs in which the cluster sees the shared topic. A new API must refuse the alias, or be added to a list here.</summary>
    private static readonly HashSet<ApiKey> Reading =
    [
        ApiKey.Fetch, ApiKey.ListOffsets, ApiKey.Metadata, ApiKey.OffsetCommit, ApiKey.OffsetFetch, ApiKey.JoinGroup, ApiKey.SyncGroup,
        ApiKey.OffsetForLeaderEpoch, ApiKey.TxnOffsetCommit, ApiKey.DescribeConfigs, ApiKey.OffsetDelete, ApiKey.ConsumerGroupHeartbeat,
        ApiKey.DescribeTopicPartitions, ApiKey.ShareGroupHeartbeat, ApiKey.ShareFetch, ApiKey.ShareAcknowledge,
        ApiKey.DescribeShareGroupOffsets, ApiKey.AlterShareGroupOffsets, ApiKey.DeleteShareGroupOffsets,
    ];

    /// <summary>The APIs that list only what the tenant itself stores.</summary>
    private static readonly HashSet<ApiKey> OfStorage = [ApiKey.DescribeLogDirs, ApiKey.ListPartitionReassignments];

    [Theory]
    [InlineData("reader")]
    [InlineData("former reader")]
    [InlineData("third tenant")]
    public async Task Only_the_reading_requests_of_its_reader_reach_a_shared_topic(string role)
    {
        var reader = role == "third tenant" ? "other" : "demo";
        var ledger = new LedgerView(Accounts.Ledger().With("shop", "app", "secretForTests").With("other", "app", "secretForTests"));
        ledger.Do(new FederationCommand.CreateTopic("shop", "orders", 1, "eu", [], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.NoteHome("shop", "orders", SharedTopic));
        ledger.Do(new FederationCommand.GrantTopic("shop", "orders", reader));
        ledger.Do(new FederationCommand.AttachTopic(reader, "shop", "orders", Alias));
        await using var broker = NewBroker();
        broker.Topics = [new() { Name = SharedName, TopicId = SharedTopic, Partitions = [new() { LeaderId = RealBroker }] }];
        await using var readersDoor = await Door.OpenAsync(broker, reader, directory: ledger, brokers: 1);
        await using var client = await readersDoor.ConnectAsync();
        var id = Assert.Single((await Door.CallAsync<MetadataResponse>(client, 12, MetadataLookUp.OfAll())).Topics).TopicId;
        if (role == "former reader")
        {
            ledger.Do(new FederationCommand.RevokeTopic("shop", "orders", reader));
        }

        await using var door = await Door.OpenAsync(broker, directory: ledger);
        await using var withoutGrants = await Door.OpenAsync(broker, directory: new LedgerView(Accounts.Ledger()));
        var cells = TopicFields().ToList();
        foreach (var (key, version, kind) in cells)
        {
            object[] values = kind.Meaning == Meaning.TopicId ? [id] : [Alias, SharedName];
            foreach (var value in values)
            {
                var (seen, gets) = await SendAsync(door, broker, key, version, kind, value);
                var cell = $"{key} {version}: {kind} {value}: the cluster saw {string.Join(", ", seen)}, the tenant got {gets}";
                var reaches = seen.Contains(SharedName) || seen.Contains($"{SharedTopic}");
                if (role != "reader")
                {
                    var usual = await SendAsync(withoutGrants, broker, key, version, kind, value);
                    Assert.True(!reaches && usual.Seen.SequenceEqual(seen) && usual.Gets == gets, cell);
                }
                else if (value is SharedName || OfStorage.Contains(key))
                {
                    // The gateway's own look-ups have the topic's name too.
                    Assert.True(seen.Contains($"demo.{value}") && (!reaches || key == ApiKey.Metadata), cell);
                }
                else
                {
                    Assert.True(Reading.Contains(key) ? reaches : !reaches && IsRefused(key, kind, seen, gets), cell);
                }
            }
        }

        Assert.True(cells.Count > 100, $"only {cells.Count} cells");
    }

    /// <summary>A DeleteTopics request of the matrix has a name beside the id. Brokers refuse that.</summary>
    private static bool IsRefused(ApiKey key, Kind kind, List<string> seen, string gets) =>
        (seen.Count == 0 && gets == $"{ErrorCode.TopicAuthorizationFailed}")
        || (key, kind.Meaning) is (ApiKey.DeleteTopics, Meaning.TopicId);

    private static IEnumerable<(ApiKey Key, short Version, Kind Kind)> TopicFields() =>
        from api in ServedApis.All
        from version in Enumerable.Range(0, WireTypes.Versions(api.Key).Max + 1).Select(static version => (short)version)
        where ApiVersionTable.Known.Serves((short)api.Key, version)
        from kind in KindsOf(api.Key, version)
        where kind.Meaning is Meaning.TopicName or Meaning.TopicId or Meaning.ConsumerSubscription or Meaning.ConsumerAssignment
            || kind == new Kind(Meaning.ResourceName, ResourceTypes.Topic)
        select (api.Key, version, kind);
}

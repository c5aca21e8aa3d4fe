using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Gateway;

/// <summary>A topic was deleted and created again. An old disk may have brought the deleted one back to the home.</summary>
public sealed class ReturnedTopicTests
{
    private const string Name = "demo.orders";
    private readonly LedgerView _ledger = new(Accounts.Ledger());

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_without_topic_ids_gets_a_leader_and_records_only_of_the_new_topic(bool hasOldDisk)
    {
        var deleted = Create();
        _ledger.Do(new DeleteTopic("demo", "orders"));
        _ledger.Do(new NoteRemoved("demo", "orders", "eu"));
        var successor = Create();
        await using var broker = new FakeBroker();
        broker.Topics = [new() { Name = Name, TopicId = hasOldDisk ? deleted : successor, Partitions = [new() { LeaderId = 1 }] }];
        var records = new FetchResponse { Responses = [new() { Topic = Name, Partitions = [new() { Records = new(new byte[10]) }] }] };
        broker.Answer = asked => new(asked.Key == ApiKey.Fetch ? records : broker.DefaultMetadata());
        await using var door = await Door.OpenAsync(broker, directory: _ledger, brokers: 1);
        await using var client = await door.ConnectAsync();

        var metadata = await Door.CallAsync<MetadataResponse>(client, 4, new MetadataRequest { Topics = [new() { Name = "orders" }] });
        var fetch = new FetchRequest { Topics = [new() { Topic = "orders", Partitions = [new()] }] };
        var fetched = (await Door.CallAsync<FetchResponse>(client, 11, fetch)).Responses[0].Partitions[0];

        Assert.Equal(
            hasOldDisk ? (ErrorCode.LeaderNotAvailable, ErrorCode.NotLeaderOrFollower, 0) : (ErrorCode.None, ErrorCode.None, 10),
            ((ErrorCode)metadata.Topics[0].ErrorCode, (ErrorCode)fetched.ErrorCode, fetched.Records.LengthBytes));
    }

    private Guid Create()
    {
        var id = Guid.NewGuid();
        _ledger.Do(new CreateTopic("demo", "orders", 1, "eu", [], new Dictionary<string, string>()));
        _ledger.Do(new NoteHome("demo", "orders", id));
        return id;
    }
}

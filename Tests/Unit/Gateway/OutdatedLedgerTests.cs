using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>
/// The gateway of eu, which has a mirror of "orders" and labels its batches. Its ledger has the fencing epoch 1. A consumer is beyond the
/// log's end.
/// </summary>
public sealed class OutdatedLedgerTests
{
    private const string Name = "demo.orders";

    [Theory]
    [InlineData(1, ErrorCode.None, ErrorCode.OffsetOutOfRange)]
    [InlineData(2, ErrorCode.OffsetNotAvailable, ErrorCode.NotLeaderOrFollower)]
    public async Task The_consumer_waits_while_the_cluster_has_a_later_fencing_epoch(long inCluster, ErrorCode ofCheck, ErrorCode ofFetch)
    {
        var (id, state) = (Guid.NewGuid(), Accounts.Ledger());
        var ledger = new LedgerView(state);
        ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 1, "us", ["eu"], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.NoteHome("demo", "orders", id));
        state.Return(state.Image.WithTopic(state.Image.Topics[Name] with { IsRebuilt = true }));
        await using var broker = new FakeBroker { Topics = [new() { Name = Name, TopicId = id, Partitions = [new() { LeaderId = 1 }] }] };
        broker.Answer = received => new(Answer(received.Message, inCluster) ?? broker.DefaultMetadata());
        await using var door = await Door.OpenAsync(broker, directory: ledger);
        await using var client = await door.ConnectAsync();

        var check = new OffsetForLeaderEpochRequest { Topics = [new() { Topic = "orders" }] };
        check.Topics[0].Partitions.Add(new() { CurrentLeaderEpoch = -1, LeaderEpoch = HomeEpochs.LabelOf(1, slot: 1) });
        var fetch = new FetchRequest { Topics = [new() { Topic = "orders", Partitions = [new() { FetchOffset = 30 }] }] };
        var end = (await Door.CallAsync<OffsetForLeaderEpochResponse>(client, 4, check)).Topics[0].Partitions[0];
        var fetched = (await Door.CallAsync<FetchResponse>(client, 12, fetch)).Responses[0].Partitions[0];
        Assert.Equal((ofCheck, ofFetch), ((ErrorCode)end.ErrorCode, (ErrorCode)fetched.ErrorCode));
    }

    private static IWireMessage? Answer(object request, long fencingEpoch) => request switch
    {
        FetchRequest => new FetchResponse
        {
            Responses = [new() { Topic = Name, Partitions = [new() { ErrorCode = (short)ErrorCode.OffsetOutOfRange }] }],
        },
        ListOffsetsRequest => new ListOffsetsResponse { Topics = [new() { Name = Name, Partitions = [new() { Offset = 0 }] }] },
        OffsetForLeaderEpochRequest { Topics: [{ Partitions: [{ LeaderEpoch: var epoch }] }] } => new OffsetForLeaderEpochResponse
        {
            Topics = [new() { Topic = Name, Partitions = [new() { ErrorCode = (short)ErrorOf(epoch, fencingEpoch) }] }],
        },
        _ => null,
    };

    private static ErrorCode ErrorOf(int epoch, long fencingEpoch) =>
        HomeEpochs.IsLabel(epoch) && HomeEpochs.IsOutdated(epoch, fencingEpoch) ? ErrorCode.OffsetNotAvailable : ErrorCode.None;
}

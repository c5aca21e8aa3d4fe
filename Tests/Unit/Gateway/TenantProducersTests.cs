using Protocol.Wire;
using Protocol.Wire.Messages;
using Partition = Protocol.Wire.Messages.ProduceRequest.TopicProduceData.PartitionProduceData;

namespace Tests.Unit.Gateway;

/// <summary>The producer ids that gateways give to tenants, and record batches with another tenant's id.</summary>
public sealed class TenantProducersTests : IAsyncDisposable
{
    private const short All = -1;
    private const long ClusterId = 7;
    private readonly FakeBroker _broker = new()
    {
        Answer = static r => new(r.Message is ProduceRequest produce ? PassingTests.Produced(produce) : new InitProducerIdResponse { ProducerId = ClusterId }),
    };

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Fact]
    public async Task Every_gateway_accepts_a_tenants_ids_and_refuses_only_the_batch_with_another_tenants_id()
    {
        await using var door = await Door.OpenAsync(_broker, brokers: 1);
        await using var second = await Door.OpenAsync(_broker);
        await using var other = await Door.OpenAsync(_broker, tenant: "acme");
        var (own, foreign) = (await NewIdAsync(door, transaction: null), await NewIdAsync(other, transaction: null));
        await using var client = await second.ConnectAsync();
        var answer = await Door.CallAsync<ProduceResponse>(client, 9, Produce(All, own, foreign, ClusterId, -1));
        var partitions = answer.Responses.SelectMany(t => t.PartitionResponses).OrderBy(p => p.Index).ToList();
        Assert.Equal([ErrorCode.None, ErrorCode.InvalidProducerIdMapping, ErrorCode.None, ErrorCode.None], partitions.Select(p => (ErrorCode)p.ErrorCode));
        Assert.Contains($"{foreign}", partitions[1].ErrorMessage, StringComparison.Ordinal);
        var written = (ProduceRequest)Assert.Single(_broker.RequestsOf(ApiKey.Produce)).Message;
        Assert.Equal([0, 2, 3], written.TopicData.SelectMany(t => t.PartitionData).Select(p => p.Index));
    }

    /// <summary>With acks=0 there is no answer that could have the error.</summary>
    [Fact]
    public async Task Without_acknowledgements_the_connection_is_closed()
    {
        await using var door = await Door.OpenAsync(_broker);
        await using var other = await Door.OpenAsync(_broker, tenant: "acme");
        var foreign = await NewIdAsync(other, transaction: null);
        await using var client = await door.ConnectAsync();
        await Assert.ThrowsAsync<IOException>(() => Door.CallAsync(client, ApiKey.Produce, 9, Produce(0, foreign)));
        Assert.Empty(_broker.RequestsOf(ApiKey.Produce));
    }

    [Fact]
    public async Task The_id_of_a_transactional_producer_is_the_clusters()
    {
        await using var door = await Door.OpenAsync(_broker);
        Assert.Equal(ClusterId, await NewIdAsync(door, "t"));
        Assert.NotEqual(ClusterId, await NewIdAsync(door, transaction: null));
    }

    private static async Task<long> NewIdAsync(Door door, string? transaction)
    {
        await using var client = await door.ConnectAsync();
        return (await Door.CallAsync<InitProducerIdResponse>(client, 4, new InitProducerIdRequest { TransactionalId = transaction })).ProducerId;
    }

    /// <summary>A request with one batch for each producer, in the partitions from 0 on.</summary>
    private static ProduceRequest Produce(short acks, params long[] producers) => new()
    {
        Acks = acks,
        TopicData = [new() { Name = "t", PartitionData = [.. producers.Select(static (producer, index) => new Partition { Index = index, Records = TopicPoliciesTests.Batch(producer) })] }],
    };
}

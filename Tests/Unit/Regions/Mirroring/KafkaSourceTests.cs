using System.Collections.Concurrent;
using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Unit.Mirroring;

/// <summary>Region eu has an Apache Kafka cluster. Region us has one of our brokers, with a mirror of eu's topic.</summary>
public sealed class KafkaSourceTests(KafkaPeers kafka) : IClassFixture<KafkaPeers>, IAsyncLifetime
{
    private readonly TestView _view = new();
    private readonly ConcurrentDictionary<string, Uri> _links = new();
    private readonly CancellationTokenSource _limit = new(TimeSpan.FromMinutes(4));
    private readonly string _name = $"t{Guid.NewGuid():N}";
    private TestRegion _eu = null!;
    private TestRegion _us = null!;
    private Guid _id;

    private string Topic => $"demo.{_name}";

    public async ValueTask InitializeAsync()
    {
        await kafka.StartAsync();
        _eu = await TestRegion.StartAsync("eu", _view, _links, kafka.EndPoints[0], [.. kafka.EndPoints.Skip(1)]);
        _us = await TestRegion.StartAsync("us", _view, _links);
    }

    public async ValueTask DisposeAsync()
    {
        _limit.Dispose();
        if (_us is not null)
        {
            await _us.DisposeAsync();
            await _eu.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_leader_that_hangs_ends_or_moves_holds_a_mirror_up_only_until_another_leads()
    {
        await CreateAsync(2, 3, 1);
        await ProduceAndMirrorAsync();
        await kafka.HangAsync(2);
        var leader = await ProduceAndMirrorAsync();
        Assert.NotEqual(2, leader);
        await kafka.WakeAsync(2);
        await kafka.KillAsync(leader);
        Assert.NotEqual(leader, await ProduceAndMirrorAsync());
        await kafka.RestartAsync(leader);
        await ProduceAndMirrorAsync();
        Assert.Equal(await ReadSourceAsync(), (await _us.ReadAllAsync(_id, Topic, 0)).Bytes);
    }

    /// <summary>Kafka aborts the transaction when it times out, as after the death of a producer.</summary>
    [Fact]
    public async Task A_mirror_knows_which_transaction_was_aborted()
    {
        await CreateAsync(1);
        await ProduceAsync(TestRegion.Batch(2, 10, 1));
        var producer = await BeginAsync();
        await ProduceAsync(Transactional(producer, 3), $"{_name}");
        await ProduceAsync(TestRegion.Batch(2, 10, 2));

        // The log has 8 offsets once Kafka has written the abort marker.
        var end = await EndAsync();
        while (end < 8)
        {
            end = await EndAsync();
        }

        await _us.StatusAsync(status => status.Any(s => s.Topic == Topic && s.CopyLogEnd == end), _limit.Token);
        Assert.Equal(await ReadSourceAsync(), (await _us.ReadAllAsync(_id, Topic, 0)).Bytes);
        var mirror = _us.Broker.Partitions.Find(Topic, 0)!;
        Assert.Equal(8, mirror.LastStableOffset);
        Assert.Equal([new(producer.ProducerId, 2, 7)], mirror.FindAborted(0, 8));
    }

    [Fact]
    public async Task A_mirror_that_the_source_throttles_gets_everything()
    {
        await CreateAsync(1);
        await kafka.SetQuotaAsync("federation-link-us", "consumer_byte_rate=50000");
        try
        {
            for (var i = 0; i < 30; i++)
            {
                await ProduceAsync(TestRegion.Batch(1, 30_000, i));
            }

            await _us.StatusAsync(status => status.Any(s => s.Topic == Topic && s.CopyLogEnd == 30), _limit.Token);
        }
        finally
        {
            await kafka.SetQuotaAsync("federation-link-us", null);
        }

        Assert.Equal(await ReadSourceAsync(), (await _us.ReadAllAsync(_id, Topic, 0)).Bytes);
    }

    private async Task CreateAsync(params int[] replicas)
    {
        var answer = await _eu.AskAsync<CreateTopicsRequest, CreateTopicsResponse>(new()
        {
            TimeoutMs = 30_000,
            Topics =
            [
                // The records' timestamps are from 2023: with retention, Kafka would delete them.
                new()
                {
                    Name = Topic, NumPartitions = -1, ReplicationFactor = -1, Assignments = [new() { PartitionIndex = 0, BrokerIds = [.. replicas] }],
                    Configs = [new() { Name = "retention.ms", Value = "-1" }],
                },
            ],
        });
        Assert.Equal((short)ErrorCode.None, answer.Topics[0].ErrorCode);
        _id = answer.Topics[0].TopicId;
        var topic = new FederatedTopic(new TenantId("demo"), _name, 1, new("eu"), [new RegionId("us")], 1, ImmutableSortedDictionary<string, string>.Empty);
        _view.Swap(image => image with { Version = image.Version + 1, Topics = image.Topics.SetItem(topic.ClusterName, topic) });
        await _us.Mirror.WaitUntilMirroredAsync(Topic, _limit.Token);
    }

    /// <summary>Produces a batch, waits until the mirror has all records, and returns the leader.</summary>
    private async Task<int> ProduceAndMirrorAsync()
    {
        var leader = await ProduceAsync(TestRegion.Batch(5, 100, 1));
        var end = await EndAsync();
        await _us.StatusAsync(status => status.Any(s => s.Topic == Topic && s.CopyLogEnd == end && s.State == MirrorState.Following), _limit.Token);
        return leader;
    }

    private async Task<int> ProduceAsync(byte[] batch, string? transactionalId = null)
    {
        var request = new ProduceRequest
        {
            Acks = -1, TimeoutMs = 4000, TransactionalId = transactionalId, TopicData = [new() { TopicId = _id, PartitionData = [new() { Records = new(batch) }] }],
        };
        var (leader, _) = await kafka.AskLeaderAsync<ProduceRequest, ProduceResponse>(
            Topic, request, static answer => (ErrorCode)answer.Responses[0].PartitionResponses[0].ErrorCode, _limit.Token);
        return leader;
    }

    private async Task<long> EndAsync()
    {
        var request = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = Topic, Partitions = [new() { Timestamp = -1 }] }] };
        var (_, answer) = await kafka.AskLeaderAsync<ListOffsetsRequest, ListOffsetsResponse>(
            Topic, request, static answer => (ErrorCode)answer.Topics[0].Partitions[0].ErrorCode, _limit.Token);
        return answer.Topics[0].Partitions[0].Offset;
    }

    private async Task<byte[]> ReadSourceAsync()
    {
        var all = new List<byte>();
        for (long offset = 0, end = await EndAsync(); offset < end;)
        {
            var request = new FetchRequest
            {
                MaxBytes = int.MaxValue,
                Topics = [new() { TopicId = _id, Partitions = [new() { FetchOffset = offset, PartitionMaxBytes = int.MaxValue }] }],
            };
            var (_, answer) = await kafka.AskLeaderAsync<FetchRequest, FetchResponse>(
                Topic, request, static answer => (ErrorCode)answer.Responses[0].Partitions[0].ErrorCode, _limit.Token);
            var records = answer.Responses[0].Partitions[0].Records.Memory;
            var range = BatchRange.Read(records.Span);
            all.AddRange(records.Span[..range.WholeBytes]);
            offset = Math.Max(offset, range.NextOffset);
        }

        return [.. all];
    }

    /// <summary>Gets a producer id with a transaction timeout of one second.</summary>
    private async Task<InitProducerIdResponse> BeginAsync()
    {
        while (true)
        {
            foreach (var broker in kafka.EndPoints)
            {
                _limit.Token.ThrowIfCancellationRequested();
                var answer = await kafka.AskAsync<InitProducerIdRequest, InitProducerIdResponse>(
                    broker, new() { TransactionalId = _name, TransactionTimeoutMs = 1000 }, _limit.Token);
                if (answer.ErrorCode == 0)
                {
                    return answer;
                }
            }

            // Kafka creates __transaction_state when a client first looks for a transaction coordinator.
            await kafka.AskAsync<FindCoordinatorRequest, FindCoordinatorResponse>(kafka.EndPoints[0], new() { KeyType = 1, CoordinatorKeys = [_name] }, _limit.Token);
        }
    }

    private static byte[] Transactional(InitProducerIdResponse producer, int records)
    {
        var builder = new RecordBatchBuilder { ProducerId = producer.ProducerId, ProducerEpoch = producer.ProducerEpoch, BaseSequence = 0, IsTransactional = true };
        for (var i = 0; i < records; i++)
        {
            builder.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), NullableBytes.Null, new NullableBytes(new byte[10]));
        }

        return builder.Build();
    }
}

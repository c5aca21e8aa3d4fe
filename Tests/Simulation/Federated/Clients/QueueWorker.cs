using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Clients;

/// <summary>The only member of a share group. It follows the home of its topic, accepts most records, and rejects the others.</summary>
internal sealed class QueueWorker(World world, TopicPlan topic) : Application(world)
{
    public const string Group = "workers";

    /// <summary>Each region has a local topic with this name.</summary>
    public const string DeadLetters = "dlq.workers";

    private const short Version = 2;
    private const sbyte Gap = 0;
    private const sbyte Accept = 1;
    private const sbyte Reject = 3;

    private readonly string _id =
        Convert.ToBase64String(world.RandomOf("ids of workers").NextGuid().ToByteArray())[..22].Replace('+', '-').Replace('/', '_');
    private int _epoch;

    public TopicPlan Topic => topic;

    /// <summary>The ids of the records that it has got, in any region, once for each delivery.</summary>
    public List<int> Delivered { get; } = [];

    /// <summary>The records whose rejection a region has confirmed since the last audit.</summary>
    public List<(int Id, string Region)> Rejected { get; } = [];

    /// <summary>Apache Kafka has no dead-letter topics.</summary>
    public static bool HasDeadLetters(Plan plan) => plan.Has(Feature.ShareGroups) && !plan.Has(Feature.ApacheKafka);

    protected override string ChooseRegion(string? present) => World.HomeOf(topic);

    protected override async Task StepAsync(KafkaClient client)
    {
        var heartbeat = new ShareGroupHeartbeatRequest
        {
            GroupId = Group, MemberId = _id, MemberEpoch = _epoch, SubscribedTopicNames = [topic.Name],
        };
        _epoch = (await client.CallAsync(heartbeat, 1, static (ShareGroupHeartbeatResponse answer) => answer.ErrorCode)).MemberEpoch;

        // After a revocation, a reader would create a topic of its own with that name.
        var describe = new MetadataRequest { Topics = [new() { Name = topic.Name }], AllowAutoTopicCreation = !IsOfReader };
        var metadata = await client.CallAsync(describe, 12, static (MetadataResponse one) => one.Topics[0].ErrorCode);
        for (var partition = 0; partition < TopicPlan.Partitions; partition++)
        {
            await WorkAsync(client, metadata.Topics[0].TopicId, partition);
        }
    }

    protected override void Restart() => _epoch = 0;

    private static short ErrorOf(ShareFetchResponse answer) => answer.Responses.SelectMany(static one => one.Partitions)
        .SelectMany(static one => (short[])[one.ErrorCode, one.AcknowledgeErrorCode]).Prepend(answer.ErrorCode)
        .FirstOrDefault(static error => error != (short)ErrorCode.None);

    /// <summary>One session: a fetch, and the answers to its records.</summary>
    private async Task WorkAsync(KafkaClient client, Guid topicId, int partition)
    {
        var fetch = new ShareFetchRequest
        {
            GroupId = Group, MemberId = _id, MaxWaitMs = 100, MinBytes = 1, MaxRecords = 100, BatchSize = 100,
            Topics = [new() { TopicId = topicId, Partitions = [new() { PartitionIndex = partition }] }],
        };
        var answer = await client.CallAsync<ShareFetchRequest, ShareFetchResponse>(fetch, Version, ErrorOf);
        var (answers, rejected) = (fetch.Topics[0].Partitions[0].AcknowledgementBatches, new List<int>());
        foreach (var data in answer.Responses.SelectMany(static one => one.Partitions))
        {
            var records = Reads.Parse(new() { PartitionIndex = partition, Records = data.Records }, offset: 0).Records;
            var offsets = data.AcquiredRecords.SelectMany(static range =>
                Enumerable.Range(0, (int)(range.LastOffset - range.FirstOffset + 1)).Select(i => range.FirstOffset + i));
            foreach (var offset in offsets)
            {
                var id = records.Find(record => record.Offset == offset)?.Id;
                var type = id is null ? Gap : id % 7 == 0 ? Reject : Accept;
                answers.Add(new() { FirstOffset = offset, LastOffset = offset, AcknowledgeTypes = [type] });
                Delivered.AddRange(id is null ? [] : [id.Value]);
                rejected.AddRange(type == Reject ? [id!.Value] : []);
                Story.Detail($"the worker in {client.Region} has got record {id} at {partition}-{offset}");
            }
        }

        fetch.ShareSessionEpoch = -1;
        await client.CallAsync<ShareFetchRequest, ShareFetchResponse>(fetch, Version, ErrorOf);
        Rejected.AddRange(rejected.Select(id => (id, client.Region)));
    }
}

using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Checks;

namespace Tests.Simulation.Federated.Clients;

/// <summary>Creates and deletes a local topic in turn. Without a fault, it finds the topic as it has left it (N8).</summary>
internal sealed class Administrator(World world, string region) : Application(world)
{
    public const string Topic = "scratch";

    /// <summary>All brokers know of a change after this time.</summary>
    private const int MinLifetimeMs = 1_000;
    private const int MaxLifetimeMs = 6_000;

    private bool? _exists;
    private long _changesMs;

    protected override string ChooseRegion(string? present) => region;

    protected override async Task StepAsync(KafkaClient client)
    {
        if (World.NowMs < _changesMs)
        {
            return;
        }

        var list = await client.CallAsync(new MetadataRequest { Topics = null }, 12, static (MetadataResponse _) => 0);
        var exists = list.Topics.Exists(static topic => topic.Name == Topic);
        Rules.Require("N8", !World.IsCalm || exists != !_exists, $"{Topic} {(exists ? "has returned" : "is gone")} in {region}");
        await (exists ? DeleteAsync(client) : CreateAsync(client));
        (_exists, _changesMs) = (World.IsCalm ? !exists : null, World.NowMs + MinLifetimeMs + Random.Next(MaxLifetimeMs));
    }

    protected override void Restart() => _exists = null;

    private static async Task CreateAsync(KafkaClient client)
    {
        var request = new CreateTopicsRequest { TimeoutMs = 5_000 };
        request.Topics.Add(new() { Name = Topic, NumPartitions = 1, ReplicationFactor = -1 });
        await client.CallAsync(
            request, 7, static (CreateTopicsResponse answer) => Unless(ErrorCode.TopicAlreadyExists, answer.Topics[0].ErrorCode));
    }

    private static async Task DeleteAsync(KafkaClient client) => await client.CallAsync(
        new DeleteTopicsRequest { TopicNames = [Topic], TimeoutMs = 5_000 },
        5,
        static (DeleteTopicsResponse answer) => Unless(ErrorCode.UnknownTopicOrPartition, answer.Responses[0].ErrorCode));

    /// <summary>After a retry, the error may be about the first attempt.</summary>
    private static short Unless(ErrorCode allowed, short error) => error == (short)allowed ? default : error;
}

using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Tests.Simulation.Federated.Clients;

/// <summary>Creates and deletes a local topic in turn. Without a fault, it finds the topic as it has left it (N8).</summary>
internal sealed class Administrator(World world, string region) : Application(world)
{
    private const string Topic = "scratch";
    private const int MaxLifetimeMs = 8_000;

    private bool? _exists;
    private long _changesMs;

    protected override string ChooseRegion(string? present) => region;

    protected override async Task StepAsync(KafkaClient client)
    {
        if (World.NowMs < _changesMs)
        {
            return;
        }

        // After a retry, the error may be about its own first attempt.
        var (expected, creates) = (World.IsCalm ? _exists : null, _exists != true);
        _exists = null;
        var error = await (creates ? CreateAsync(client, () => expected = null) : DeleteAsync(client, () => expected = null));
        Invariant.Require("N8", expected is null || !World.IsCalm || error == ErrorCode.None, $"{region} answers {error} for {Topic}");
        (_exists, _changesMs) = (creates, World.NowMs + World.Random.Next(MaxLifetimeMs));
    }

    protected override void Restart() => _exists = null;

    private static async Task<ErrorCode> CreateAsync(KafkaClient client, Action retries)
    {
        var request = new CreateTopicsRequest { TimeoutMs = 5_000 };
        request.Topics.Add(new() { Name = Topic, NumPartitions = 1, ReplicationFactor = -1 });
        var answer = await client.CallAsync(
            request, 7, static (CreateTopicsResponse answer) => Unless(ErrorCode.TopicAlreadyExists, answer.Topics[0].ErrorCode), retries);
        return (ErrorCode)answer.Topics[0].ErrorCode;
    }

    private static async Task<ErrorCode> DeleteAsync(KafkaClient client, Action retries)
    {
        var answer = await client.CallAsync(
            new DeleteTopicsRequest { TopicNames = [Topic], TimeoutMs = 5_000 },
            5,
            static (DeleteTopicsResponse answer) => Unless(ErrorCode.UnknownTopicOrPartition, answer.Responses[0].ErrorCode),
            retries);
        return (ErrorCode)answer.Responses[0].ErrorCode;
    }

    private static short Unless(ErrorCode allowed, short error) => error == (short)allowed ? default : error;
}

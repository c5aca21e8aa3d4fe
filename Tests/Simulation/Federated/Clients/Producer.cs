using Tests.Simulation.Federated.Checks;

namespace Tests.Simulation.Federated.Clients;

/// <summary>An idempotent producer. Its gateway forwards the records if the home is elsewhere.</summary>
internal sealed class Producer(World world, TopicPlan topic, string region) : Application(world)
{
    private const int IdleFromMs = 7_000;

    private ProducerSession? _session;

    protected override string Subject => $"{topic} {region}";

    protected override string ChooseRegion(string? present) => AnyRegionOf(topic, present ?? region);

    protected override async Task StepAsync(KafkaClient client)
    {
        if (_session is null || Random.Chance(0.03))
        {
            _session = await ProducerSession.BeginAsync(World, client, transactionalId: null);
            Rules.Require("N1", World.History.ProducerIds.Add(_session.Id), $"{client.Region} repeats the producer id {_session.Id}");
        }

        // When the operator deletes the records of an idle partition, its log stays empty.
        var isIdle = topic.Name == Plan.DeletedTopic && World.NowMs > IdleFromMs;
        await _session.WriteAsync(topic, isIdle ? 0 : Random.Next(TopicPlan.Partitions));
    }

    protected override void Restart() => _session = null;
}

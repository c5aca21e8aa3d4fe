using Broker.Node.Partitions;
using Federation.Core.Homes;

namespace Tests.Simulation.Homes;

/// <summary>One topic of a <see cref="HomeSimulation"/>, from its creation to its deletion, with its clients and its checks.</summary>
internal sealed class SimulatedTopic
{
    private readonly RegionBroker[] _brokers;

    public SimulatedTopic(HomeSimulation world, FederatedTopic created, int producers)
    {
        _brokers = world.Brokers;
        (Image, Id, FirstVersion) = (created, created.HomeId!.Value, world.Control.Version);
        Checks = new(world, this);
        Producers = [.. Enumerable.Range(0, producers).Select(id => new RegionProducer(world, this, id))];
        Consumers = [.. world.Brokers.Select(broker => new RegionConsumer(this, broker))];
    }

    /// <summary>What the ledger says about the topic, or has said last.</summary>
    public FederatedTopic Image { get; private set; }

    public Guid Id { get; }

    /// <summary>The first version of the ledger that has the topic.</summary>
    public int FirstVersion { get; }

    public bool IsDeleted { get; private set; }

    /// <summary>After the deletion: the brokers that had a replica that the ledger knew, and have not been told to delete it.</summary>
    public List<RegionBroker> Undeleted { get; } = [];

    /// <summary>The ledger has another topic with this name: it is from a backup, or an operator has adopted another one.</summary>
    public bool IsForgotten { get; private set; }

    public HomeChecks Checks { get; }

    public RegionProducer[] Producers { get; }

    /// <summary>One in each region.</summary>
    public RegionConsumer[] Consumers { get; }

    /// <summary>The home's place in <see cref="HomeSimulation.Regions"/>.</summary>
    public int Home => Array.IndexOf(HomeSimulation.Regions, Image.Home);

    /// <summary>A region's replica; null if it has none.</summary>
    public Topic? ReplicaIn(RegionBroker broker) => broker.Partitions.FindTopic(Id);

    /// <summary>The control ledger has changed.</summary>
    /// <param name="record">The change; null if the ledger was restored.</param>
    public void Take(FederationRecord? record, FederationImage ledger)
    {
        var image = ledger.Topics.GetValueOrDefault(Image.ClusterName);
        if (record is FederationRecord.TopicLeaving && image is null && !IsDeleted && !IsForgotten)
        {
            Undeleted.AddRange(_brokers.Where(broker =>
                ReplicaIn(broker) is not null && (Image.IsIn(broker.Id) || Image.FormerMirrorIn(broker.Id) is { State: not FormerMirrorState.Deleted })));
        }

        IsDeleted |= image is null;
        IsForgotten = !IsDeleted && image!.HomeId != Id;
        if (!IsDeleted && !IsForgotten && !ReferenceEquals(image, Image))
        {
            Image = image!;
            Checks.Changed(record);
        }
    }
}

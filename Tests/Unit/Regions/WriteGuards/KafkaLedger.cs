using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Tests.Unit.Control;

namespace Tests.Unit.WriteGuards;

/// <summary>A ledger with the topic orders, whose home eu and mirror us are on Apache Kafka.</summary>
internal sealed class KafkaLedger : IFederationView
{
    private readonly FederationLedger _ledger = DemoLedger.TwoRegions();
    private FederationImage? _moved;

    public KafkaLedger()
    {
        Do(new FederationCommand.CreateTopic("demo", "orders", 2, "eu", ["us"], new Dictionary<string, string>()));
        Do(new FederationCommand.NoteHome("demo", "orders", Guid.AllBitsSet) { IsOnKafka = true });
        Do(new FederationCommand.NoteKafkaReplica("demo", "orders", Guid.AllBitsSet, 1, new("us"), Guid.NewGuid(), false));
    }

    public event Action? Changed;

    public FederationImage Image => _moved ?? _ledger.Image;

    public FederatedTopic Orders => Image.Topics["demo.orders"];

    public IReadOnlyList<FederationRecord> Do(FederationCommand command, FederationError expected = FederationError.None)
    {
        var (records, reply) = _ledger.Decide(command, default);
        Assert.Equal(expected, reply.Error);
        records.ToList().ForEach(_ledger.Apply);
        Changed?.Invoke();
        return records;
    }

    /// <summary>Changes the topic as the switch of a tenant's move does. No command may follow.</summary>
    public void MoveHomeToOwnBrokers() => _moved = Image.WithTopic(Orders.WithKafkaReplica(Orders.Home, null));

    public IReadOnlyList<FederationRecord> SetRpo(string max, FederationError expected = FederationError.None) =>
        Do(new FederationCommand.SetRpo("demo", "orders", new Dictionary<string, string> { ["rpo.max"] = max }, []), expected);
}

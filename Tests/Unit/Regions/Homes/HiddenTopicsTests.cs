using Federation.Core.Homes;
using Federation.Core.Removal;
using Kernel.Ids;
using static Federation.Core.Homes.FederationCommand;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>Which topics gateways hide. The mirror of orders in us is on Apache Kafka.</summary>
public sealed class HiddenTopicsTests
{
    private static readonly Guid KafkaId = Guid.NewGuid();
    private static readonly Guid NewId = Guid.NewGuid();
    private static readonly Guid UnknownId = Guid.NewGuid();
    private readonly OrdersLedger _ledger = new();

    public HiddenTopicsTests() => NoteMirror(isFilling: false);

    [Fact]
    public void A_filling_mirror_and_another_topic_under_its_name_are_hidden()
    {
        Assert.Equal([UnknownId], Hidden(Us, KafkaId, UnknownId, Guid.Empty));
        Assert.False(_ledger.Image.Hides(_ledger.Orders with { Mirrors = [] }, Us, UnknownId));
        Assert.False(_ledger.Image.MayHide(_ledger.Orders, Eu));
        NoteMirror(isFilling: true);
        Assert.Equal([KafkaId], Hidden(Us, KafkaId));
    }

    [Fact]
    public void The_other_topic_stays_hidden_during_a_failover_to_the_mirror()
    {
        _ledger.Do(new FailOverTopic("demo", "orders", "eu", "us", new([], SilentMs: 70)));
        Assert.Equal(Us, _ledger.Orders.Home);
        Assert.Equal([UnknownId], Hidden(Us, KafkaId, UnknownId));
    }

    [Fact]
    public void A_home_hides_the_replicas_of_a_deleted_topic_but_no_unknown_one()
    {
        Replace();
        Assert.Equal([OrdersId, KafkaId], Hidden(Us, OrdersId, KafkaId, NewId, UnknownId));
        Assert.Empty(Hidden(Ap, OrdersId));
    }

    [Fact]
    public void A_ledger_from_a_backup_hides_no_home()
    {
        Replace();
        _ledger.Image = RepairRules.AfterRestore(_ledger.Image);
        Assert.Empty(Hidden(Us, OrdersId));
    }

    private void NoteMirror(bool isFilling) =>
        _ledger.Do(new NoteKafkaReplica("demo", "orders", OrdersId, _ledger.Orders.FencingEpoch, Us, KafkaId, isFilling));

    private void Replace()
    {
        _ledger.Do(new DeleteTopic("demo", "orders"));
        Array.ForEach([Eu, Us, Ap], region => _ledger.Do(new NoteRemoved("demo", "orders", region.Name)));
        _ledger.Do(new CreateTopic("demo", "orders", 2, "us", ["eu"], new Dictionary<string, string>()));
        _ledger.Do(new NoteHome("demo", "orders", NewId));
    }

    private Guid[] Hidden(RegionId region, params Guid[] found)
    {
        var hidden = Array.FindAll(found, id => _ledger.Image.Hides(_ledger.Orders, region, id));
        Assert.Equal(hidden.Length > 0, _ledger.Image.MayHide(_ledger.Orders, region));
        return hidden;
    }
}

using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Tests.Unit.Homes;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.TenantMoves;

/// <summary>After a failover, eu has returned with a fork.</summary>
public sealed class MovedForksTests
{
    private readonly OrdersLedger _ledger = new();
    private readonly string _fork;

    public MovedForksTests()
    {
        _ledger.FailOver(Us, [5, 5]);
        _fork = _ledger.Return(Eu, new(0, 5, 8));
    }

    [Fact]
    public void A_fork_moves_to_our_brokers_unless_it_is_being_deleted()
    {
        string? WhyNot(ClusterKind target) => MoveConflicts.WhyNotMovable(_ledger.Image, Eu, new("demo"), target);

        Assert.Null(WhyNot(ClusterKind.Federation));
        Assert.Contains("cannot move to or from Apache Kafka", WhyNot(ClusterKind.ApacheKafka), StringComparison.Ordinal);
        _ledger.Do(new FederationCommand.SettleFork("demo", "orders", _fork, Discard: true));
        Assert.Equal($"eu has not deleted {_fork} yet", WhyNot(ClusterKind.Federation));
    }

    [Fact]
    public void A_clients_topic_with_the_name_of_a_fork_is_none()
    {
        bool IsFork(Guid id) => MoveConflicts.IsFork(_ledger.Image, Eu, new("demo"), new($"demo.{_fork}", id, 1, []));

        Assert.Equal((true, false), (IsFork(_ledger.Orders.Forks[0].IdOf(_ledger.Orders)), IsFork(OrdersId)));
    }
}

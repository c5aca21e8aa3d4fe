using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>The topic orders was deleted in all regions. Then us comes back with a disk that still has it.</summary>
public sealed class ReturnedMirrorsTests
{
    private readonly OrdersLedger _ledger = new();

    public ReturnedMirrorsTests()
    {
        _ledger.Do(new FederationCommand.DeleteTopic("demo", "orders"));
        Array.ForEach([Eu, Us, Ap], region => _ledger.Do(new FederationCommand.NoteRemoved("demo", "orders", region.Name)));
    }

    [Fact]
    public void The_mirror_is_deleted_when_a_new_topic_needs_its_name()
    {
        Assert.Empty(Deleted(source: "eu"));
        CreateAgain(Guid.NewGuid());
        Assert.Equal([OrdersId], Deleted(source: "eu"));
    }

    [Fact]
    public void The_mirror_stays_while_the_home_lacks_the_new_topic()
    {
        CreateAgain(Guid.NewGuid());
        Assert.Empty(Deleted(source: "eu", homeHasSuccessor: false));
    }

    [Fact]
    public void A_replica_that_accepts_writes_stays()
    {
        CreateAgain(Guid.NewGuid());
        Assert.Empty(Deleted(source: null));
    }

    [Fact]
    public void A_topic_that_was_taken_over_again_stays()
    {
        CreateAgain(OrdersId);
        Assert.Empty(_ledger.Image.DeletedTopics);
        Assert.Empty(Deleted(source: "eu"));
    }

    [Fact]
    public void A_ledger_from_a_backup_deletes_nothing()
    {
        CreateAgain(Guid.NewGuid());
        _ledger.Image = RepairRules.AfterRestore(_ledger.Image);
        Assert.Empty(Deleted(source: "eu"));
    }

    private void CreateAgain(Guid id)
    {
        _ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 2, "eu", ["us"], new Dictionary<string, string>()));
        _ledger.Do(new FederationCommand.NoteHome("demo", "orders", id));
    }

    private IEnumerable<Guid> Deleted(string? source, bool homeHasSuccessor = true)
    {
        var driver = new MachineDriver(Us);
        ReturnedMirrors.Start(driver.Machine);
        driver.Run(_ledger, seconds: 1, call => call switch
        {
            RegionCall.ReadReplicas { Region: not null } inHome =>
                inHome.Topics.Where(_ => homeHasSuccessor).Select(static id => new ReplicaState(id, null, 1, [0, 0])).ToList(),
            RegionCall.ReadReplicas => new ReplicaState[] { new(OrdersId, source, 1, [10, 10]) },
            RegionCall.AlterHome => new AlterAnswer(ErrorCode.UnknownTopicId, null, [], []),
            _ => null,
        });
        return driver.Calls.OfType<RegionCall.AlterHome>().Where(static call => call.Task.DeletesMirror)
            .Select(static call => call.TopicId);
    }
}

using Federation.Core.ApacheKafka;
using Federation.Core.Consumers;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Tests.Unit.Homes;

namespace Tests.Unit.KafkaReplicas;

public sealed class CommitMarksTests
{
    [Fact]
    public void Only_marked_offsets_are_committed_again_and_a_group_that_refuses_is_named()
    {
        GroupSample[] groups = [Group("idle", "federation@5;own"), Group("plain", "own"), Group("busy", "federation@5;own")];
        var (driver, left) = (new MachineDriver(OrdersLedger.Eu), new List<string>());
        driver.Machine.Start(CommitMarks.RemoveAll(left));
        driver.Run(new(), seconds: 0, call => call switch
        {
            TenantCall.ReadNamedGroups read => Array.FindAll(groups, group => read.IsWanted(group.Name)),
            TenantCall.SetOffsets { Group: "busy" } => new RegionFailure("it has members"),
            _ => null,
        });

        var commits = driver.Calls.OfType<TenantCall.SetOffsets>().ToList();
        Assert.Equal(["idle", "busy"], commits.Select(static commit => commit.Group));
        Assert.Equal(new(7) { Metadata = "own" }, Assert.Single(commits[0].Offsets).Value);
        Assert.Equal(["busy"], left);
    }

    private static GroupSample Group(string name, string metadata) =>
        new(name, GroupType.Classic, "Empty", [], new Dictionary<TopicPartition, SampledOffset>
        {
            [new("t", 0)] = new(7) { Metadata = metadata },
            [new("t", 1)] = new(8),
        });
}

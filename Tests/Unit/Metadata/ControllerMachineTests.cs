using Broker.Core.Controllers;
using Broker.Core.Metadata;
using Kernel.Machines;
using Protocol.Wire.Messages;

namespace Tests.Unit.Metadata;

public class ControllerMachineTests
{
    private readonly ClusterLedger _ledger = Clusters.Of(2);
    private readonly ControllerMachine _machine = new(TimeSpan.FromSeconds(3));
    private Now _now = Ledgers.Now;

    [Fact]
    public void A_broker_whose_connection_has_closed_is_fenced_before_its_session_ends()
    {
        Tick();
        Hear(1, "first");
        Hear(2, "old");
        Hear(2, "new");
        Step(new ControllerInput.Disconnected(1, "first"));
        Step(new ControllerInput.Disconnected(2, "old"));
        var fence = new ClusterCommand.ChangeBroker(1, _ledger.Image.Brokers[1].BrokerEpoch, BrokerChange.Fence);
        Assert.Equal([fence], Enumerable.Range(0, 10).SelectMany(_ => Tick()).ToList());

        // The metadata log has not committed it.
        Step(new ControllerInput.Decided(fence));
        Assert.Equal([fence], Tick());
    }

    [Theory]
    [InlineData(1, false, "", FormationStep.Wait)]
    [InlineData(1, false, "n", FormationStep.Wait)]
    [InlineData(1, false, "nn", FormationStep.Form)]
    [InlineData(1, false, "y", FormationStep.Join)]
    [InlineData(2, false, "", FormationStep.Wait)]
    [InlineData(2, false, "n", FormationStep.Join)]
    [InlineData(2, false, "nn", FormationStep.Join)]
    [InlineData(2, true, "n", FormationStep.Wait)]
    [InlineData(2, true, "nn", FormationStep.Form)]
    [InlineData(2, true, "ny", FormationStep.Refuse)]
    public void One_node_forms_the_cluster_once_no_other_can_have_metadata(int nodeId, bool wasSingle, string answers, FormationStep step)
    {
        int[] controllers = [1, 2, 3];
        var hasMetadata = controllers.Where(id => id != nodeId).Zip(answers).ToDictionary(answer => answer.First, answer => answer.Second == 'y');
        Assert.Equal(step, ClusterFormation.Next(nodeId, wasSingle, controllers, hasMetadata));
    }

    private List<ClusterCommand> Tick()
    {
        _now = _now with { Monotonic = _now.Monotonic + ControllerMachine.Interval };
        return Step(new ControllerInput.Tick(_ledger.Image, LeaderId: 0, IsLeader: true, BalanceSeconds: null));
    }

    private void Hear(int broker, string connection) => Step(new ControllerInput.Heartbeat(
        _ledger.Image, new BrokerHeartbeatRequest { BrokerId = broker, BrokerEpoch = _ledger.Image.Brokers[broker].BrokerEpoch }, connection));

    private List<ClusterCommand> Step(ControllerInput input)
    {
        var outbox = new Outbox<ControllerEffect>();
        _machine.Step(input, _now, outbox);
        return [.. outbox.Effects.OfType<ControllerEffect.Decide>().Select(decide => decide.Command)];
    }
}

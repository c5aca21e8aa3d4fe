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
    public void A_broker_whose_connection_and_port_have_closed_is_fenced_before_its_session_ends()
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

    [Fact]
    public void Features_are_finalized_once_when_the_log_and_all_unfenced_brokers_have_the_new_level()
    {
        Assert.Empty(Tick(upgraded: null));
        Assert.Empty(Tick(upgraded: [0, 1]));
        var finalize = Assert.IsType<ClusterCommand.FinalizeFeatures>(Assert.Single(Tick(upgraded: [0, 1, 2])));
        Assert.Empty(Tick(upgraded: [0, 1, 2]));

        // The metadata log has not committed it, and broker 2 has stopped.
        Step(new ControllerInput.Decided(finalize));
        _ledger.Run(new ClusterCommand.ChangeBroker(2, _ledger.Image.Brokers[2].BrokerEpoch, BrokerChange.Fence));
        _ledger.Run(Assert.Single(Tick(upgraded: [0, 1])));
        Step(new ControllerInput.Decided(finalize));
        Assert.Equal(2, _ledger.Image.TransactionVersion);
        Assert.Empty(Tick(upgraded: [0, 1]));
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

    private List<ClusterCommand> Tick(int[]? upgraded = null)
    {
        _now = _now with { Monotonic = _now.Monotonic + ControllerMachine.Interval };
        return Step(new ControllerInput.Tick(_ledger.Image, LeaderId: 0, IsLeader: true, BalanceSeconds: null, upgraded));
    }

    private void Hear(int broker, string connection) => Step(new ControllerInput.Heartbeat(
        _ledger.Image, new BrokerHeartbeatRequest { BrokerId = broker, BrokerEpoch = _ledger.Image.Brokers[broker].BrokerEpoch }, connection));

    private List<ClusterCommand> Step(ControllerInput input)
    {
        var outbox = new Outbox<ControllerEffect>();
        _machine.Step(input, _now, outbox);
        foreach (var probe in outbox.Effects.OfType<ControllerEffect.Probe>())
        {
            Step(new ControllerInput.Unreachable(probe.NodeId, probe.BrokerEpoch));
        }

        return [.. outbox.Effects.OfType<ControllerEffect.Decide>().Select(decide => decide.Command)];
    }
}

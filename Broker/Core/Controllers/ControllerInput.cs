using Broker.Core.Metadata;
using Protocol.Wire.Messages;

namespace Broker.Core.Controllers;

/// <summary>What happens to a <see cref="ControllerMachine"/>.</summary>
public abstract record ControllerInput
{
    /// <summary>The host sends this every <see cref="ControllerMachine.Interval"/>, also while its node does not lead the metadata log.</summary>
    /// <param name="LeaderId">The node that leads the metadata log; -1 if none is known.</param>
    /// <param name="IsLeader">Whether it is this node.</param>
    /// <param name="BalanceSeconds">leader.imbalance.check.interval.seconds; null if auto.leader.rebalance.enable is off.</param>
    /// <param name="Upgraded">
    /// The nodes that have reported <see cref="FeatureRules.FeaturesLevel"/> to this leader, itself included.
    /// Null while the metadata log has a lower level.
    /// </param>
    public sealed record Tick(ClusterImage Image, int LeaderId, bool IsLeader, long? BalanceSeconds, IReadOnlyCollection<int>? Upgraded = null) : ControllerInput;

    /// <summary>A broker's heartbeat. The step's last effect is its <see cref="ControllerEffect.Answer"/>.</summary>
    /// <param name="Connection">Equal for the heartbeats of one connection.</param>
    public sealed record Heartbeat(ClusterImage Image, BrokerHeartbeatRequest Request, object Connection) : ControllerInput;

    /// <summary>A connection that has carried heartbeats has closed.</summary>
    public sealed record Disconnected(int NodeId, object Connection) : ControllerInput;

    /// <summary>A <see cref="ControllerEffect.Probe"/> got no connection.</summary>
    public sealed record Unreachable(int NodeId, long BrokerEpoch) : ControllerInput;

    /// <summary>The command of a <see cref="ControllerEffect.Decide"/> was committed, or has failed.</summary>
    public sealed record Decided(ClusterCommand Command) : ControllerInput;
}

/// <summary>What a <see cref="ControllerMachine"/> asks its host to do.</summary>
public abstract record ControllerEffect
{
    /// <summary>Give a command to the metadata log without waiting for it, and send <see cref="ControllerInput.Decided"/> later.</summary>
    public sealed record Decide(ClusterCommand Command) : ControllerEffect;

    /// <summary>Send <see cref="ControllerInput.Disconnected"/> when the connection closes.</summary>
    public sealed record Watch(int NodeId, object Connection) : ControllerEffect;

    /// <summary>Open a TCP connection to the broker. Send <see cref="ControllerInput.Unreachable"/> if that fails.</summary>
    public sealed record Probe(int NodeId, long BrokerEpoch) : ControllerEffect;

    /// <summary>Answer the heartbeat.</summary>
    public sealed record Answer(BrokerHeartbeatResponse Response) : ControllerEffect;
}

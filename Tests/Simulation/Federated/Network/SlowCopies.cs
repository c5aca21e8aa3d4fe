using System.Buffers.Binary;
using System.Net;
using Federation.Core.TenantMoves;
using Protocol.Wire;
using Tests.Simulation.Federated.Grants;

namespace Tests.Simulation.Federated.Network;

/// <summary>Lets copies within a region lag, which no bandwidth limit does: the target of a move, and copies of shared topics.</summary>
internal sealed class SlowCopies(World world)
{
    private const int AppendMs = 1_500;

    /// <inheritdoc cref="VirtualNetwork.ExtraMs"/>
    public int DelayMs(IPEndPoint to, byte[] packet)
    {
        var isAppend = to.Port == MachineConfig.BrokerPort && packet.Length >= sizeof(int) + sizeof(short)
            && BinaryPrimitives.ReadInt16BigEndian(packet.AsSpan(sizeof(int))) == (short)ApiKey.MirrorAppend;
        return isAppend && world.Machines.Find(machine => machine.Address.Equals(to.Address))?.Cluster is { } cluster
            && cluster != world.ClusterIn(cluster.Region) && !IsAwaitedByReader(cluster) ? AppendMs : 0;
    }

    /// <summary>A reader's move does not begin its switch while the copy lags, so it would never meet a working consumer.</summary>
    private bool IsAwaitedByReader(ClusterPlan cluster) =>
        world.Ledger.MoveOf(new(cluster.Region), ReadingTenant.Name) is { Phase: TenantMovePhase.Preparing or TenantMovePhase.Copying };
}

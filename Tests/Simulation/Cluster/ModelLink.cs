using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Tests.Simulation.Cluster;

/// <summary>Appends the batches of another region to a mirror, with that region's offsets and leader epochs. Repeats each until it is acknowledged.</summary>
internal sealed class ModelLink(ClusterSimulation world)
{
    public const long FencingEpoch = 1;

    private const int TimeoutMs = 300;
    private const int MaxPauseMs = 400;

    private int _epoch;

    /// <summary>The mirror has acknowledged all records before this offset.</summary>
    public long End { get; private set; }

    public void Next()
    {
        if (world.IsEnding)
        {
            return;
        }

        _epoch += world.Random.Chance(0.05) ? 1 + world.Random.Next(10) : 0;
        var builder = new RecordBatchBuilder { BaseOffset = End, PartitionLeaderEpoch = _epoch };
        builder.Append(world.Now.WallMs, NullableBytes.Null, BitConverter.GetBytes(world.NextValue()));
        Send(builder.Build(), End);
    }

    private void Send(byte[] batch, long offset)
    {
        if (offset < End)
        {
            return;
        }

        world.After(TimeoutMs, () => Send(batch, offset));
        if (world.RecordsId is not null)
        {
            world.Ask(world.FindBroker(ClusterSimulation.Mirror, 0), (broker, respond) => broker.AppendMirrored(batch, respond), _ =>
            {
                if (offset == End)
                {
                    End++;
                    world.After(1 + world.Random.Next(MaxPauseMs), Next);
                }
            });
        }
    }
}

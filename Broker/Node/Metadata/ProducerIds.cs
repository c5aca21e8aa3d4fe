using Broker.Core.Metadata;
using Kernel;

namespace Broker.Node.Metadata;

/// <summary>
/// Assigns producer ids. It reserves them in the metadata log in blocks of a thousand, because each reservation waits for the disk. After a
/// restart, the rest of the last block is not used. See also <see cref="ProducerCounter"/>. The region's number is in the upper bits, so that ids of different regions differ: mirrored
/// batches keep their producer's id. They also differ from the ids that Apache Kafka assigns, which have zeros there.
/// </summary>
public sealed class ProducerIds(MetadataStore metadata, int regionSlot)
{
    private const int CounterBits = 48;

    // Region 0 uses the last number instead, which is free because a federation has far fewer regions. With 0, it would assign the same ids as Apache Kafka.
    private readonly long _region = regionSlot == 0 ? Limits.MaxRegionSlots - 1 : regionSlot;
    private readonly Lock _gate = new();
    private long _next;
    private long _end;
    private Task<ClusterReply>? _block;

    /// <summary>A producer id that no one has had. Fails with <see cref="IOException"/> when the metadata log cannot be written.</summary>
    public ValueTask<long> NextAsync()
    {
        lock (_gate)
        {
            if (_next < _end)
            {
                return new(Compose(_next++));
            }
        }

        return NextOfBlockAsync();
    }

    private async ValueTask<long> NextOfBlockAsync()
    {
        while (true)
        {
            Task<ClusterReply> block;
            lock (_gate)
            {
                if (_next < _end)
                {
                    return Compose(_next++);
                }

                // All waiting producers share one request for a new block.
                block = _block ??= metadata.ExecuteAsync(new ClusterCommand.AllocateProducerIds(Limits.ProducerIdBlock)).AsTask();
            }

            try
            {
                var ids = (ClusterReply.ProducerIds)await block.ConfigureAwait(false);
                lock (_gate)
                {
                    if (ReferenceEquals(_block, block))
                    {
                        (_next, _end, _block) = (ids.First, ids.First + ids.Count, null);
                    }
                }
            }
            catch
            {
                lock (_gate)
                {
                    if (ReferenceEquals(_block, block))
                    {
                        _block = null;
                    }
                }

                throw;
            }
        }
    }

    private long Compose(long counter)
    {
        Ensure.That(counter < 1L << CounterBits, "a region has 2^48 producer ids");
        return (_region << CounterBits) | counter;
    }
}

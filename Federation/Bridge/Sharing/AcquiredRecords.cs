using Federation.Bridge.Reading;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Federation.Bridge.Sharing;

/// <summary>
/// Takes the records that a consumer has acquired out of the answer to one share fetch. Batches can also have records of other consumers, and acquired offsets can have no record.
/// One owner.
/// </summary>
internal sealed class AcquiredRecords(RecordCopier copier)
{
    public List<Delivery> Deliveries { get; } = [];

    /// <summary>The acknowledgements for offsets that the client does not get.</summary>
    public List<AckRange> Skipped { get; } = [];

    /// <summary>Whether records are released only because they would take too much memory.</summary>
    public bool IsCut { get; private set; }

    public async ValueTask AddAsync(ShareFetchResponse.PartitionData data, CancellationToken cancel)
    {
        var partition = data.PartitionIndex;
        var batches = RecordCopier.BatchesOf(data.Records.Memory).Select(Describe).ToList();
        foreach (var range in data.AcquiredRecords)
        {
            var (next, end) = (range.FirstOffset, range.LastOffset + 1);
            foreach (var batch in batches.Where(batch => !batch.IsControl && batch.BaseOffset < end && batch.NextOffset > range.FirstOffset))
            {
                var batchEnd = Math.Min(end, batch.NextOffset);
                Skip(batch.BaseOffset, AckType.Gap);
                while (next < batchEnd)
                {
                    var copied = copier.Records.Count;
                    var stop = copier.IsFull ? new CopyStop(next) : await copier.CopyAsync(batch.Bytes, partition, next, end, cancel).ConfigureAwait(false);
                    foreach (var record in copier.Records.Skip(copied))
                    {
                        Skip(record.Offset, AckType.Gap);
                        Deliveries.Add(new(record, range.DeliveryCount));
                        next++;
                    }

                    // The group's limit of deliveries decides about a record that no consumer can read.
                    Skip(stop?.Offset ?? batchEnd, AckType.Gap);
                    Skip(stop is { Unreadable: not null } bad ? Math.Min(bad.Next, batchEnd) : batchEnd, AckType.Release);
                    IsCut |= stop is { Unreadable: null };
                }
            }

            // Offsets behind the last batch of the answer may have records that it lacks.
            Skip(Math.Min(end, batches.Count > 0 ? batches[^1].NextOffset : next), AckType.Gap);
            Skip(end, AckType.Release);

            void Skip(long before, AckType type)
            {
                if (before > next)
                {
                    Skipped.Add(new(partition, next, before - 1, type));
                    next = before;
                }
            }
        }
    }

    private static (ReadOnlyMemory<byte> Bytes, long BaseOffset, long NextOffset, bool IsControl) Describe(ReadOnlyMemory<byte> batch)
    {
        var header = new RecordBatchHeader(batch.Span);
        return (batch, header.BaseOffset, header.NextOffset, header.IsControl);
    }
}

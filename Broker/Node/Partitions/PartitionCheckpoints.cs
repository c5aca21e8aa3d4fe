using Broker.Node.Storage;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Partitions;

/// <summary>Checkpoints: data that is written from time to time, so that the next start has to read only a little of the log.</summary>
internal sealed class PartitionCheckpoints(Partition partition) : PartitionPart(partition)
{
    /// <summary>
    /// Syncs the log, and writes what an opening needs: index entries, leader epochs, and a producer snapshot. The caller must call
    /// <see cref="PartitionLog.NoteRecoveryPoint"/> once these are on disk. Only one thread at a time may call this.
    /// </summary>
    /// <param name="isDurable">Whether to sync the leader epochs. If false, the caller syncs everything afterwards.</param>
    /// <param name="isClosing">Whether this is the last checkpoint before the log is closed. Then the index also gets the largest timestamp.</param>
    public void Checkpoint(bool isDurable, bool isClosing)
    {
        TakenCheckpoint? taken;
        Flushed flushed;
        lock (Log.FlushGate)
        {
            Partition.Transactions.StoreAborted();
            taken = Log.TakeCheckpoint(isClosing);
            if (taken is null)
            {
                return;
            }

            flushed = Partition.Flusher.FlushOnce();
        }

        // Acknowledge the records before the files are written. A slow disk can take seconds for the files, and the responses of other partitions on the same
        // connections would have to wait too.
        Partition.Flusher.Complete(flushed);
        if (!flushed.IsOver)
        {
            WriteFiles(taken, isDurable);
        }
    }

    private void WriteFiles(TakenCheckpoint taken, bool isDurable)
    {
        FailedLog? failed = null;
        lock (Log.FlushGate)
        {
            var since = Services.Options.Clock.Monotonic;
            if (!Log.IsCurrent(taken))
            {
                Log.Repeat(taken);
            }
            else if (Partition.Flusher.SyncSealedIndexes(out failed))
            {
                Write(taken, isDurable);
            }
            else
            {
                Log.Repeat(taken);
                if (failed is null)
                {
                    Services.Options.Logger.LogWarning("The checkpoint of {Partition} could not be written: the disk refuses its indexes", Name);
                }
            }

            Partition.Flusher.WarnIfSlow("checkpoint", since);
        }

        Commits.Report(failed);
    }

    private void Write(TakenCheckpoint taken, bool isDurable)
    {
        try
        {
            taken.Active.Index.Store();
            if (taken.Snapshot is not null)
            {
                taken.Snapshots.Write(taken.EndOffset, taken.Snapshot, staysWithSegment: false);
            }

            if (taken.Epochs is not null)
            {
                Services.Storage.ReplaceAll(Path.Combine(taken.Log.Folder, LogNames.LeaderEpochs), taken.Epochs, isDurable);
            }
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            // The records are on disk, so this is no loss. The recovery point stays as it is, and the next checkpoint tries again.
            Log.Repeat(taken);
            if (!Log.IsDeleted)
            {
                Services.Options.Logger.LogWarning(refused, "The checkpoint of {Partition} could not be written", Name);
            }

            return;
        }

        Log.NoteWritten(taken);
    }
}

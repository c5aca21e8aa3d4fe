using Broker.Core.Append;
using Broker.Core.Replication;
using Broker.Node.Storage;
using Microsoft.Extensions.Logging;
using Protocol.Transport.Files;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>
/// Publishes the last stable offset, finds aborted transactions for readers, keeps their files, and guards verifications. What it knows follows from the log's
/// batches (<see cref="ProducerStates"/>), so it is the same on leaders, followers and mirrors.
/// </summary>
internal sealed class PartitionTransactions(Partition partition) : PartitionPart(partition)
{
    private const int MaxFindAttempts = 16;

    private ProducerStates? _published;
    private long _firstUnstableOffset = long.MaxValue;
    private long _lastAbortOffset = -1;
    private volatile int _generation;

    /// <summary>
    /// Changes when aborted transactions are forgotten. A reader that has records from before the change may not learn that they are aborted, so it must read again. Needs
    /// no lock.
    /// </summary>
    public int Generation => _generation;

    /// <summary>Call this before readers see another high watermark. The caller holds the lock.</summary>
    public void OnPublish(long highWatermark)
    {
        var producers = Log.Producers;
        if (producers != _published)
        {
            _published = producers;
            _generation++;
        }

        producers?.OnHighWatermark(highWatermark);
        Volatile.Write(ref _lastAbortOffset, producers?.Aborted.LastMarkerOffset ?? -1);
        Volatile.Write(ref _firstUnstableOffset, producers?.FirstUnstableOffset ?? long.MaxValue);
    }

    /// <summary>The last stable offset, for a high watermark that was read before this call. Needs no lock.</summary>
    public long StableOffsetAt(long highWatermark) => Math.Min(highWatermark, Math.Max(Volatile.Read(ref _firstUnstableOffset), Log.StartOffset));

    /// <summary>Whether records from an offset up to the last stable offset may be aborted. Needs no lock.</summary>
    public bool MayBeAborted(long fromOffset) => Volatile.Read(ref _lastAbortOffset) >= fromOffset;

    /// <summary>
    /// The aborted transactions that may have records from <paramref name="fromOffset"/> up to, but not including, <paramref name="toOffset"/>, in the order of their
    /// markers. Complete below the last stable offset. Throws <see cref="IOException"/>.
    /// </summary>
    public List<AbortedTransaction> FindAborted(long fromOffset, long toOffset)
    {
        for (var attempt = 0; attempt < MaxFindAttempts; attempt++)
        {
            if (TryFindAborted(fromOffset, toOffset) is { } found)
            {
                return found;
            }
        }

        throw new IOException($"the aborted transactions of {Name} change too often to be read");
    }

    /// <summary>
    /// Forgets the transactions whose abort markers are below an offset. Call this after compaction has durably removed all aborted records there, and before it removes
    /// such a marker: a consumer that is told of an aborted transaction skips the producer's records until it reads the marker. Durable on return. Throws
    /// <see cref="IOException"/>.
    /// </summary>
    public void ForgetAbortedBefore(long offset)
    {
        lock (Log.FlushGate)
        {
            long firstMarkerOffset;
            lock (Log.Gate)
            {
                offset = Math.Min(offset, Log.EndOffset);
                firstMarkerOffset = Log.Producers?.Aborted.FirstMarkerOffset ?? long.MaxValue;
            }

            if (!Log.IsUsable)
            {
                throw new IOException($"the log of {Name} is closed");
            }

            if (Log.Current is { } log && firstMarkerOffset < offset)
            {
                FilesOf(log).RaiseStart(offset);
                Forget(log, offset);
            }
        }
    }

    /// <summary>
    /// Moves older aborted transactions from memory to files, and forgets those of deleted segments. If the disk refuses that, the next call tries again. The caller
    /// holds the flush lock.
    /// </summary>
    public void StoreAborted()
    {
        if (Log.Current is not { } log || !Log.IsUsable || Log.Producers?.Aborted is not { } index)
        {
            return;
        }

        try
        {
            Forget(log, log.Segments[0].BaseOffset);
            while (NextFile(index) is var (file, content))
            {
                FilesOf(log).Write(file, content);
                lock (Log.Gate)
                {
                    index.OnStored(file);
                }
            }
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            Services.Options.Logger.LogWarning(refused, "The aborted transactions of {Partition} could not be written", Name);
        }
    }

    /// <summary>
    /// Call this before the coordinator is asked about a transactional batch. Returns false if there is no need to ask: the transaction is open here, or the append will
    /// be refused anyway.
    /// </summary>
    /// <param name="baseSequence">The batch's first sequence; -1 if it has none.</param>
    /// <param name="guard">To be passed with the batch, in either case.</param>
    public bool BeginVerification(long producerId, short epoch, int baseSequence, bool adds, out VerificationGuard guard)
    {
        guard = new(LeaderEpoch: -1, EndOffset: 0, adds);
        if (Partition.OpenOrNull() is not { } log)
        {
            return false;
        }

        lock (Log.Gate)
        {
            if (!Log.IsUsable || Replication.Role != ReplicaRole.Leader || Topic.Mirror is not null)
            {
                return false;
            }

            // Tenants share the internal topics. There, an open transaction does not show that the producer id belongs to the client.
            guard = new(Replication.AssignedEpoch, log.NextOffset, adds);
            return Log.EnsureProducers(Topic.Settings).BeginVerification(producerId, epoch, baseSequence) || Topic.IsInternal;
        }
    }

    /// <summary>Whether a marker of the producer was appended after the guard was made.</summary>
    public bool IsStale(long producerId, in VerificationGuard guard)
    {
        lock (Log.Gate)
        {
            return Log.Producers?.HasMarkerSince(producerId, guard.EndOffset) == true;
        }
    }

    /// <summary>Whether a transactional batch may be appended now, after its verification.</summary>
    public ProducerVerdict CheckVerified(in ProducerBatch batch, in VerificationGuard guard)
    {
        lock (Log.Gate)
        {
            return guard.LeaderEpoch == Replication.AssignedEpoch
                ? Log.EnsureProducers(Topic.Settings).CheckVerified(batch, guard)
                : new(ErrorCode.NotLeaderOrFollower);
        }
    }

    /// <summary>Whether the producer of the earliest open transaction has written nothing since a time, in ms since the epoch.</summary>
    public bool HasTransactionSilentSince(long timeMs)
    {
        if (Volatile.Read(ref _firstUnstableOffset) == long.MaxValue)
        {
            return false;
        }

        lock (Log.Gate)
        {
            return Log.Producers?.OldestTransactionSeenMs < timeMs;
        }
    }

    /// <summary>Returns null if a file was deleted meanwhile.</summary>
    private List<AbortedTransaction>? TryFindAborted(long fromOffset, long toOffset)
    {
        var found = new List<AbortedTransaction>();
        if (Partition.OpenOrNull() is not { } log)
        {
            throw new IOException($"the log of {Name} is closed");
        }

        List<AbortedFile> files;
        List<AbortedTransaction> recent;
        lock (Log.Gate)
        {
            if (Log.Producers is not { } producers)
            {
                return found;
            }

            (fromOffset, files, recent) = producers.Aborted.Find(fromOffset, toOffset);
        }

        foreach (var file in files)
        {
            DiskReads.ThrowIfForbidden();
            if (!FilesOf(log).TryFind(file, fromOffset, toOffset, found))
            {
                DropIfNamed(log, file);
                return null;
            }
        }

        found.AddRange(recent);
        return found;
    }

    /// <summary>If the index still names a file that cannot be read, deletes the file and throws. Without it, the next opening builds the index from the log.</summary>
    private void DropIfNamed(SegmentedLog log, AbortedFile file)
    {
        lock (Log.Gate)
        {
            if (Log.IsUsable && Log.Producers?.Aborted.Files.Contains(file) == true && !FilesOf(log).TryFind(file, 0, 0, []))
            {
                FilesOf(log).Delete(file);
                throw new IOException($"the file with the aborted transactions of {Name} from offset {file.FirstMarkerOffset} on is damaged. Restart the broker to rebuild it");
            }
        }
    }

    private (AbortedFile File, byte[] Content)? NextFile(AbortedIndex index)
    {
        lock (Log.Gate)
        {
            return index.NextFile(Services.Options.AbortedPerFile);
        }
    }

    /// <summary>The caller holds the flush lock.</summary>
    private void Forget(SegmentedLog log, long offset)
    {
        List<AbortedFile> needless;
        lock (Log.Gate)
        {
            if (Log.Producers?.Aborted is not { } index || index.FirstMarkerOffset >= offset)
            {
                return;
            }

            _generation++;
            needless = index.ForgetBefore(offset);
        }

        needless.ForEach(FilesOf(log).Delete);
    }

    private AbortedFiles FilesOf(SegmentedLog log) => new(Services.Storage, log.Folder);
}

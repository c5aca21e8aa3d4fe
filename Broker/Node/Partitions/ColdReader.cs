using System.Buffers;
using Microsoft.Extensions.Logging;
using Protocol.Transport.Files;
using Protocol.Wire;
using Protocol.Wire.Codec;

namespace Broker.Node.Partitions;

/// <summary>
/// Repeats a read that was <see cref="FetchSlice.IsCold"/> on a thread that may wait for the disk. That opens the file, loads the index and
/// fills the page cache, so the caller's next attempt usually succeeds. If it does not, the result of a second repetition is kept for the
/// caller. One for each reader of a partition, whose calls must not overlap.
/// </summary>
/// <param name="onRead">Tells the caller to try again. Called on any thread, without a lock.</param>
internal sealed class ColdReader(Action onRead)
{
    private const int BufferBytes = 256 * 1024;

    /// <summary>A result keeps its file open, and the caller may never come back.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(10);

    private volatile bool _isReading;
    private long _lastOffset = -1;
    private Result? _kept;

    /// <summary>Whether a thread waits for the disk. The caller is told when that ends.</summary>
    public bool IsReading => _isReading;

    /// <summary>Whose share of the threads a topic uses. Followers and links read for all tenants, so the topic's prefix decides.</summary>
    public static string TenantOf(string topic) => topic.IndexOf('.', StringComparison.Ordinal) is > 0 and var dot ? topic[..dot] : topic;

    /// <summary>Reads without waiting for the disk. If the result is cold, the caller will be told to try again.</summary>
    public FetchSlice Read(Partition partition, in LogRead read)
    {
        if (_isReading)
        {
            return read.WithoutRecords(partition);
        }

        var kept = _kept is null ? null : Interlocked.Exchange(ref _kept, null);
        var slice = read.From(partition, mayBlock: false);
        if (slice.IsCold && kept is not null && kept.Fits(read, LogState.Of(partition), slice.ReadableEnd))
        {
            return slice with { Error = kept.Slice.Error, Records = kept.Slice.Records, Aborted = kept.Slice.Aborted, IsCold = false };
        }

        kept?.Slice.Records.External?.Dispose();
        if (slice.IsCold)
        {
            Begin(partition, read);
        }

        return slice;
    }

    /// <summary>Begins to repeat a read that was cold.</summary>
    public void Begin(Partition partition, LogRead read)
    {
        var keeps = read.Offset == _lastOffset;
        (_isReading, _lastOffset) = (true, read.Offset);
        _ = DiskReads.RunAsync(TenantOf(partition.Topic.Name), () =>
        {
            var result = new Result(read, LogState.Of(partition), Load(partition, read));
            if (keeps)
            {
                _ = KeepAsync(result);
            }
            else
            {
                result.Slice.Records.External?.Dispose();
            }

            _isReading = false;
            onRead();
        });
    }

    private static FetchSlice Load(Partition partition, LogRead read)
    {
        partition.Services.Metrics.CountColdRead();
        var (buffer, slice) = (ArrayPool<byte>.Shared.Rent(BufferBytes), default(FetchSlice));
        try
        {
            slice = read.From(partition, mayBlock: true);
            for (var at = 0; slice.Records.External is { } bytes && at < bytes.LengthBytes;)
            {
                at += bytes.CopyTo(at, buffer.AsSpan(0, Math.Min(BufferBytes, bytes.LengthBytes - at)));
            }

            return slice;
        }
        catch (Exception failure)
        {
            // Whatever the failure is, the caller must hear of it, or it would wait for ever.
            slice.Records.External?.Dispose();
            partition.Services.Options.Logger.LogWarning(failure, "{Partition} could not be read", partition.Name);
            return new(ErrorCode.KafkaStorageError, WireRecords.Empty, -1, -1);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private async Task KeepAsync(Result result)
    {
        _kept = result;
        await Task.Delay(KeptFor, result.State.Partition.Services.Options.Clock.Provider).ConfigureAwait(false);
        if (ReferenceEquals(Interlocked.CompareExchange(ref _kept, null, result), result))
        {
            result.Slice.Records.External?.Dispose();
        }
    }

    /// <summary>While this stays the same, an offset has the same record.</summary>
    private readonly record struct LogState(Partition Partition, int LeaderEpoch, int Truncations)
    {
        public static LogState Of(Partition partition) => new(partition, partition.LeaderEpoch, partition.Log.Truncations);
    }

    private sealed record Result(LogRead Read, LogState State, FetchSlice Slice)
    {
        public bool Fits(in LogRead wanted, LogState state, long readableEnd)
        {
            var isSamePlace = Read with { MaxBytes = wanted.MaxBytes, MinOneBatch = wanted.MinOneBatch } == wanted;
            var hasRightSize = Read == wanted || (Slice.Records.LengthBytes > 0 && Slice.Records.LengthBytes <= wanted.MaxBytes);
            var isCurrent = State == state && Slice.ReadableEnd <= readableEnd;
            return isSamePlace && isCurrent && (Slice.Error == ErrorCode.None ? hasRightSize : Slice.Error == ErrorCode.KafkaStorageError);
        }
    }
}

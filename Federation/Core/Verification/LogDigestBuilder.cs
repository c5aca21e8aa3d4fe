using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using Protocol.Wire.Records;

namespace Federation.Core.Verification;

/// <summary>Computes a <see cref="LogDigest"/> from fetched batches. Fetch from <see cref="Next"/> and call <see cref="Add"/> until <see cref="IsDone"/>.</summary>
/// <param name="start">The log start offset.</param>
/// <param name="end">The last stable offset.</param>
public sealed class LogDigestBuilder(DigestRequest request, long start, long end)
{
    private const int BatchBytes = 24;
    private readonly List<BatchDigest> _batches = [];
    private readonly ArrayBufferWriter<byte> _headers = new();
    private readonly long _to = Math.Min(request.To, end);
    private readonly int _maxBatches =
        DigestRequest.MaxBatches * (request.ListsBatches ? 1 : Math.Max(1, request.MaxBytes / DigestRequest.MaxBytesLimit));

    private List<RecordDigest>? _records = request.ListsRecords ? [] : null;
    private long _readBytes;
    private bool _isDamaged;

    /// <summary>The first offset that is not covered yet.</summary>
    public long Next { get; private set; } = request.From;

    public bool IsDone => _isDamaged || Next < start || Next >= _to || _readBytes >= request.MaxBytes || _batches.Count >= _maxBatches
        || _records?.Count >= DigestRequest.MaxRecords;

    /// <summary>Adds the answer to a fetch from <see cref="Next"/>.</summary>
    /// <param name="records">May end within a batch. Empty if compaction has removed all further records.</param>
    /// <param name="aborted">The aborted transactions in the answer. Their records are left out, because mirrors lack those that older versions have copied.</param>
    public void Add(ReadOnlySpan<byte> records, AbortedRecords aborted)
    {
        var from = Next;
        var walk = new RecordBatchReader(records);
        while (!IsDone && walk.MoveNext())
        {
            var header = walk.Header;
            _readBytes += walk.Current.Length;
            if (header.BaseOffset >= _to)
            {
                Next = _to;
            }
            else if (RecordBatch.ComputeCrc(walk.Current) != header.Crc)
            {
                AddDamaged(Math.Max(Next, header.BaseOffset));
            }
            else if (header.NextOffset > Next)
            {
                if (!aborted.Contains(walk.Current))
                {
                    _batches.Add(BatchDigest.Of(header));
                    AddRecords(walk.Current);
                }

                Next = Math.Min(header.NextOffset, _to);
            }
        }

        if (records.IsEmpty)
        {
            Next = _to;
        }
        else if (Next == from)
        {
            // A broker returns at least the whole batch with the offset.
            AddDamaged(Next);
        }
    }

    public LogDigest Build()
    {
        var bytes = new byte[_batches.Count * BatchBytes];
        foreach (var (index, batch) in _batches.Index())
        {
            var to = bytes.AsSpan(index * BatchBytes);
            BinaryPrimitives.WriteInt64BigEndian(to, batch.BaseOffset);
            BinaryPrimitives.WriteInt64BigEndian(to[8..], batch.NextOffset);
            BinaryPrimitives.WriteInt32BigEndian(to[16..], batch.Records);
            BinaryPrimitives.WriteUInt32BigEndian(to[20..], batch.Crc);
        }

        // The same damage in both logs must not make their digests equal.
        byte[] hash = _isDamaged ? [] : SHA256.HashData(bytes);
        return new(start, end, Next, hash, _readBytes)
        {
            Batches = request.ListsBatches ? [.. _batches] : [], Records = _isDamaged ? null : _records,
        };
    }

    private void AddRecords(ReadOnlySpan<byte> batch)
    {
        if (_records is null || new RecordBatchHeader(batch).IsControl)
        {
            return;
        }

        using var record = new RecordReader(batch);
        while (record.RecordCount <= DigestRequest.MaxRecords && record.MoveNext())
        {
            if (record.Offset >= request.From)
            {
                _records.Add(RecordDigest.Of(record, request.WithHeaders ? _headers : null));
            }
        }

        _records = record.IsMalformed || record.RecordCount > DigestRequest.MaxRecords ? null : _records;
    }

    /// <summary>The header of a damaged batch cannot be trusted, so the digest ends with its first offset.</summary>
    private void AddDamaged(long offset)
    {
        _batches.Add(new(offset, offset + 1, 0, 0, IsDamaged: true, IsCleaned: false));
        (Next, _isDamaged) = (offset + 1, true);
    }
}

using Federation.Core.Verification;
using Protocol.Wire.Records;
using Aborted = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse.PartitionData.AbortedTransaction;

namespace Tests.Unit.Verification;

/// <summary>A partition's batches, which answer requests for digests as a broker's do.</summary>
internal sealed class MemoryLog(IEnumerable<byte[]> batches)
{
    public List<byte[]> Batches { get; } = [.. batches];

    public long Start { get; set; }

    /// <summary>Null: the end of the last batch.</summary>
    public long? End { get; set; }

    public bool IsCompacted { get; init; }

    public Aborted[] Aborted { get; init; } = [];

    /// <summary>A fetch returns this many bytes, but at least one batch.</summary>
    public int FetchBytes { get; init; } = 300;

    public static long BaseOf(byte[] batch) => new RecordBatchHeader(batch).BaseOffset;

    public static long NextOf(byte[] batch) => new RecordBatchHeader(batch).NextOffset;

    public static byte[] Batch(long offset, int records, byte value = 0, int epoch = 0, long transaction = -1)
    {
        var builder = new RecordBatchBuilder { BaseOffset = offset, PartitionLeaderEpoch = epoch, IsTransactional = transaction >= 0, ProducerId = transaction };
        for (var i = 0; i < records; i++)
        {
            builder.Append(1000, default, new[] { value });
        }

        return builder.Build();
    }

    /// <summary>Batches of two records each, from offset 0 on.</summary>
    public static byte[][] Pairs(int count) => [.. Enumerable.Range(0, count).Select(static i => Batch(2 * i, 2))];

    /// <summary>Runs a comparison until it ends, or until it may pause and <paramref name="pauses"/> says so.</summary>
    public static LogComparison Compare(MemoryLog home, MemoryLog mirror, LogComparison? comparison = null, Func<bool>? pauses = null)
    {
        comparison ??= new("demo.t", 0, rangeBytes: 200);
        while (comparison.Request is { } request && !(comparison.MayPause && pauses?.Invoke() == true))
        {
            Assert.True(request.IsValid);
            comparison.Take((comparison.AsksHome ? home : mirror).Digest(request));
        }

        return comparison;
    }

    public LogDigest Digest(DigestRequest request)
    {
        var digest = new LogDigestBuilder(request, Start, End ?? (Batches.Count == 0 ? Start : NextOf(Batches[^1])));
        while (!digest.IsDone)
        {
            var rest = Batches.SkipWhile(batch => NextOf(batch) <= digest.Next).ToList();
            digest.Add(rest.SelectMany(static batch => batch).Take(Math.Max(FetchBytes, rest.FirstOrDefault()?.Length ?? 0)).ToArray(), new(Aborted));
        }

        return digest.Build() with { IsCompacted = IsCompacted && request.ListsBatches };
    }
}

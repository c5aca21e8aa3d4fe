using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Kernel;
using Kernel.Machines;

namespace Federation.Bridge.Writing;

/// <summary>The records of one request, and what has become of them. Its <see cref="WriteQueue"/> reports each record once.</summary>
/// <param name="timestampMs">The time of records that have none.</param>
/// <param name="deadline">After this time, no batch is sent again.</param>
internal sealed class Write(IReadOnlyList<OutgoingRecord> records, long timestampMs, Instant deadline)
{
    private const int MaxShownRanges = 20;

    private readonly TaskCompletionSource<Write> _completed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _open = records.Count;

    /// <summary>Empty when <see cref="Completion"/> has completed, because their memory is no longer counted then.</summary>
    public IReadOnlyList<OutgoingRecord> Records => records;

    public long TimestampMs => timestampMs;

    public Instant Deadline => deadline;

    /// <summary>In the order of the records. Valid when <see cref="Completion"/> has completed.</summary>
    public WriteResult[] Results { get; } = new WriteResult[records.Count];

    /// <summary>Completes when all records have results. It never fails.</summary>
    public Task<Write> Completion => _completed.Task;

    /// <summary>How many records are known to be stored.</summary>
    public int Stored { get; private set; }

    /// <summary>Throws <see cref="ProblemException"/> if a request exceeds a limit, or if a record cannot exist.</summary>
    public static void Check(IReadOnlyList<OutgoingRecord> records, string? idempotencyKey)
    {
        CheckCount(records.Count);
        CheckKey(idempotencyKey);
        var headers = 0;
        for (var i = 0; i < records.Count; i++)
        {
            headers += records[i].Headers.Length;
            if (records[i].TimestampMs < 0)
            {
                throw ProblemKind.Invalid.Error("its timestamp is before 1970").At($"records[{i}]");
            }
        }

        if (headers > Limits.MaxBridgeHeaders)
        {
            throw TooManyHeaders();
        }
    }

    /// <summary>Throws <see cref="ProblemException"/> if a request may not have this many records.</summary>
    public static void CheckCount(int records)
    {
        if (records is 0 or > Limits.MaxBridgeRecords)
        {
            throw records == 0 ? ProblemKind.Invalid.Error("the request has no records", 422) : ProblemKind.TooLarge.Error($"a request may have {Limits.MaxBridgeRecords} records");
        }
    }

    /// <summary>Throws <see cref="ProblemException"/> if a text cannot be an idempotency key.</summary>
    public static void CheckKey(string? idempotencyKey)
    {
        if (idempotencyKey is { Length: 0 or > Limits.MaxIdempotencyKeyChars })
        {
            throw ProblemKind.Invalid.Error($"an idempotency key has 1 to {Limits.MaxIdempotencyKeyChars} characters");
        }
    }

    /// <summary>The idempotency key for one record of a stream that has a key as a whole.</summary>
    public static string KeyOfPart(string key, long position) => $"\n{position}/{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(key)))}";

    public static ProblemException TooManyHeaders() => ProblemKind.TooLarge.Error($"the records of a request may have {Limits.MaxBridgeHeaders} headers in all");

    /// <summary>A hash of the records as the client has sent them. Gateways of all releases must compute the same one.</summary>
    public byte[] Fingerprint()
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var record in records)
        {
            AddNumber(record.Partition ?? -1);
            AddNumber(record.TimestampMs ?? -1);
            AddBytes(record.Key);
            AddBytes(record.Value);
            AddNumber(record.Headers.Length);
            foreach (var header in record.Headers)
            {
                AddBytes(Encoding.UTF8.GetBytes(header.Key));
                AddBytes(OutgoingRecord.BytesOf(header.Value));
            }
        }

        return hash.GetHashAndReset();

        void AddNumber(long number)
        {
            Span<byte> bytes = stackalloc byte[sizeof(long)];
            BinaryPrimitives.WriteInt64BigEndian(bytes, number);
            hash.AppendData(bytes);
        }

        void AddBytes(ReadOnlyMemory<byte>? bytes)
        {
            AddNumber(bytes?.Length ?? -1);
            hash.AppendData(bytes.GetValueOrDefault().Span);
        }
    }

    public void Report(int index, WriteResult result)
    {
        Results[index] = result;
        Stored += result.Problem is null ? 1 : 0;
        if (--_open == 0)
        {
            records = [];
            _completed.SetResult(this);
        }
    }

    /// <summary>The problem that decides what the client has to do, with the records that are stored in spite of it; null if all records are stored.</summary>
    public Problem? Failure()
    {
        if (Stored == Results.Length)
        {
            return null;
        }

        var worst = Results.Select(static result => result.Problem).OfType<Problem>().MaxBy(WeightOf)!;
        var problem = worst with { MayBeWritten = Results.Any(static result => result.Problem?.MayBeWritten == true) };
        if (Results.Length == 1)
        {
            return problem;
        }

        var rest = Stored > 0 ? $"{Stored} of {Results.Length} records are stored: {RangesWith(null)}" : problem.MayBeWritten ? "No record is known to be stored" : "No record is stored";

        // A batch is refused as a whole, often without a word about which of its records is the cause.
        return problem with { Message = $"records[{RangesWith(worst)}]: {problem.Message.TrimEnd('.')}. {rest}" };
    }

    private static int WeightOf(Problem problem) =>
        problem.Kind == ProblemKind.Unauthenticated || problem.Kind == ProblemKind.Forbidden || problem.Kind == ProblemKind.KeyReused ? 3
        : problem.IsRetriable || problem.MayBeWritten ? 2
        : problem == WriteQueue.RefusedWithOthers ? 0
        : 1;

    /// <summary>The positions of the records that have a problem, or of those that are stored.</summary>
    private string RangesWith(Problem? problem)
    {
        var ranges = new List<string>();
        for (var first = 0; first < Results.Length && ranges.Count <= MaxShownRanges; first++)
        {
            var end = first;
            while (end < Results.Length && Results[end].Problem == problem)
            {
                end++;
            }

            if (end > first)
            {
                ranges.Add(ranges.Count == MaxShownRanges ? "…" : end == first + 1 ? $"{first}" : $"{first}-{end - 1}");
            }

            first = end;
        }

        return string.Join(", ", ranges);
    }
}

using Federation.Bridge.Sessions;
using Federation.Bridge.Writing;
using Kernel;

namespace Federation.Bridge.Http;

/// <summary>Collects the records of a request. With the defaults of a schema, they can be far larger than its body, so their size is limited and counted. One owner.</summary>
/// <param name="bodyBytes">The body has reserved the memory for records of this size.</param>
internal sealed class RecordList(Allowance memory, int bodyBytes) : IDisposable
{
    private const int MaxBytes = 2 * Limits.MaxBridgeBodyBytes;

    /// <summary>The reservation grows in steps, because each one takes time.</summary>
    private const int StepBytes = 64 * 1024;

    private long _bytes;
    private long _objectBytes;
    private int _headers;

    public List<OutgoingRecord> Records { get; } = [];

    /// <summary>Throws <see cref="ProblemException"/> if the records are too much.</summary>
    public void Add(OutgoingRecord record)
    {
        (_bytes, _headers) = (_bytes + record.SizeBytes, _headers + record.Headers.Length);
        if (_bytes > MaxBytes || _headers > Limits.MaxBridgeHeaders)
        {
            throw _bytes > MaxBytes ? ProblemKind.TooLarge.Error($"the records of a request may have {MaxBytes} bytes as they are stored") : Write.TooManyHeaders();
        }

        Reserve(record.ObjectBytes);
        Records.Add(record);
    }

    /// <summary>Counts the report of a record that is refused: its message, and that message in the answer.</summary>
    public void CountRefused(Problem problem) => Reserve(512 + (4L * problem.Message.Length));

    public void Dispose() => memory.Dispose();

    private void Reserve(long objectBytes)
    {
        _objectBytes += objectBytes;
        var bytes = _objectBytes + (Math.Max(0, _bytes - bodyBytes) * (Allowance.CopiesOfRequest - 1));
        memory.Grow(bytes / StepBytes * StepBytes);
    }
}

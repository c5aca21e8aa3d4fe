using Federation.Bridge.Sessions;
using Federation.Bridge.Writing;
using Kernel;

namespace Federation.Bridge.Http;

/// <summary>Collects the records of a request. With the defaults of a schema, they can be far larger than its body, so their size is limited and counted. One owner.</summary>
internal sealed class RecordList(Allowance memory) : IDisposable
{
    private const int MaxBytes = 2 * Limits.MaxBridgeBodyBytes;

    /// <summary>The reservation grows in steps, because each one takes time.</summary>
    private const int StepBytes = 64 * 1024;

    private long _bytes;
    private int _headers;

    public List<OutgoingRecord> Records { get; } = [];

    /// <summary>Throws <see cref="ProblemException"/> if the records are too much.</summary>
    public void Add(OutgoingRecord record)
    {
        var steps = _bytes / StepBytes;
        (_bytes, _headers) = (_bytes + record.SizeBytes, _headers + record.Headers.Length);
        if (_bytes > MaxBytes || _headers > Limits.MaxBridgeHeaders)
        {
            throw _bytes > MaxBytes ? ProblemKind.TooLarge.Error($"the records of a request may have {MaxBytes} bytes as they are stored") : Write.TooManyHeaders();
        }

        if (_bytes / StepBytes > steps)
        {
            memory.Count(_bytes);
        }

        Records.Add(record);
    }

    public void Dispose() => memory.Dispose();
}

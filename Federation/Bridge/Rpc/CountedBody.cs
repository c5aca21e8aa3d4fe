using System.Buffers;
using System.IO.Pipelines;
using Federation.Bridge.Sessions;
using Kernel;
using Microsoft.AspNetCore.Http.Features;

namespace Federation.Bridge.Rpc;

/// <summary>The body of a call. gRPC leaves the bytes of a message in it until all have arrived; meanwhile, they count against the tenant's memory.</summary>
internal sealed class CountedBody(PipeReader inner, Allowance memory) : PipeReader, IRequestBodyPipeFeature, IDisposable
{
    private static readonly Problem TooLarge = ProblemKind.TooLarge.Because($"a message may have {Limits.MaxBridgeBodyBytes} bytes; send several requests");

    private readonly Lock _gate = new();
    private ReadResult _last;
    private bool _isDisposed;

    public PipeReader Reader => this;

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        _last = await inner.ReadAsync(cancellationToken).ConfigureAwait(false);
        if ((IsTooLarge(_last.Buffer) ? TooLarge : TryCount(_last.Buffer.Length) ? null : Allowance.NoMemory) is { } problem)
        {
            inner.AdvanceTo(_last.Buffer.End);
            throw GrpcErrors.Of(problem);
        }

        return _last;
    }

    public override bool TryRead(out ReadResult result)
    {
        var hasRead = inner.TryRead(out result);
        _last = result;
        return hasRead;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        TryCount(_last.Buffer.Slice(consumed).Length);
        inner.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            memory.Dispose();
        }
    }

    /// <summary>A message begins with a flag and its length. The library would refuse it with RESOURCE_EXHAUSTED, after which clients try again.</summary>
    private static bool IsTooLarge(ReadOnlySequence<byte> message)
    {
        var reader = new SequenceReader<byte>(message);
        return reader.TryRead(out _) && reader.TryReadBigEndian(out int length) && (uint)length > Limits.MaxBridgeBodyBytes;
    }

    /// <summary>A read can end after its call has.</summary>
    private bool TryCount(long bytes)
    {
        lock (_gate)
        {
            return _isDisposed || memory.TryResize(bytes);
        }
    }
}

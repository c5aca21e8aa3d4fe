using System.Buffers;
using System.IO.Pipelines;
using Federation.Bridge.Sessions;
using Kernel;
using Microsoft.AspNetCore.Http.Features;

namespace Federation.Bridge.Rpc;

/// <summary>
/// The body of a call. gRPC leaves the bytes of a message in it until all have arrived; meanwhile, they count against the tenant's memory.
/// So does the parsed message, until the method calls <see cref="ReleaseMessage"/>.
/// </summary>
internal sealed class CountedBody(PipeReader inner, Session session) : PipeReader, IRequestBodyPipeFeature, IDisposable
{
    private const int PrefixBytes = 5;
    private const int OrdinaryBytes = 1024 * 1024;
    private const int MaxGzipRatio = 1032;

    /// <summary>See <see cref="MessageLimits"/>, which limits the number of objects.</summary>
    private const int ObjectBytesPerByte = 50;
    private const int MaxObjectBytes = 12 * 1024 * 1024;

    private static readonly Problem TooLarge = ProblemKind.TooLarge.Because($"a message may have {Limits.MaxBridgeBodyBytes} bytes; send several requests");

    private readonly Lock _gate = new();
    private readonly Allowance _memory = session.NewAllowance();
    private Allowance? _message;
    private ReadResult _last;
    private bool _isDisposed;

    public PipeReader Reader => this;

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        _last = await inner.ReadAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            // The library would refuse a large message with RESOURCE_EXHAUSTED, after which clients try again.
            var (isCompressed, length) = PrefixOf(_last.Buffer);
            if (length > Limits.MaxBridgeBodyBytes || !TryCount(_last.Buffer.Length))
            {
                throw new ProblemException(length > Limits.MaxBridgeBodyBytes ? TooLarge : Allowance.NoMemory);
            }

            if (_last.Buffer.Length >= PrefixBytes + length)
            {
                var plain = isCompressed ? Math.Min(length * MaxGzipRatio, Limits.MaxBridgeBodyBytes) : length;
                var bytes = (plain * (isCompressed ? 4 : 2)) + Math.Min(plain * ObjectBytesPerByte, MaxObjectBytes);
                var message = session.NewAllowance();
                await message.GrowAsync(bytes, cancellationToken).ConfigureAwait(false);
                Hold(message);
            }

            return _last;
        }
        catch (Exception e) when (e is ProblemException or OperationCanceledException)
        {
            inner.AdvanceTo(_last.Buffer.End);
            throw GrpcErrors.Of(session.Services.ProblemOf(e));
        }
    }

    /// <summary>The method has dropped the last message's records, or counts them itself.</summary>
    public void ReleaseMessage() => Hold(null);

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
            _memory.Dispose();
            ReleaseMessage();
        }
    }

    /// <summary>A message begins with a flag and its length. The length is 0 until both have arrived.</summary>
    private static (bool IsCompressed, long Length) PrefixOf(ReadOnlySequence<byte> message)
    {
        var reader = new SequenceReader<byte>(message);
        return reader.TryRead(out var flag) && reader.TryReadBigEndian(out int length) ? (flag != 0, (uint)length) : default;
    }

    private void Hold(Allowance? message)
    {
        lock (_gate)
        {
            _message?.Dispose();
            _message = message;
            if (_isDisposed)
            {
                message?.Dispose();
            }
        }
    }

    /// <summary>A read can end after its call has.</summary>
    private bool TryCount(long bytes)
    {
        lock (_gate)
        {
            // Parsing reserves for the worst case, for a moment. That must not end the tenant's streams of ordinary messages.
            return _isDisposed || _memory.TryResize(bytes) || (bytes <= OrdinaryBytes && _memory.TryGrow(bytes));
        }
    }
}

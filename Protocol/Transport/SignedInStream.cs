using System.Buffers.Binary;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Protocol.Transport;

/// <summary>
/// A connection to a server that limits how long clients stay signed in (KIP-368), for a program that uses the connection without having the credential. When
/// most of the session has passed, this stream signs in again before the program's next request, and keeps the server's answers to that from the program. One
/// thread may write while another reads. A write may have to wait for a read, because the latter receives those answers.
/// </summary>
/// <param name="server">The signed-in connection; disposed with this stream.</param>
/// <param name="session">How long the session is valid.</param>
internal sealed class SignedInStream(Stream server, BrokerAccess access, TimeSpan session, string clientId) : Stream
{
    // Clients count from zero, and never reach a negative number.
    private const int OwnCorrelationId = -1;
    private const int HeadBytes = 2 * sizeof(int);
    private const int MaxOwnAnswerBytes = 1024 * 1024;

    private long _signInAtMs = EndOf(session);

    // The request that is being written: how much of its length field was written, and then how many bytes of the request follow.
    private int _lengthBytes;
    private uint _requestLeft;

    // How many bytes of an answer the program still has to read.
    private int _answerLeft;
    private volatile TaskCompletionSource<byte[]>? _ownAnswer;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (buffer.Length > 0)
        {
            if (_lengthBytes == 0 && Environment.TickCount64 >= _signInAtMs)
            {
                await SignInAgainAsync(cancellationToken).ConfigureAwait(false);
            }

            var count = FollowRequest(buffer.Span);
            await server.WriteAsync(buffer[..count], cancellationToken).ConfigureAwait(false);
            buffer = buffer[count..];
        }
    }

    /// <param name="buffer">At least eight bytes.</param>
    /// <param name="cancellationToken">Cancels the read. The stream cannot be used afterwards.</param>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var head = 0;
        while (_answerLeft == 0)
        {
            if (await server.ReadAtLeastAsync(buffer[..HeadBytes], HeadBytes, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false) < HeadBytes)
            {
                return 0;
            }

            var length = BinaryPrimitives.ReadInt32BigEndian(buffer.Span) - sizeof(int);
            var isOwn = BinaryPrimitives.ReadInt32BigEndian(buffer.Span[sizeof(int)..]) == OwnCorrelationId;
            if (length < 0 || (isOwn && length > MaxOwnAnswerBytes))
            {
                throw new IOException($"the server sent an answer of {length} bytes");
            }

            if (isOwn)
            {
                var answer = new byte[length];
                await server.ReadExactlyAsync(answer, cancellationToken).ConfigureAwait(false);
                _ownAnswer?.TrySetResult(answer);
            }
            else
            {
                (_answerLeft, head) = (length, HeadBytes);
                if (length == 0 || buffer.Length == HeadBytes)
                {
                    return HeadBytes;
                }
            }
        }

        var count = await server.ReadAsync(buffer.Slice(head, Math.Min(buffer.Length - head, _answerLeft)), cancellationToken).ConfigureAwait(false);
        _answerLeft -= count;
        return head + count;
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Flush()
    {
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            server.Dispose();
        }

        base.Dispose(disposing);
    }

    /// <summary>When to sign in again.</summary>
    private static long EndOf(TimeSpan? session) => session is { } time ? Environment.TickCount64 + (long)(time.TotalMilliseconds * FrameClient.SessionPart) : long.MaxValue;

    /// <summary>Returns how many of the bytes belong to the request that is being written, or to the next one if that is complete.</summary>
    private int FollowRequest(ReadOnlySpan<byte> bytes)
    {
        var count = 0;
        while (_lengthBytes < sizeof(int) && count < bytes.Length)
        {
            _requestLeft = (_requestLeft << 8) | bytes[count++];
            _lengthBytes++;
        }

        if (_lengthBytes == sizeof(int))
        {
            var rest = (int)Math.Min(_requestLeft, (uint)(bytes.Length - count));
            count += rest;
            _requestLeft -= (uint)rest;
            _lengthBytes = _requestLeft == 0 ? 0 : _lengthBytes;
        }

        return count;
    }

    private async Task SignInAgainAsync(CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(FrameClient.SignInLimit);
        _signInAtMs = EndOf(await access.SignInAsync(
            request => AskAsync<SaslHandshakeRequest, SaslHandshakeResponse>(request, limit.Token),
            request => AskAsync<SaslAuthenticateRequest, SaslAuthenticateResponse>(request, limit.Token),
            limit.Token).ConfigureAwait(false));
    }

    private async Task<TResponse> AskAsync<TRequest, TResponse>(TRequest request, CancellationToken cancel)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        var answered = new TaskCompletionSource<byte[]>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ownAnswer = answered;
        using (var frame = FrameClient.WriteRequest(request, TRequest.Key!.Value, FrameStream.SaslVersion, OwnCorrelationId, clientId))
        {
            await server.WriteAsync(frame.ToArray(), cancel).ConfigureAwait(false);
        }

        // This version's answers have nothing between the correlation id and the body.
        var answer = await answered.Task.WaitAsync(cancel).ConfigureAwait(false);
        var reader = new WireReader(answer);
        var response = new TResponse();
        response.Read(ref reader, FrameStream.SaslVersion);
        return response;
    }
}

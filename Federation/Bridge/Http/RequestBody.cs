using System.Buffers.Binary;
using System.IO.Compression;
using Federation.Bridge.Sessions;
using Kernel;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Federation.Bridge.Http;

/// <summary>Bytes of a request, in pooled memory that counts against the tenant. One owner. Members throw <see cref="ProblemException"/>.</summary>
internal sealed class RequestBody(Allowance memory) : IDisposable
{
    private const int FirstBytes = 4096;

    private byte[] _buffer = [];
    private int _length;

    public static Problem TooLarge { get; } = ProblemKind.TooLarge.Because($"a body may have {Limits.MaxBridgeBodyBytes} bytes, also after decompression; send several requests");

    /// <summary>Valid until the next change.</summary>
    public ReadOnlyMemory<byte> Bytes => _buffer.AsMemory(0, _length);

    /// <summary>Whether a request's body is compressed.</summary>
    public static bool IsCompressed(HttpCall call) => call.Header("Content-Encoding")?.ToLowerInvariant() switch
    {
        null or "" or "identity" => false,
        "gzip" or "x-gzip" => true,
        var other => throw ProblemKind.Invalid.Error($"Content-Encoding is {Problem.Quote(other)}; only gzip is possible", StatusCodes.Status415UnsupportedMediaType),
    };

    /// <summary>Reads a whole body, and decompresses it.</summary>
    public static async ValueTask<RequestBody> ReadAsync(HttpCall call)
    {
        var (request, isCompressed) = (call.Context.Request, IsCompressed(call));

        // The server would end the connection at its own limit. A client that sends everything before it reads would then lose the answer.
        call.Context.Features.Get<IHttpMaxRequestBodySizeFeature>()!.MaxRequestBodySize = null;
        var body = new RequestBody(call.Session.NewAllowance());
        try
        {
            await body.ReserveAsync(request.ContentLength ?? 0, call.Aborted).ConfigureAwait(false);
            await body.FillAsync(request.Body, request.ContentLength, call.Aborted).ConfigureAwait(false);
            if (isCompressed)
            {
                await body.DecompressAsync(call.Aborted).ConfigureAwait(false);
            }

            return body;
        }
        catch
        {
            body.Dispose();
            throw;
        }
    }

    /// <summary>The error for a request whose body the server cannot read.</summary>
    public static Problem ProblemOf(BadHttpRequestException failure) => ProblemKind.Invalid.Because($"the body cannot be read: {failure.Message}") with { Code = failure.StatusCode };

    public async ValueTask AppendAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancel)
    {
        await ReserveAsync((long)_length + bytes.Length, cancel).ConfigureAwait(false);
        bytes.CopyTo(_buffer.AsMemory(_length));
        _length += bytes.Length;
    }

    /// <summary>Removes the bytes, and gives their memory back.</summary>
    public void Dispose()
    {
        Replace([]);
        _length = 0;
        memory.Dispose();
    }

    /// <param name="length">Null if it is not known.</param>
    private async ValueTask FillAsync(Stream source, long? length, CancellationToken cancel)
    {
        while (_length != length)
        {
            if (_length == Limits.MaxBridgeBodyBytes)
            {
                // One more byte is too much.
                await ReserveAsync(_length + await source.ReadAsync(new byte[1], cancel).ConfigureAwait(false), cancel).ConfigureAwait(false);
                return;
            }

            await ReserveAsync(_length + 1, cancel).ConfigureAwait(false);
            var read = await source.ReadAsync(_buffer.AsMemory(_length), cancel).ConfigureAwait(false);
            if (read == 0)
            {
                return;
            }

            _length += read;
        }
    }

    private async ValueTask DecompressAsync(CancellationToken cancel)
    {
        var packed = Bytes.ToArray();
        _length = 0;
        try
        {
            using var gzip = new GZipStream(new MemoryStream(packed), CompressionMode.Decompress);
            await FillAsync(gzip, length: null, cancel).ConfigureAwait(false);
        }
        catch (InvalidDataException)
        {
            throw NoGzip();
        }

        // The runtime does not report data that ends too early. Complete data ends with its length.
        if (packed.Length < sizeof(int) || BinaryPrimitives.ReadInt32LittleEndian(packed.AsSpan(^sizeof(int))) != _length)
        {
            throw NoGzip();
        }

        static ProblemException NoGzip() => ProblemKind.Invalid.Error("the body is not one complete gzip stream, although Content-Encoding says so");
    }

    private async ValueTask ReserveAsync(long bytes, CancellationToken cancel)
    {
        if (bytes > Limits.MaxBridgeBodyBytes)
        {
            throw new ProblemException(TooLarge);
        }

        if (bytes > _buffer.Length)
        {
            var size = (int)Math.Clamp(Math.Max(bytes, 2L * _buffer.Length), FirstBytes, Limits.MaxBridgeBodyBytes);
            await memory.ResizeAsync((long)size * Allowance.CopiesOfRequest, cancel).ConfigureAwait(false);
            var larger = RequestArrays.Rent(size);
            Bytes.CopyTo(larger);
            Replace(larger);
        }
    }

    private void Replace(byte[] buffer)
    {
        if (_buffer.Length > 0)
        {
            RequestArrays.Return(_buffer);
        }

        _buffer = buffer;
    }
}

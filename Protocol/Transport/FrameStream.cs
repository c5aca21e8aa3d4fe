using System.Buffers.Binary;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;

namespace Protocol.Transport;

/// <summary>Sends requests of the Kafka protocol over a stream, one at a time. For short conversations: <see cref="FrameClient"/> is for all others.</summary>
public sealed class FrameStream(Stream stream, string clientId)
{
    /// <summary>The version of SaslHandshake and SaslAuthenticate that this project's clients use.</summary>
    internal const short SaslVersion = 1;

    private const int MaxAnswerBytes = 16 * 1024 * 1024;
    private int _correlationId;

    /// <summary>Sends a request and reads its answer, whose bytes stay valid. Throws <see cref="IOException"/> or <see cref="WireFormatException"/>.</summary>
    public async Task<TResponse> CallAsync<TRequest, TResponse>(TRequest request, short version, CancellationToken cancel)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        var key = TRequest.Key!.Value;
        using (var frame = FrameClient.WriteRequest(request, key, version, ++_correlationId, clientId))
        {
            await stream.WriteAsync(frame.ToArray(), cancel).ConfigureAwait(false);
        }

        var head = new byte[sizeof(int)];
        await ReadAsync(head, cancel).ConfigureAwait(false);
        var length = BinaryPrimitives.ReadInt32BigEndian(head);
        if (length is < sizeof(int) or > MaxAnswerBytes)
        {
            throw new IOException($"the server answered {key} with {Connections.ForeignProtocol.DescribeAnswer(length)}");
        }

        var answer = new byte[length];
        await ReadAsync(answer, cancel).ConfigureAwait(false);
        var reader = new WireReader(answer);
        ResponseHeader.ReadCorrelationId(ref reader, key, version);
        var response = new TResponse();
        response.Read(ref reader, version);
        return response;
    }

    private async Task ReadAsync(byte[] bytes, CancellationToken cancel)
    {
        if (await stream.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, cancel).ConfigureAwait(false) < bytes.Length)
        {
            throw new EndOfStreamException("the server has closed the connection");
        }
    }
}

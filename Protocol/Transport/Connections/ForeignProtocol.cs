using System.Buffers.Binary;
using System.Text;

namespace Protocol.Transport.Connections;

/// <summary>Names what the other side speaks instead of the Kafka protocol, from what would be the length of its first frame.</summary>
internal static class ForeignProtocol
{
    private static readonly string[] HttpStarts = ["GET ", "POST", "PUT ", "HEAD", "DELE", "OPTI", "PATC", "CONN", "TRAC", "PRI ", "HTTP"];

    /// <summary>What a server has sent instead of an answer.</summary>
    public static string DescribeAnswer(int length) => length >> 16 is 0x1503 or 0x1603 ? "a TLS alert, so it expects TLS"
        : length == BinaryPrimitives.ReadInt32BigEndian("HTTP"u8) ? "an HTTP answer, so this is not the port of a broker"
        : Describe(length);

    /// <summary>The reason for a log line.</summary>
    public static string Describe(int length)
    {
        Span<byte> bytes = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, length);
        if (bytes[0] == 0x16 && bytes[1] == 3)
        {
            return "a TLS handshake on a plaintext port";
        }

        var text = Encoding.Latin1.GetString(bytes);
        return HttpStarts.Contains(text) ? "an HTTP request"
            : text == "SSH-" ? "an SSH handshake"
            : text is "PROX" or "\r\n\r\n" ? "a PROXY header, which the listener does not accept from this address"
            : $"a frame length of {length}";
    }
}

using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Protocol.Transport.Connections;

/// <summary>What the first bytes of a connection say about its client in the PROXY protocol. Pure.</summary>
/// <param name="Length">How many of the bytes belong to the header; 0 if the connection has none.</param>
/// <param name="Client">Null if the connection keeps its own address, as a load balancer's health check does.</param>
/// <param name="Problem">Why the header is invalid; null if it is valid.</param>
internal readonly record struct ProxyHeader(int Length, IPEndPoint? Client = null, string? Problem = null)
{
    /// <summary>The longest header of version 2 that is accepted. Load balancers add some hundred bytes of extensions to the addresses.</summary>
    public const int MaxBytes = 4096;

    /// <summary>The longest header of version 1, as the protocol defines it.</summary>
    public const int MaxTextBytes = 107;

    private const int FixedBytes = 16;
    private static readonly SearchValues<char> Ipv6Characters = SearchValues.Create("0123456789abcdefABCDEF:.");

    private static ReadOnlySpan<byte> TextStart => "PROXY "u8;

    private static ReadOnlySpan<byte> BinaryStart => "\r\n\r\n\0\r\nQUIT\n"u8;

    /// <summary>
    /// Returns null if more bytes are needed, which is never so with <see cref="MaxBytes"/>. The first byte shows whether there is a header: no TLS record begins like one,
    /// and neither does the length of a frame that a server accepts.
    /// </summary>
    public static ProxyHeader? Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
        {
            return null;
        }

        var isText = bytes[0] == TextStart[0];
        var start = isText ? TextStart : BinaryStart;
        var common = bytes.CommonPrefixLength(start);
        return common == 0 ? new ProxyHeader(0)
            : common < Math.Min(bytes.Length, start.Length) ? Invalid("it has no signature")
            : isText ? ReadText(bytes)
            : ReadBinary(bytes);
    }

    private static ProxyHeader Invalid(string problem) => new(0, Problem: problem);

    private static ProxyHeader? ReadText(ReadOnlySpan<byte> bytes)
    {
        var end = bytes[..Math.Min(bytes.Length, MaxTextBytes)].IndexOf("\r\n"u8);
        if (end < 0)
        {
            return bytes.Length < MaxTextBytes ? null : Invalid($"its line is longer than {MaxTextBytes} bytes");
        }

        var words = Encoding.Latin1.GetString(bytes[..end]).Split(' ');
        if (words[1] == "UNKNOWN")
        {
            return new(end + 2);
        }

        return words is [_, "TCP4" or "TCP6", var source, var target, var sourcePort, var targetPort]
            && EndPointOf(words[1], source, sourcePort) is { } client && EndPointOf(words[1], target, targetPort) is not null
                ? new(end + 2, client)
                : Invalid("its line does not have TCP4 or TCP6 with two addresses and two ports");
    }

    private static IPEndPoint? EndPointOf(string family, string host, string port)
    {
        if (!IPAddress.TryParse(host, out var address) || !ushort.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return null;
        }

        // The runtime also parses forms such as 10.1, 0x7f.0.0.1 and [::1]:80.
        var isPlain = address.AddressFamily == AddressFamily.InterNetwork
            ? family == "TCP4" && address.ToString() == host
            : family == "TCP6" && !host.AsSpan().ContainsAnyExcept(Ipv6Characters);
        return isPlain && number.ToString(CultureInfo.InvariantCulture) == port ? Unmapped(address, number) : null;
    }

    private static ProxyHeader? ReadBinary(ReadOnlySpan<byte> bytes)
    {
        const byte local = 0x20, proxy = 0x21, tcp4 = 0x11, tcp6 = 0x21;
        if (bytes.Length < FixedBytes)
        {
            return null;
        }

        var (command, family) = (bytes[12], bytes[13]);
        var length = FixedBytes + BinaryPrimitives.ReadUInt16BigEndian(bytes[14..]);
        if (command is not (local or proxy) || (command == proxy && (family >> 4 > 3 || (family & 0xF) > 2)))
        {
            return Invalid("it has an unknown version, command or address family");
        }

        if (length > MaxBytes)
        {
            return Invalid($"it is longer than {MaxBytes} bytes");
        }

        if (bytes.Length < length)
        {
            return null;
        }

        // Other families, such as Unix sockets, have no address that limits or ACLs could use.
        if (command == local || family is not (tcp4 or tcp6))
        {
            return new(length);
        }

        var size = family == tcp4 ? 4 : 16;
        var addresses = bytes[FixedBytes..length];
        return addresses.Length < (2 * size) + (2 * sizeof(ushort))
            ? Invalid("it is too short for its addresses")
            : new(length, Unmapped(new(addresses[..size]), BinaryPrimitives.ReadUInt16BigEndian(addresses[(2 * size)..])));
    }

    /// <summary>A client has the same address for ACLs and limits, whether the load balancer listens on IPv4 or on both families.</summary>
    private static IPEndPoint Unmapped(IPAddress address, int port) => new(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address, port);
}

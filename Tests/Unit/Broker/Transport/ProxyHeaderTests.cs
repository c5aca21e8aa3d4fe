using System.Net;
using System.Text;
using Kernel;
using Protocol.Transport.Connections;

namespace Tests.Unit.Transport;

/// <summary>The parser of the PROXY protocol.</summary>
public sealed class ProxyHeaderTests
{
    private const string Binary = "0D0A0D0A000D0A515549540A";

    /// <summary>The header with which a load balancer checks a server's health.</summary>
    internal static byte[] Local => Convert.FromHexString(Binary + "20000000");

    [Theory]
    [InlineData("PROXY TCP4 192.0.2.7 198.51.100.1 56324 9093\r\n", "192.0.2.7:56324")]
    [InlineData("PROXY TCP6 2001:db8::7 2001:db8::1 0 9093\r\n", "[2001:db8::7]:0")]
    [InlineData("PROXY TCP6 ::ffff:192.0.2.7 ::1 65535 9093\r\n", "192.0.2.7:65535")]
    [InlineData("PROXY UNKNOWN\r\n", null)]
    [InlineData("PROXY UNKNOWN ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff 65535 65535\r\n", null)]
    [InlineData(Binary + "2111000C" + "C0000207" + "C6336401" + "DC04" + "2385", "192.0.2.7:56324")]
    [InlineData(Binary + "21110010" + "C0000207" + "C6336401" + "DC04" + "2385" + "04000100", "192.0.2.7:56324")]
    [InlineData(Binary + "21210024" + "20010DB8000000000000000000000007" + "20010DB8000000000000000000000001" + "0001" + "2385", "[2001:db8::7]:1")]
    [InlineData(Binary + "20000000", null)]
    [InlineData(Binary + "2011000C" + "C0000207" + "C6336401" + "DC04" + "2385", null)]
    [InlineData(Binary + "21000000", null)]
    public void A_header_names_its_client_or_none(string text, string? client)
    {
        var bytes = BytesOf(text);
        Assert.Equal(new ProxyHeader(bytes.Length, client is null ? null : IPEndPoint.Parse(client)), ProxyHeader.Read([.. bytes, .. "\r\nPROXY"u8]));
    }

    [Theory]
    [InlineData("POST / HTTP/1.1\r\n")]
    [InlineData("PROXY \r\n")]
    [InlineData("PROXY UDP4 192.0.2.7 192.0.2.1 1 2\r\n")]
    [InlineData("PROXY TCP4 192.0.2.7 192.0.2.1 1\r\n")]
    [InlineData("PROXY TCP4 192.0.2.7 192.0.2.1 1 2 \r\n")]
    [InlineData("PROXY TCP4 192.7 192.0.2.1 1 2\r\n")]
    [InlineData("PROXY TCP4 192.0.2.07 192.0.2.1 1 2\r\n")]
    [InlineData("PROXY TCP4 ::1 ::1 1 2\r\n")]
    [InlineData("PROXY TCP6 192.0.2.7 ::1 1 2\r\n")]
    [InlineData("PROXY TCP6 fe80::1%1 ::1 1 2\r\n")]
    [InlineData("PROXY TCP4 192.0.2.7 192.0.2.1 65536 2\r\n")]
    [InlineData("PROXY TCP4 192.0.2.7 192.0.2.1 1 02\r\n")]
    [InlineData("PROXY UNKNOWN ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff 65535 655350\r\n")]
    [InlineData(Binary + "11110000")]
    [InlineData(Binary + "22110000")]
    [InlineData(Binary + "21410000")]
    [InlineData(Binary + "2111000B" + "C0000207" + "C6336401" + "DC04" + "23")]
    [InlineData(Binary + "21110FF1")]
    public void An_invalid_header_has_a_problem(string text) => Assert.NotNull(ProxyHeader.Read(BytesOf(text))?.Problem);

    [Fact]
    public void No_frame_and_no_TLS_handshake_looks_like_a_header()
    {
        foreach (var first in Enumerable.Range(0, (Limits.MaxFrameBytes >> 24) + 1).Append(0x16))
        {
            Assert.Equal(new ProxyHeader(0), ProxyHeader.Read([(byte)first]));
        }
    }

    [Fact]
    public void Random_headers_are_read_in_any_portions_and_damaged_ones_stay_within_the_limits()
    {
        var random = new Random(RandomSeed.Choose());
        for (var run = 0; run < 20_000; run++)
        {
            var client = new IPEndPoint(new IPAddress(RandomBytes(random, random.Next(2) == 0 ? 4 : 16)), random.Next(65_536));
            var header = random.Next(2) == 0 ? TextOf(client) : BinaryOf(client, RandomBytes(random, random.Next(100)));
            byte[] bytes = [.. header, .. RandomBytes(random, ProxyHeader.MaxBytes - header.Length)];
            Assert.Null(ProxyHeader.Read(bytes.AsSpan(0, random.Next(header.Length))));
            Assert.Equal(new ProxyHeader(header.Length, client), ProxyHeader.Read(bytes.AsSpan(0, random.Next(header.Length, bytes.Length))));

            for (var changes = random.Next(1, 4); changes > 0; changes--)
            {
                bytes[random.Next(header.Length)] = random.Next(2) == 0 ? (byte)random.Next(256) : header[random.Next(header.Length)];
            }

            // The result does not depend on how many bytes have arrived.
            var whole = ProxyHeader.Read(bytes)!.Value;
            var arrived = random.Next(2 * header.Length);
            var early = ProxyHeader.Read(bytes.AsSpan(0, arrived));
            Assert.True(early is null || (early == whole && whole.Length <= arrived), Convert.ToHexString(bytes, 0, header.Length));
        }
    }

    internal static byte[] TextOf(IPEndPoint client) =>
        Encoding.ASCII.GetBytes($"PROXY TCP{(client.Address.GetAddressBytes().Length == 4 ? 4 : 6)} {client.Address} {client.Address} {client.Port} 9093\r\n");

    internal static byte[] BinaryOf(IPEndPoint client, byte[] extensions)
    {
        var address = client.Address.GetAddressBytes();
        byte[] body = [.. address, .. new byte[address.Length], (byte)(client.Port >> 8), (byte)client.Port, 0, 1, .. extensions];
        return [.. Convert.FromHexString(Binary), 0x21, (byte)(address.Length == 4 ? 0x11 : 0x21), (byte)(body.Length >> 8), (byte)body.Length, .. body];
    }

    private static byte[] BytesOf(string text) => text.StartsWith(Binary, StringComparison.Ordinal) ? Convert.FromHexString(text) : Encoding.ASCII.GetBytes(text);

    private static byte[] RandomBytes(Random random, int count)
    {
        var bytes = new byte[count];
        random.NextBytes(bytes);
        return bytes;
    }
}

using System.Net.Sockets;
using Protocol.Transport;

namespace Tests.Unit.Transport;

public class TcpRetriesTests
{
    [Fact]
    public void Lost_bytes_are_sent_again_at_least_once_per_second()
    {
        using var socket = TcpRetries.Limit(new Socket(SocketType.Stream, ProtocolType.Tcp));
        var delay = new byte[sizeof(int)];
        try
        {
            // TCP_RTO_MAX_MS
            socket.GetRawSocketOption(6, 44, delay);
        }
        catch (SocketException)
        {
            Assert.Skip("This needs Linux 6.15.");
        }

        Assert.Equal(1000, BitConverter.ToInt32(delay));
    }
}

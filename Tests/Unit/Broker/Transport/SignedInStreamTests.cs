using System.Buffers.Binary;
using System.Net.Sockets;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Transport;

public class SignedInStreamTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_session_is_renewed_between_two_requests_and_the_program_sees_only_its_own_answers()
    {
        await using var broker = new FakeBroker();
        broker.Answer = received => new(received.Message switch
        {
            SaslHandshakeRequest => new SaslHandshakeResponse { Mechanisms = [BrokerAccess.Plain] },
            SaslAuthenticateRequest => new SaslAuthenticateResponse { SessionLifetimeMs = 60_000 },
            _ => broker.DefaultMetadata(),
        });
        using var socket = new TcpClient();
        await socket.ConnectAsync(broker.EndPoint);
        var access = new BrokerAccess { User = "link", Password = "secret", Mechanism = BrokerAccess.Plain };
        await using var stream = new SignedInStream(socket.GetStream(), access, session: TimeSpan.Zero, "tunnel");

        // Requests may arrive in pieces, and several in one piece.
        var requests = Request(7).Concat(Request(8)).ToArray();
        var answers = ReadTwoAsync(stream);
        await stream.WriteAsync(requests.AsMemory(0, 3)).AsTask().WaitAsync(Patience);
        await stream.WriteAsync(requests.AsMemory(3)).AsTask().WaitAsync(Patience);
        var answered = await answers.WaitAsync(Patience);
        Assert.Equal([7, 8], answered);
        Assert.Equal([ApiKey.SaslHandshake, ApiKey.SaslAuthenticate, ApiKey.Metadata, ApiKey.Metadata], broker.Requests.Select(static request => request.Key));
    }

    [Fact]
    public async Task A_request_is_not_sent_when_the_credential_is_no_longer_valid()
    {
        await using var broker = new FakeBroker();
        broker.Answer = static received => new(received.Message is SaslHandshakeRequest
            ? new SaslHandshakeResponse { Mechanisms = [BrokerAccess.Plain] }
            : new SaslAuthenticateResponse { ErrorCode = (short)ErrorCode.SaslAuthenticationFailed, ErrorMessage = "revoked" });
        using var socket = new TcpClient();
        await socket.ConnectAsync(broker.EndPoint);
        await using var stream = new SignedInStream(socket.GetStream(), new() { User = "link", Mechanism = BrokerAccess.Plain }, session: TimeSpan.Zero, "tunnel");
        _ = stream.ReadAsync(new byte[100]).AsTask();
        var refused = await Assert.ThrowsAsync<IOException>(() => stream.WriteAsync(Request(7)).AsTask().WaitAsync(Patience));
        Assert.Equal("the server refuses the user link: revoked", refused.Message);
        Assert.Empty(broker.RequestsOf(ApiKey.Metadata));
    }

    private static byte[] Request(int correlationId)
    {
        using var frame = FrameClient.WriteRequest(new MetadataRequest { Topics = [] }, ApiKey.Metadata, 12, correlationId, "gateway");
        return frame.ToArray();
    }

    /// <summary>The correlation ids of the next two answers.</summary>
    private static async Task<int[]> ReadTwoAsync(Stream stream)
    {
        var ids = new int[2];
        for (var i = 0; i < ids.Length; i++)
        {
            var head = new byte[2 * sizeof(int)];
            await stream.ReadExactlyAsync(head);
            ids[i] = BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(sizeof(int)));
            await stream.ReadExactlyAsync(new byte[BinaryPrimitives.ReadInt32BigEndian(head) - sizeof(int)]);
        }

        return ids;
    }
}

using System.Net.Sockets;
using Grpc.Core;
using Protocol.Channels;
using Protocol.Contracts.Peers;
using Tests.Unit.HttpDoor;

namespace Tests.Unit.Transport;

/// <summary>What operators read when a call to another machine fails.</summary>
public sealed class ServiceChannelTests
{
    [Fact]
    public async Task Another_service_on_the_port_is_reported_as_such()
    {
        await using var other = await FakeService.StartAsync("other");
        using var channel = ServiceChannel.Open(other.Url, secure: null);
        var e = await Assert.ThrowsAsync<RpcException>(async () => await new ControlPeer.ControlPeerClient(channel).ReportAsync(new() { Region = "eu" }));
        var why = ServiceChannel.Explain(e, "link", other.Url);
        Assert.StartsWith($"127.0.0.1:{other.Port} ", why, StringComparison.Ordinal);
        Assert.EndsWith("another service uses this port", why, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_machine_that_answers_no_ping_is_not_taken_for_another_service()
    {
        using var silent = new TcpListener(System.Net.IPAddress.Loopback, 0);
        silent.Start();
        var url = new Uri($"http://{silent.LocalEndpoint}");
        using var channel = ServiceChannel.Open(
            url, secure: null, static handler => handler.KeepAlivePingDelay = handler.KeepAlivePingTimeout = TimeSpan.FromSeconds(1));
        var e = await Assert.ThrowsAsync<RpcException>(async () => await new ControlPeer.ControlPeerClient(channel).ReportAsync(new()));
        Assert.DoesNotContain("another service", ServiceChannel.Explain(e, "link", url), StringComparison.Ordinal);
    }

    [Fact]
    public void A_connection_that_ends_without_an_answer_has_one_explanation_whoever_notices_it()
    {
        Exception[] causes =
        [
            new HttpRequestException("reader", new HttpIOException(HttpRequestError.InvalidResponse)),
            new HttpRequestException("writer", new IOException("aborted", new SocketException((int)SocketError.Shutdown))),
            new HttpRequestException("writer", new IOException("aborted", new SocketException((int)SocketError.ConnectionReset))),
            new HttpRequestException("pool"),
        ];
        Assert.All(causes, static cause => Assert.Equal(
            "eu:18080 does not answer as a link: it is starting or stopping, or another service uses this port",
            ServiceChannel.Explain(new RpcException(new Status(StatusCode.Unavailable, "why", cause)), "link", new Uri("http://eu:18080"))));
    }

    [Theory]
    [InlineData(StatusCode.DeadlineExceeded, "the link eu:18080 does not answer")]
    [InlineData(StatusCode.Unimplemented, "eu:18080 is no link of this federation: why")]
    [InlineData(StatusCode.FailedPrecondition, "link eu:18080: why")]
    public void An_answer_with_an_error_is_explained(StatusCode code, string expected) =>
        Assert.Equal(expected, ServiceChannel.Explain(new RpcException(new Status(code, "why")), "link", new Uri("http://eu:18080")));
}

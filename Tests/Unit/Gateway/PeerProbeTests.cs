using Federation.Gateway.Peers;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;
using Tests.Unit.Transport;

namespace Tests.Unit.Gateway;

public sealed class PeerProbeTests : IAsyncDisposable
{
    private readonly TestServer _peer;
    private readonly PeerProbe _probe;
    private int _refusals;

    public PeerProbeTests()
    {
        _peer = new(Handle);
        _probe = new(new($"kafka://{_peer.Server.EndPoint}"));
    }

    [Fact]
    public async Task A_connection_serves_several_checks_and_is_then_replaced()
    {
        for (var i = 0; i <= PeerProbe.RequestsPerConnection; i++)
        {
            Assert.True(await AskAsync());
            using var pause = new CancellationTokenSource();
            var waiting = _probe.UntilEndAsync(pause.Token);
            await pause.CancelAsync();
            await waiting;
        }

        Assert.Equal(2, _peer.Handlers.Length);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public async Task Only_a_refusal_on_a_new_connection_shows_that_a_gateway_does_not_serve(int refusals, bool serves)
    {
        Assert.True(await AskAsync());
        _refusals = refusals;
        Assert.Equal(serves, await AskAsync());
    }

    public ValueTask DisposeAsync()
    {
        _probe.Dispose();
        return _peer.DisposeAsync();
    }

    private Task<bool?> AskAsync() => _probe.AskAsync(CancellationToken.None).WaitAsync(Frames.Patience);

    private ValueTask<Answer> Handle(ReceivedFrame frame, CancellationToken closed)
    {
        frame.Dispose();
        if (Interlocked.Decrement(ref _refusals) >= 0)
        {
            return new(Answer.Close);
        }

        var writer = new FrameWriter();
        writer.BeginFrame();
        ResponseHeader.Write(writer, ApiKey.ApiVersions, 0, 1);
        new ApiVersionsResponse().Write(writer, 0);
        writer.EndFrame();
        return new(new Answer(writer));
    }
}

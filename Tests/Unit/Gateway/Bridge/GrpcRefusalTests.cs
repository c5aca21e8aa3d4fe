using System.Net;
using Grpc.Core;
using Protocol.Contracts.Records;

namespace Tests.Unit.Bridge;

/// <summary>If the server resets a stream during a write, the .NET client reports `Cancelled` instead of the call's status.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class GrpcRefusalTests(BridgeWorld world)
{
    [Theory]
    [InlineData("ProduceStream", "Basic bm86bm8=", StatusCode.Unauthenticated)]
    [InlineData("Consume", null, StatusCode.InvalidArgument)]
    public async Task A_refused_client_can_finish_its_write(string method, string? authorization, StatusCode expected)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var body = new OpenBody();
        using var request = Request(method, body);
        request.Headers.TryAddWithoutValidation("Authorization", authorization);
        using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal([$"{(int)expected}"], response.Headers.GetValues("grpc-status"));

        // A reset would arrive before the answer to a later call on the same connection.
        using var later = Request("Produce", new ByteArrayContent(OpenBody.EmptyMessage));
        (await http.SendAsync(later)).Dispose();

        await body.FinishAsync();
    }

    private HttpRequestMessage Request(string method, HttpContent body)
    {
        body.Headers.ContentType = new("application/grpc");
        return new(HttpMethod.Post, $"http://127.0.0.1:{world.Port(8084)}/{RecordService.Descriptor.FullName}/{method}")
        {
            Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact, Content = body,
        };
    }

    /// <summary>Sends one message, and stays open.</summary>
    private sealed class OpenBody : HttpContent
    {
        public static readonly byte[] EmptyMessage = new byte[5];

        private readonly TaskCompletionSource<(Stream Stream, CancellationToken Reset)> _opened = new();
        private readonly TaskCompletionSource _finished = new();

        /// <summary>Sends a second message. Throws if the server has reset the stream.</summary>
        public async Task FinishAsync()
        {
            var (stream, reset) = await _opened.Task;
            await stream.WriteAsync(EmptyMessage, reset);
            await stream.FlushAsync(reset);
            _finished.SetResult();
        }

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            _opened.SetResult((stream, cancellationToken));
            await stream.WriteAsync(EmptyMessage, cancellationToken);
            await stream.FlushAsync(cancellationToken);
            await _finished.Task.WaitAsync(cancellationToken);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}

using System.IO.Pipelines;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Protocol.Transport.Connections;

/// <summary>What a server has learned in a TLS handshake that both sides have accepted.</summary>
internal sealed record TlsIdentity(TlsServer Server, string ServerName, X509Certificate2? Client);

/// <summary>
/// Does the real TLS handshake between a server and a client in its process. So both check each other as they do over a socket, although
/// their connection in memory is not encrypted. Thread-safe.
/// </summary>
internal sealed class InnerHandshakes(TlsServer server)
{
    /// <summary>A gateway connects once for each of its clients. So a result is used for this long, unless a file changes.</summary>
    private const int ReuseMs = 1_000;

    private readonly ConditionalWeakTable<TlsClient, Attempt> _last = [];

    /// <summary>Returns null if a side refuses the other. The client then uses a socket, which reports the reason.</summary>
    public Task<TlsIdentity?> CheckAsync(TlsClient client, string host)
    {
        object?[] inputs = [host, .. client.Contents, .. server.Contents];
        var nowMs = Environment.TickCount64;
        if (!_last.TryGetValue(client, out var last) || nowMs - last.StartMs > ReuseMs || !last.Inputs.SequenceEqual(inputs))
        {
            // Signatures take too long for the thread of an event loop.
            _last.AddOrUpdate(client, last = new(inputs, nowMs, Task.Run(() => ShakeAsync(client, host))));
        }

        return last.Result;
    }

    private async Task<TlsIdentity?> ShakeAsync(TlsClient client, string host)
    {
        var (up, down) = (new Pipe(new(pauseWriterThreshold: 0)), new Pipe(new(pauseWriterThreshold: 0)));
        var connecting = RunAsync(down, up, stream => stream.AuthenticateAsClientAsync(client.CreateOptions(host)));
        var accepted = await RunAsync(up, down, stream => stream.AuthenticateAsServerAsync(server.Select, null)).ConfigureAwait(false);
        return await connecting.ConfigureAwait(false) is null ? null : accepted;
    }

    private async Task<TlsIdentity?> RunAsync(Pipe input, Pipe output, Func<SslStream, Task> shake)
    {
        using var stream = new SslStream(new BothWays(input.Reader.AsStream(), output.Writer.AsStream()));
        try
        {
            await shake(stream).ConfigureAwait(false);
            return new(server, stream.TargetHostName, stream.IsServer ? stream.RemoteCertificate as X509Certificate2 : null);
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            return null;
        }
        finally
        {
            await output.Writer.CompleteAsync().ConfigureAwait(false);
            await input.Reader.CompleteAsync().ConfigureAwait(false);
        }
    }

    private sealed record Attempt(object?[] Inputs, long StartMs, Task<TlsIdentity?> Result);

    private sealed class BothWays(Stream input, Stream output) : Stream
    {
        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override bool CanSeek => false;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            input.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            output.WriteAsync(buffer, cancellationToken);

        public override int Read(byte[] buffer, int offset, int count) => input.Read(buffer, offset, count);

        public override void Write(byte[] buffer, int offset, int count) => output.Write(buffer, offset, count);

        public override void Flush() => output.Flush();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}

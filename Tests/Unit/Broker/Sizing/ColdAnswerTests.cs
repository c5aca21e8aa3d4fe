using System.Net;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Broker.Node.Storage;
using Hosting.Durability;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Win32.SafeHandles;
using Protocol.Transport;
using Protocol.Transport.Files;
using Protocol.Wire.Codec;
using Tests.Unit.Transport;

namespace Tests.Unit.Sizing;

/// <summary>Records that have left the page cache while their answer waited to be sent.</summary>
public sealed class ColdAnswerTests : IDisposable
{
    private static readonly byte[] Content = RandomNumberGenerator.GetBytes(16 * 1024 * 1024);
    private readonly string _folder = Directory.CreateTempSubdirectory("cold-").FullName;
    private readonly EventLoops _loop = new(1);

    public static TheoryData<string> Paths => ["socket", "tls", "memory"];

    public void Dispose()
    {
        _loop.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [MemberData(nameof(Paths))]
    public async Task The_loop_serves_others_while_the_disk_stalls_within_an_answer(string path)
    {
        using var bytes = new StalledBytes();
        await ServeAsync(path, bytes, async (answer, other) =>
        {
            await bytes.Reached.Task.WaitAsync(Frames.Patience);
            Assert.Empty(await AskAsync(other, wantsRecords: false));
            Assert.False(answer.IsCompleted);
            bytes.Resumed.SetResult();
        });
    }

    [Theory]
    [MemberData(nameof(Paths))]
    public async Task A_file_that_the_kernel_has_dropped_is_read_on_another_thread(string path)
    {
        using var file = CreateFile();
        Drop(file, Content.Length / 4, Content.Length / 2);
        var lease = new Lease();
        await ServeAsync(path, new FileSlice(file, 0, Content.Length, lease), static (_, _) => Task.CompletedTask);
        Assert.StartsWith("disk-read", lease.ReleasedBy, StringComparison.Ordinal);
    }

    [Fact]
    public void A_segment_refuses_only_what_the_page_cache_lacks()
    {
        using var handle = CreateFile();
        var (file, header) = (new DiskFile("", handle, new()), new byte[100]);
        Drop(handle, Content.Length / 4, Content.Length / 2);
        using var scope = DiskReads.Forbid();

        Assert.Equal(header.Length, file.Read(header, 5000));
        Assert.Equal(Content[5000..5100], header);
        file.Slice(5000, 100_000, new Lease()).Dispose();
        Assert.Throws<ColdReadException>(() => file.Slice(0, Content.Length, new Lease()));
    }

    [Fact]
    public void Only_the_writes_of_the_last_seconds_need_no_question_to_the_kernel()
    {
        var writes = default(RecentWrites);
        Assert.False(writes.Contains(0, nowMs: 0));
        for (var ms = 0; ms <= 5000; ms += 100)
        {
            writes.Add(position: ms, nowMs: ms);
        }

        Assert.Equal((false, true), (writes.Contains(3900, nowMs: 5000), writes.Contains(4000, nowMs: 5000)));
        Assert.False(writes.Contains(5000, nowMs: 7000));
    }

    private static void Drop(SafeFileHandle file, long position, long length)
    {
        const int DontNeed = 4;
        Assert.Equal(0, Advise(file, position, length, DontNeed));
    }

    [DllImport("libc", EntryPoint = "posix_fadvise")]
    private static extern int Advise(SafeFileHandle file, long position, long length, int advice);

    private static async Task<byte[]> AskAsync(FrameClient client, bool wantsRecords)
    {
        var id = client.NextCorrelationId();
        using var answer = await client.SendAsync(Frames.Writer(id, wantsRecords ? 1 : 0), id).AsTask().WaitAsync(Frames.Patience);
        return answer.Bytes[(2 * sizeof(int))..].ToArray();
    }

    private SafeFileHandle CreateFile()
    {
        var path = Path.Combine(_folder, "records");
        File.WriteAllBytes(path, Content);
        var file = File.OpenHandle(path, access: FileAccess.ReadWrite);
        Disk.SyncData(file, path);
        var canTell = PageCache.TryRead(file, new byte[1], 0) != 0 && new DriveInfo(_folder).DriveType != DriveType.Ram;
        Assert.SkipUnless(canTell, "this file system does not tell what is cached");
        return file;
    }

    private async Task ServeAsync(string path, IExternalBytes records, Func<Task, FrameClient, Task> meanwhile)
    {
        var files = TestCertificates.NewFiles(_folder, "localhost");
        await using var server = FrameServer.Start(new FrameServerOptions
        {
            Bind = new IPEndPoint(IPAddress.Loopback, 0),
            Tls = path == "tls" ? new TlsServer(new() { Certificates = [files], Logger = NullLogger.Instance }) : null,
            AcceptsInMemory = path == "memory",
            Accept = _ => new FunctionHandler((frame, _) => new(AnswerOf(frame))),
            Logger = NullLogger.Instance,
            Loops = _loop,
        });
        var access = path == "tls" ? new BrokerAccess { Tls = new TlsClient(null, files.Certificate) } : null;
        var options = new FrameClientOptions { ClientId = "test", Loops = _loop, Access = access };
        await using var client = await FrameClient.ConnectAsync("localhost", server.EndPoint.Port, options);
        await using var other = await FrameClient.ConnectAsync("localhost", server.EndPoint.Port, options);

        var (answer, next) = (AskAsync(client, wantsRecords: true), AskAsync(client, wantsRecords: false));
        await meanwhile(answer, other);
        Assert.Equal(SHA256.HashData(Content), SHA256.HashData(await answer));
        Assert.Empty(await next);

        Answer AnswerOf(ReceivedFrame frame)
        {
            using var request = frame;
            var writer = new FrameWriter();
            writer.BeginFrame();
            writer.WriteInt32(Frames.Number(frame.Bytes.Span));
            writer.WriteRecords(frame.Bytes.Length > sizeof(int) ? new(records) : WireRecords.Empty, false);
            writer.EndFrame();
            return new(writer);
        }
    }

    private sealed class Lease : IDisposable
    {
        public string? ReleasedBy { get; private set; }

        public void Dispose() => ReleasedBy = Thread.CurrentThread.Name;
    }

    /// <summary>Its beginning is in memory.</summary>
    private sealed class StalledBytes : IExternalBytes
    {
        public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Resumed { get; } = new();

        public int LengthBytes => Content.Length;

        public int CopyTo(int offset, Span<byte> destination)
        {
            if (offset > 100_000 && !Resumed.Task.IsCompleted)
            {
                Assert.True(DiskReads.IsForbidden);
                throw new ColdReadException(() =>
                {
                    Reached.SetResult();
                    Resumed.Task.Wait();
                });
            }

            var count = Math.Min(destination.Length, 10_000);
            Content.AsSpan(offset, count).CopyTo(destination);
            return count;
        }

        public void Dispose() => Resumed.TrySetResult();
    }
}

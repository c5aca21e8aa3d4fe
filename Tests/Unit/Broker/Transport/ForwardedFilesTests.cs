using System.Collections.Concurrent;
using System.Net;
using CsCheck;
using Microsoft.Win32.SafeHandles;
using Protocol.Transport;
using Protocol.Wire.Codec;

namespace Tests.Unit.Transport;

/// <summary>A client in the server's process gets ranges of the server's files, and sends them to a client of its own, as a gateway does.</summary>
public sealed class ForwardedFilesTests : IAsyncDisposable
{
    private const int FileBytes = 12 * 1024 * 1024;
    private static readonly TimeSpan Never = TimeSpan.FromHours(1);

    private readonly string _folder = Directory.CreateTempSubdirectory("forwarded-").FullName;
    private readonly byte[] _content = new byte[FileBytes];
    private readonly EventLoops _loops = new(threads: 1);
    private readonly LogLines _log = new();
    private readonly ConcurrentQueue<Lease> _leases = new();
    private readonly FrameServer _server;
    private long _intactBytes = FileBytes;

    public ForwardedFilesTests()
    {
        Frames.Pattern(3, _content);
        File.WriteAllBytes(Path.Combine(_folder, "segment"), _content);
        _server = Start(frame => new(AnswerWithRanges(frame)), tls: null);
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _loops.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Any_sequence_of_answers_is_forwarded_whole(bool isEncrypted)
    {
        await using var upstream = await ConnectAsync(_server, Never);
        await using var gateway = StartGateway(upstream, isEncrypted);
        await using var client = await ConnectAsync(gateway, Never, isEncrypted);
        var length = Gen.Frequency((3, Gen.Int[0, 50]), (3, Gen.Int[1000, 40_000]), (2, Gen.Int[60_000, 300_000]), (1, Gen.Int[1_000_000, 2_000_000]));

        await length.Array[0, 4].Array[1, 5].SampleAsync(
            async requests =>
            {
                var calls = requests.Select((lengths, number) => client.SendAsync(Request(number, lengths), number).AsTask()).ToList();
                foreach (var (lengths, call) in requests.Zip(calls))
                {
                    using var answer = await call;
                    Check(answer, lengths);
                }
            },
            iter: 40, threads: 1);

        await AllReleasedAsync();
        Assert.Empty(_log.Lines);
    }

    [Theory]
    [InlineData(true, 100_000, true)]
    [InlineData(true, 1000, false)]
    [InlineData(false, 100_000, false)]
    public async Task Only_long_ranges_stay_in_their_file_and_only_for_a_caller_that_forwards(bool forwards, int length, bool staysInFile)
    {
        await using var client = await ConnectAsync(_server, Never);

        using (var answer = await (forwards ? client.ForwardAsync(Request(1, length), 1) : client.SendAsync(Request(1, length), 1)))
        {
            Assert.Equal(staysInFile, Check(answer, length)[0].External is FileSlice);
            Assert.Equal(staysInFile, !Assert.Single(_leases).Released.IsCompleted);
            Assert.Equal((2 * sizeof(int)) + 1 + length, answer.Length);
        }

        await AllReleasedAsync();
    }

    [Fact]
    public async Task The_limit_for_answers_counts_their_ranges()
    {
        var options = new FrameClientOptions { ClientId = "test", Loops = _loops, MaxResponseFrameBytes = 100_000 };
        await using var client = await FrameClient.ConnectAsync("127.0.0.1", _server.EndPoint.Port, options);

        await Assert.ThrowsAsync<IOException>(() => client.ForwardAsync(Request(1, 100_000), 1).AsTask());

        await AllReleasedAsync();
    }

    [Fact]
    public async Task An_answer_that_is_kept_releases_its_files_and_keeps_its_records_also_after_its_connection_is_closed()
    {
        var client = await ConnectAsync(_server, TimeSpan.FromMilliseconds(20));
        using var first = await client.ForwardAsync(Request(1, 100_000, 70_000), 1);
        using var second = await client.ForwardAsync(Request(2, 3_000_000), 2);
        await client.DisposeAsync();

        await AllReleasedAsync();
        Volatile.Write(ref _intactBytes, 0);

        Check(first, 100_000, 70_000);
        Check(second, 3_000_000);
    }

    [Fact]
    public async Task A_slow_client_gets_the_beginning_from_the_file_and_the_rest_from_memory()
    {
        await using var upstream = await ConnectAsync(_server, TimeSpan.FromMilliseconds(50));
        await using var gateway = StartGateway(upstream, isEncrypted: false);
        using var slow = new RawPeer(gateway);
        using var request = Request(1, FileBytes);
        slow.Send(request.ToArray());
        Assert.True(slow.Socket.Poll(Frames.Patience, System.Net.Sockets.SelectMode.SelectRead));

        await AllReleasedAsync();

        Assert.True(slow.ReadFrame().AsSpan(2 * sizeof(int), FileBytes).SequenceEqual(_content));
    }

    [Fact]
    public async Task A_client_that_leaves_in_the_middle_releases_the_files()
    {
        await using var upstream = await ConnectAsync(_server, Never);
        await using var gateway = StartGateway(upstream, isEncrypted: false);
        using (var peer = new RawPeer(gateway, receiveBufferBytes: 4096))
        {
            using var request = Request(1, FileBytes, 100_000);
            peer.Send(request.ToArray());
            Assert.True(peer.Socket.Receive(new byte[100]) > 0);
        }

        await AllReleasedAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_range_that_was_truncated_closes_the_connection_of_its_client(bool isEncrypted)
    {
        await using var upstream = await ConnectAsync(_server, Never);
        await using var gateway = StartGateway(upstream, isEncrypted);
        await using var client = await ConnectAsync(gateway, Never, isEncrypted);
        Volatile.Write(ref _intactBytes, OffsetOf(100_000) + 100_000);
        (await client.SendAsync(Request(1, 100_000), 1)).Dispose();

        Interlocked.Decrement(ref _intactBytes);
        await Assert.ThrowsAsync<IOException>(() => client.SendAsync(Request(2, 100_000), 2).AsTask());

        await AllReleasedAsync();
        await Wait.UntilAsync(() => _log.Lines.Count > 0);
        Assert.Contains("was truncated", Assert.Single(_log.Lines), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_range_that_cannot_be_copied_releases_its_file_and_fails_when_it_is_read()
    {
        await using var client = await ConnectAsync(_server, TimeSpan.Zero);
        Volatile.Write(ref _intactBytes, 0);
        using var answer = await client.ForwardAsync(Request(1, 100_000), 1);

        await AllReleasedAsync();

        Assert.Contains("was truncated", Assert.Throws<IOException>(() => Check(answer, 100_000)).Message, StringComparison.Ordinal);
    }

    private static int OffsetOf(int length) => length * 31 % (FileBytes - length + 1);

    /// <summary>Asks for ranges of these lengths. The answer has the number, and then each range with one more byte behind it.</summary>
    private static FrameWriter Request(int number, params int[] lengths)
    {
        var writer = new FrameWriter();
        writer.BeginFrame();
        writer.WriteInt32(number);
        Array.ForEach(lengths, writer.WriteInt32);
        writer.EndFrame();
        return writer;
    }

    private static FrameWriter Write(int number, IEnumerable<WireRecords> ranges)
    {
        var writer = new FrameWriter();
        writer.BeginFrame();
        writer.WriteInt32(number);
        foreach (var range in ranges)
        {
            writer.WriteRecords(range, compact: false);
            writer.WriteBool(true);
        }

        writer.EndFrame();
        return writer;
    }

    private static List<WireRecords> RangesOf(ReceivedFrame answer)
    {
        var reader = answer.CreateReader();
        var ranges = new List<WireRecords>();
        for (reader.ReadInt32(); reader.Remaining > 0; Assert.True(reader.ReadBool()))
        {
            ranges.Add(reader.ReadRecords(compact: false));
        }

        return ranges;
    }

    private List<WireRecords> Check(ReceivedFrame answer, params int[] lengths)
    {
        var ranges = RangesOf(answer);
        Assert.Equal(lengths, ranges.Select(static range => range.LengthBytes));
        foreach (var range in ranges)
        {
            var bytes = new byte[range.LengthBytes];
            range.Memory.CopyTo(bytes);
            for (var done = range.Memory.Length; done < bytes.Length;)
            {
                done += range.External!.CopyTo(done, bytes.AsSpan(done));
            }

            Assert.True(bytes.AsSpan().SequenceEqual(_content.AsSpan(OffsetOf(bytes.Length), bytes.Length)));
        }

        return ranges;
    }

    private Answer AnswerWithRanges(ReceivedFrame request)
    {
        using (request)
        {
            var reader = request.CreateReader();
            var (number, ranges) = (reader.ReadInt32(), new List<WireRecords>());
            while (reader.Remaining > 0)
            {
                var (length, lease) = (reader.ReadInt32(), new Lease(this));
                _leases.Enqueue(lease);
                ranges.Add(new(new FileSlice(lease.File, OffsetOf(length), length, lease)));
            }

            return new(Write(number, ranges));
        }
    }

    private FrameServer StartGateway(FrameClient upstream, bool isEncrypted) => Start(
        async frame =>
        {
            var (number, request) = (Frames.Number(frame.Bytes.Span), new FrameWriter());
            request.WriteInt32(frame.Length);
            request.WriteRaw(frame.Bytes.Span);
            frame.Dispose();
            var reply = await upstream.ForwardAsync(request, number);
            var answer = Write(number, RangesOf(reply));
            answer.Own(reply);
            return new Answer(answer);
        },
        isEncrypted
            ? new TlsServer(new() { Certificates = [TestCertificates.NewFiles(_folder, "localhost")], Logger = new LogLines() })
            : null,
        inMemory: false);

    private FrameServer Start(Func<ReceivedFrame, ValueTask<Answer>> handle, TlsServer? tls, bool inMemory = true) => FrameServer.Start(new FrameServerOptions
    {
        Bind = new(IPAddress.Loopback, 0),
        AcceptsInMemory = inMemory,
        Tls = tls,
        Accept = _ => new FunctionHandler((frame, _) => handle(frame)),
        Logger = _log,
        Loops = _loops,
    });

    private Task<FrameClient> ConnectAsync(FrameServer server, TimeSpan maxFileHold, bool isEncrypted = false) => FrameClient.ConnectAsync(
        isEncrypted ? "localhost" : "127.0.0.1",
        server.EndPoint.Port,
        new FrameClientOptions
        {
            ClientId = "test",
            Loops = _loops,
            MaxFileHold = maxFileHold,
            Access = isEncrypted ? new() { Tls = new TlsClient(null, Path.Combine(_folder, "localhost.crt")) } : null,
        });

    private Task AllReleasedAsync() => Task.WhenAll(_leases.Select(static lease => lease.Released)).WaitAsync(Frames.Patience);

    /// <summary>Closes its own handle, so a range that is read after its release fails.</summary>
    private sealed class Lease(ForwardedFilesTests test) : IFileLease
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public SafeFileHandle File { get; } = System.IO.File.OpenHandle(Path.Combine(test._folder, "segment"));

        public Task Released => _released.Task;

        public bool IsIntactBefore(long position) => position <= Volatile.Read(ref test._intactBytes);

        public void Dispose()
        {
            File.Dispose();
            _released.SetResult();
        }
    }
}

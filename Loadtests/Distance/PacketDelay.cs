using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Loadtests.Scenarios;
using Microsoft.Win32.SafeHandles;

namespace Loadtests.Distance;

/// <summary>
/// Carries IP packets between the tun devices of network namespaces, on a thread of its own. The address of namespace n, from 1, ends with
/// n. Packets from and to the last namespace pass at once. All others are delayed, and some are lost. Linux only.
/// </summary>
internal sealed class PacketDelay : IDisposable
{
    public const string Device = "far";

    /// <summary>Smaller packets would take processor time from the servers.</summary>
    public const int Mtu = 9000;

    private const int MaxQueuedPackets = 30_000;
    private const int IpHeaderBytes = 20;
    private const int ReadsAtOnce = 64;
    private const short Readable = 1;

    private readonly List<SafeFileHandle> _devices = [];
    private readonly Queue<(TimeSpan Due, int To, byte[] Bytes, nint Length)> _queue = new();
    private readonly Stack<byte[]> _free = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Random _random = new(1);
    private readonly TimeSpan _delay;
    private readonly double _loss;
    private readonly Thread _thread;
    private volatile bool _isStopped;

    /// <summary>Throws <see cref="LoadException"/> if a device cannot be opened.</summary>
    /// <param name="delay">In each direction.</param>
    /// <param name="loss">The share of packets that are lost.</param>
    public PacketDelay(IEnumerable<string> namespaces, TimeSpan delay, double loss)
    {
        (_delay, _loss) = (delay, loss);

        // A thread stays in the namespace that it has entered, so this one does nothing else.
        string? failure = null;
        var opening = new Thread(() => failure = namespaces.Select(TryOpen).FirstOrDefault(static why => why is not null));
        opening.Start();
        opening.Join();
        if (failure is not null)
        {
            _devices.ForEach(static device => device.Dispose());
            throw new LoadException(failure);
        }

        _thread = new(Run) { IsBackground = true };
        _thread.Start();
    }

    public void Dispose()
    {
        _isStopped = true;
        _thread.Join();
        _devices.ForEach(static device => device.Dispose());
    }

    /// <summary>Returns why it has failed, or null.</summary>
    private string? TryOpen(string name)
    {
        const int closeOnExec = 0x80000, readWriteWithoutBlocking = 0x802, networkNamespace = 0x40000000, tunSetInterface = 0x400454ca;
        const short tunWithoutPacketInfo = 0x1001;

        // struct ifreq
        var request = new byte[40];
        Encoding.ASCII.GetBytes(Device, request);
        BitConverter.TryWriteBytes(request.AsSpan(16), tunWithoutPacketInfo);
        using var space = new SafeFileHandle(Open(Encoding.UTF8.GetBytes($"/run/netns/{name}\0"), closeOnExec), ownsHandle: true);
        if (SetNamespace(space, networkNamespace) == 0)
        {
            _devices.Add(new(Open([.. "/dev/net/tun\0"u8], readWriteWithoutBlocking | closeOnExec), ownsHandle: true));
            if (!_devices[^1].IsInvalid && Control(_devices[^1], tunSetInterface, request) == 0)
            {
                return null;
            }
        }

        return $"the tun device of network namespace {name} cannot be opened: {Marshal.GetLastPInvokeErrorMessage()}";
    }

    private void Run()
    {
        // A real network does not wait for busy servers. On Linux, this applies to the calling thread.
        _ = Nice(-10);
        var polled = _devices.Select(static device => new Polled((int)device.DangerousGetHandle(), Readable, 0)).ToArray();
        var timeout = new nint[2];
        while (!_isStopped)
        {
            while (_queue.TryPeek(out var packet) && packet.Due <= _clock.Elapsed)
            {
                _ = Write(_devices[packet.To], packet.Bytes, packet.Length);
                _free.Push(_queue.Dequeue().Bytes);
            }

            var wait = _queue.TryPeek(out var next) ? next.Due - _clock.Elapsed : TimeSpan.MaxValue;
            timeout[1] = (nint)Math.Clamp(wait.TotalNanoseconds, 0, 100e6);
            _ = Poll(polled, polled.Length, timeout, 0);
            for (var from = 0; from < polled.Length; from++)
            {
                if (polled[from].Happened != 0)
                {
                    Receive(from);
                }
            }
        }
    }

    private void Receive(int from)
    {
        var (near, bytes) = (_devices.Count - 1, Rent());
        for (var i = 0; i < ReadsAtOnce && Read(_devices[from], bytes, Mtu) is >= IpHeaderBytes and var length; i++)
        {
            var (version, to) = (bytes[0] >> 4, bytes[IpHeaderBytes - 1] - 1);
            if (version != 4 || to < 0 || to > near)
            {
                continue;
            }

            if (from == near || to == near)
            {
                _ = Write(_devices[to], bytes, length);
            }
            else if (_queue.Count < MaxQueuedPackets && _random.NextDouble() >= _loss)
            {
                _queue.Enqueue((_clock.Elapsed + _delay, to, bytes, length));
                bytes = Rent();
            }
        }

        _free.Push(bytes);
    }

    private byte[] Rent() => _free.TryPop(out var bytes) ? bytes : GC.AllocateUninitializedArray<byte>(Mtu, pinned: true);

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "setns", SetLastError = true)]
    private static extern int SetNamespace(SafeFileHandle space, int type);

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static extern int Control(SafeFileHandle device, nint request, [In, Out] byte[] argument);

    [DllImport("libc", EntryPoint = "nice")]
    private static extern int Nice(int change);

    [DllImport("libc", EntryPoint = "ppoll")]
    private static extern int Poll([In, Out] Polled[] devices, nint count, nint[] secondsAndNanoseconds, nint signals);

    [DllImport("libc", EntryPoint = "read")]
    private static extern nint Read(SafeFileHandle device, [Out] byte[] bytes, nint length);

    [DllImport("libc", EntryPoint = "write")]
    private static extern nint Write(SafeFileHandle device, byte[] bytes, nint length);

    /// <summary>struct pollfd</summary>
    private readonly record struct Polled(int Device, short Wanted, short Happened);
}

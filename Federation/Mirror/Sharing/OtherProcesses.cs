using Federation.Core.Links;
using Federation.Core.Regions;
using Grpc.Core;
using Grpc.Net.Client;
using Kernel.Machines;
using Protocol.Channels;
using Protocol.Contracts.Link;

namespace Federation.Mirror.Sharing;

/// <summary>The region's other link processes, as the ledger names them. Thread-safe.</summary>
internal sealed class OtherProcesses(MirrorOptions options) : IDisposable
{
    private volatile OtherProcess[] _all = [];

    public IReadOnlyList<OtherProcess> All => _all;

    public OtherProcess? Find(string name) => Array.Find(_all, process => process.Name == name);

    /// <summary>Connects to new processes and addresses, and closes the other connections. Only one thread calls it.</summary>
    public void Follow()
    {
        var (before, image) = (_all, options.View.Image);
        _all =
        [
            .. ActiveRoles.CandidatesOf(image, options.Region.Name, ActiveRoles.Link).Where(node => node.Name != options.Process)
                .Select(node => (node.Name, Address: LinkRules.AddressOf(image, options.Region.Name, node.Name))).Where(static node => node.Address is not null)
                .Select(node => Array.Find(before, known => known.Name == node.Name && known.Address == node.Address) ?? new(options, node.Name, node.Address!)),
        ];
        foreach (var gone in before.Except(_all))
        {
            gone.Dispose();
        }
    }

    public void Dispose() => Array.ForEach(Interlocked.Exchange(ref _all, []), static process => process.Dispose());
}

/// <summary>The connection to another link process of the region. Calls return null if it does not answer in time. Thread-safe.</summary>
internal sealed class OtherProcess(MirrorOptions options, string name, Uri address) : IDisposable
{
    /// <summary>The limit of each call.</summary>
    public static readonly TimeSpan CallLimit = TimeSpan.FromSeconds(2);

    // A million partitions fit.
    private const int MaxAnswerBytes = 128 * 1024 * 1024;

    private readonly GrpcChannel _channel = ServiceChannel.Open(address, options.SecureConnections, maxMessageBytes: MaxAnswerBytes);
    private readonly string _key = RegionNode.KeyOf(options.Region.Name, name);
    private volatile Answer _last = new(options.Clock.Monotonic, null);

    public string Name => name;

    public Uri Address => address;

    /// <summary>Its last answer to a ping; null if that is too old to go by.</summary>
    public PingReply? Recent => _last is var last && options.Clock.Monotonic - last.At <= CallLimit ? last.Reply : null;

    /// <summary>Whether it has not answered for so long that it should have lost its partitions.</summary>
    public bool IsSilent => options.Clock.Monotonic - _last.At > LinkMembership.SilenceLimit;

    public async Task<PingReply?> PingAsync(CancellationToken cancel)
    {
        var reply = await CallAsync((client, limit) => client.PingAsync(new() { Process = _key }, cancellationToken: limit), cancel).ConfigureAwait(false);
        _last = reply is null ? _last : new(options.Clock.Monotonic, reply);
        return reply;
    }

    public Task<ProcessMirrors?> ReadMirrorsAsync(CancellationToken cancel) =>
        CallAsync((client, limit) => client.ReadMirrorsAsync(new() { Process = _key }, cancellationToken: limit), cancel);

    public Task<AwaitMirrorReply?> AwaitMirrorAsync(string topic, long ledgerVersion, CancellationToken cancel) =>
        CallAsync((client, limit) => client.AwaitMirrorAsync(new() { Process = _key, Topic = topic, LedgerVersion = ledgerVersion }, cancellationToken: limit), cancel);

    public void Dispose() => _channel.Dispose();

    private async Task<T?> CallAsync<T>(Func<LinkProcesses.LinkProcessesClient, CancellationToken, AsyncUnaryCall<T>> send, CancellationToken cancel)
        where T : class
    {
        using var late = new CancellationTokenSource(CallLimit, options.Clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            using var call = send(new(_channel), both.Token);
            return await call.ResponseAsync.ConfigureAwait(false);
        }
        catch (Exception e) when (e is RpcException or ObjectDisposedException or OperationCanceledException)
        {
            return null;
        }
    }

    private sealed record Answer(Instant At, PingReply? Reply);
}

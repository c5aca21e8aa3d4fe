using Federation.Clusters.WriteGuards;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Core.WriteGuards;
using Grpc.Core;
using Grpc.Net.Client;
using Hosting;
using Kernel.Ids;
using Protocol.Channels;
using Protocol.Contracts.Guard;

namespace Federation.Mirror.WriteGuards;

/// <summary>The client of <see cref="GuardService"/>. It connects to a process at the first call. Thread-safe.</summary>
/// <param name="secure">Sets up TLS; null for connections without it.</param>
internal sealed class HomeLinks(Func<RegionId, Uri?> linkOf, Action<SocketsHttpHandler>? secure, RoundTrip trip, Clock clock)
    : IHomeLinks, IDisposable
{
    private readonly TimeSpan _timeout = trip.Scale(TimeSpan.FromSeconds(2));
    private readonly Dictionary<Uri, GrpcChannel> _channels = [];
    private bool _isDisposed;

    public Uri? LinkOf(RegionId region) => linkOf(region);

    public async Task<WriteVerdict> AwaitCopiesAsync(Uri process, FederatedTopic topic, IReadOnlyDictionary<int, long> ends)
    {
        var request = new CopiesRequest { Topic = topic.ClusterName, Term = GuardService.Write(HomeTerm.Of(topic)) };
        request.Ends.Add(ends.ToDictionary());
        var reply = await CallAsync(
            process, _timeout + CopyWaits.LongestWait, (client, late) => client.AwaitCopiesAsync(request, cancellationToken: late))
            .ConfigureAwait(false);
        return new(reply.Waiting, reply.Waiting.Count > 0 ? reply.Reason : null, TimeSpan.FromMilliseconds(reply.PauseMs));
    }

    public async Task<IReadOnlyList<RemainingLease>> ReadLeasesAsync(Uri process)
    {
        var reply = await CallAsync(process, _timeout, static (client, late) => client.ReadLeasesAsync(new(), cancellationToken: late))
            .ConfigureAwait(false);
        return
        [
            .. reply.Leases.Select(static lease =>
                new RemainingLease(TimeSpan.FromMilliseconds(lease.RemainingMs), lease.Terms.Select(GuardService.Read).ToHashSet())),
        ];
    }

    public void Dispose()
    {
        lock (_channels)
        {
            _isDisposed = true;
        }

        _channels.Values.ToList().ForEach(static channel => channel.Dispose());
    }

    private async Task<T> CallAsync<T>(
        Uri process, TimeSpan timeout, Func<HomeGuard.HomeGuardClient, CancellationToken, AsyncUnaryCall<T>> send)
    {
        using var late = new CancellationTokenSource(timeout, clock.Provider);
        try
        {
            using var call = send(new(ChannelTo(process)), late.Token);
            return await call.ResponseAsync.ConfigureAwait(false);
        }
        catch (Exception e) when (e is RpcException or ObjectDisposedException or OperationCanceledException)
        {
            throw new IOException(e is RpcException rpc ? ServiceChannel.Explain(rpc, "link", process) : e.Message, e);
        }
    }

    private GrpcChannel ChannelTo(Uri process)
    {
        lock (_channels)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _channels.GetValueOrDefault(process) ?? (_channels[process] =
                ServiceChannel.Open(process, secure, handler => handler.ConnectTimeout = trip.Scale(handler.ConnectTimeout)));
        }
    }
}

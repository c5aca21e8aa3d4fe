using Grpc.Core;
using Hosting;
using Kernel.Ids;

namespace Federation.Control.Peers;

/// <summary>Finds out whether another process runs a region already.</summary>
public static class RunningRegion
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>Returns the first address at which a control node answers for the region; null if none does. Call it before this process listens, or it finds itself.</summary>
    /// <param name="secure">Sets up TLS; null for connections without it.</param>
    public static async Task<Uri?> FindAsync(RegionId region, IEnumerable<Uri> addresses, Action<SocketsHttpHandler>? secure, Clock clock, CancellationToken cancel)
    {
        var answers = await Task.WhenAll(addresses.Select(AskAsync)).ConfigureAwait(false);
        return answers.FirstOrDefault(static address => address is not null);

        async Task<Uri?> AskAsync(Uri address)
        {
            using var channel = new PeerChannel(address, secure);
            try
            {
                await channel.Client.ReportAsync(
                    new() { Region = region.Name }, deadline: clock.Provider.GetUtcNow().UtcDateTime + Patience, cancellationToken: cancel).ConfigureAwait(false);
                return address;
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.FailedPrecondition)
            {
                // It starts, or is a standby.
                return address;
            }
            catch (RpcException)
            {
                // Nothing listens there yet, or the control node of another region does.
                cancel.ThrowIfCancellationRequested();
                return null;
            }
        }
    }
}

using System.Text.Json;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Google.Protobuf;
using Grpc.Core;
using Hosting;
using Protocol.Contracts.Control;

namespace Federation.Control.Audit;

/// <summary>Reads the audit logs of the federation's other control nodes, including standbys. Its owner disposes it. Thread-safe.</summary>
/// <param name="own">The <see cref="RegionNode.Key"/> of this process.</param>
/// <param name="secure">Sets up TLS; null for connections without it.</param>
public sealed class AuditPeers(IFederationView ledger, string own, Action<SocketsHttpHandler>? secure, Clock clock) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly Dictionary<Uri, PeerChannel> _channels = [];

    /// <summary>The answer of each node. One that does not answer has no entries, and a message.</summary>
    public Task<AuditList[]> ReadAsync(AuditQuery query, CancellationToken cancel) => Task.WhenAll(ledger.Image.Nodes.Values
        .Select(static node => (
            node.Key, Name: $"process {node.Name} in {node.Region}", Address: Uri.TryCreate(node.Addresses.GetValueOrDefault("peers"), UriKind.Absolute, out var address) ? address : null))
        .Where(node => node.Key != own && node.Address is not null).Select(node => ReadAsync(node.Name, node.Address!, query, cancel)));

    public void Dispose()
    {
        lock (_channels)
        {
            _channels.Values.ToList().ForEach(static channel => channel.Dispose());
            _channels.Clear();
        }
    }

    private async Task<AuditList> ReadAsync(string node, Uri address, AuditQuery query, CancellationToken cancel)
    {
        PeerChannel channel;
        lock (_channels)
        {
            channel = _channels.GetValueOrDefault(address) ?? (_channels[address] = new(address, secure));
        }

        try
        {
            var (json, deadline) = (JsonSerializer.SerializeToUtf8Bytes(query, LedgerJson.Options), clock.Provider.GetUtcNow().UtcDateTime + Timeout);
            var reply = await channel.Audit.ReadAsync(new() { Query = ByteString.CopyFrom(json) }, deadline: deadline, cancellationToken: cancel).ConfigureAwait(false);
            return new([.. reply.Entries.Select(static entry => AuditFiles.Parse(entry.Span)).OfType<AuditEntry>()], Next: null, []);
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            return new([], Next: null, [$"the entries of {node} are missing: {channel.Explain(e)}"]);
        }
    }
}

using Broker.Core.Metadata;
using Broker.Node.Cluster;
using Hosting;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging.Abstractions;
using Tests.Unit.Metadata;

namespace Tests.Unit.Cluster;

/// <summary>The metadata of a cluster with one controller, whose disk can be blocked. Then no command is confirmed.</summary>
internal sealed class MetadataOnSlowDisk : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("store-").FullName;
    private readonly ManualResetEventSlim _diskWrites = new(initialState: true);
    private readonly NodeConnections _connections = new("test", _ => null);

    /// <param name="commandTimeout">How long a command may wait for its commit.</param>
    public MetadataOnSlowDisk(TimeSpan commandTimeout, params (string Name, string Value)[] properties)
    {
        var configs = Ledgers.Configs(properties);
        Host = LedgerHost<ClusterCommand, ClusterRecord, ClusterReply, ClusterImage>.Open(
            new LedgerOptions { Folder = _folder, CommandTimeout = commandTimeout },
            new ClusterLedger(configs),
            new ClusterLedgerCodec(configs),
            NoPeers.Instance,
            Clock.System,
            NullLogger.Instance,
            (file, bytes, position) =>
            {
                _diskWrites.Wait();
                RandomAccess.Write(file, bytes, position);
            });
        Store = new QuorumMetadataStore(Host, _connections, "cluster", 1, configs, Clock.System, NullLogger.Instance);
    }

    public LedgerHost<ClusterCommand, ClusterRecord, ClusterReply, ClusterImage> Host { get; }

    public QuorumMetadataStore Store { get; }

    /// <summary>Blocks all writes from now on.</summary>
    public void Block() => _diskWrites.Reset();

    /// <summary>Lets the blocked writes continue.</summary>
    public void Unblock() => _diskWrites.Set();

    public async ValueTask DisposeAsync()
    {
        Unblock();
        Store.Dispose();
        await _connections.DisposeAsync();
        _diskWrites.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}

using Broker.Core.Configs;
using Broker.Core.Metadata;
using Hosting;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Metadata;

/// <summary>
/// One broker's view of the cluster's metadata: the committed image, and the way to change it. The brokers of a cluster share one log through a quorum; a single
/// broker is a quorum of one. Each change replaces the whole image. The handlers of <see cref="Applied"/> have run before the caller gets the reply to its command.
/// Thread-safe.
/// </summary>
public abstract class MetadataStore : IDisposable
{
    private volatile ClusterImage _image;

    private protected MetadataStore(ClusterImage image, StaticBrokerConfigs configs)
    {
        _image = image;
        Configs = configs;
    }

    /// <summary>The current metadata: committed and published.</summary>
    public ClusterImage Image => _image;

    /// <summary>What the broker was started with.</summary>
    public StaticBrokerConfigs Configs { get; }

    /// <summary>The broker's settings as of now.</summary>
    public BrokerConfigView Settings => new(Configs, _image);

    /// <summary>
    /// Identifies this start of the broker's process. The broker leads partitions only after the metadata has its registration with this id: older metadata was
    /// for the process before.
    /// </summary>
    public Guid IncarnationId { get; } = Guid.NewGuid();

    /// <summary>The node that leads the metadata log, as far as this broker knows; -1 if it knows none.</summary>
    public abstract int ControllerId { get; }

    /// <summary>The smallest number of brokers that the cluster is configured for. Some may not have registered yet.</summary>
    public virtual int ExpectedBrokers => 1;

    /// <summary>Why the store refuses changes, judging by the last one; null if it accepts them.</summary>
    public abstract string? Trouble { get; }

    /// <summary>
    /// Called with the image before and after a change and its records, in the order of the log, before <see cref="Image"/> has the new image. Handlers must
    /// not throw or block.
    /// </summary>
    public event Action<ClusterImage, ClusterImage, IReadOnlyList<ClusterRecord>>? Applied;

    /// <summary>
    /// Opens the metadata log of a single broker, or creates it. Throws <see cref="IOException"/> or <see cref="InvalidDataException"/> with a readable message if
    /// the log cannot be read.
    /// </summary>
    public static MetadataStore Open(string directory, StaticBrokerConfigs configs, Clock clock, ILogger logger) =>
        SingleBrokerMetadata.Open(directory, configs, clock, logger, holdsLevel: false);

    /// <summary>
    /// Decides a command, commits and publishes its changes, then returns the reply. Throws <see cref="IOException"/> if the changes cannot be committed, for
    /// example on a full disk or without a majority of the quorum.
    /// </summary>
    public abstract ValueTask<ClusterReply> ExecuteAsync(ClusterCommand command);

    /// <summary>Closes the store. Waiting commands finish or fail; later commands fail.</summary>
    public abstract void Dispose();

    /// <summary>Makes a change visible: first to the handlers of <see cref="Applied"/>, then to everyone.</summary>
    private protected void Publish(ClusterImage after, IReadOnlyList<ClusterRecord> records, Action<Exception, long> onFailure)
    {
        try
        {
            Applied?.Invoke(_image, after, records);
        }
        catch (Exception e)
        {
            // The change is in the log, so it stays valid even if a handler fails.
            onFailure(e, after.Version);
        }

        _image = after;
    }
}

using System.Runtime.ExceptionServices;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Broker.Node.Metadata;

namespace Tests.Simulation.Homes;

/// <summary>The metadata of a <see cref="RegionBroker"/>, for production code that changes it. Commands take no time.</summary>
internal sealed class RegionMetadata(ClusterImage image, Func<ClusterCommand, ClusterReply> execute) : MetadataStore(image, StaticBrokerConfigs.Default)
{
    public override int ControllerId => Configs.NodeId;

    public override string? Trouble => null;

    public override ValueTask<ClusterReply> ExecuteAsync(ClusterCommand command) => new(execute(command));

    public void Take(ClusterImage after, IReadOnlyList<ClusterRecord> records) => Publish(after, records, static (failure, _) => ExceptionDispatchInfo.Throw(failure));

    public override void Dispose()
    {
    }
}

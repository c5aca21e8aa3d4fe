using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.Mirroring;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Transport.Clusters;

namespace Federation.Mirror.Destination;

/// <summary>
/// The destination side of one route: owns its <see cref="MirrorMachine"/>, the stream and the connections to the local cluster. It has a stream only while some
/// partition takes the route.
/// </summary>
internal sealed class MirrorLoop : IAsyncDisposable
{
    private readonly MirrorOptions _options;
    private readonly LinkRoute _route;
    private readonly MirrorMachine _machine;
    private readonly ReactorLoop<MirrorInput, MirrorEffect> _loop;
    private readonly MirrorDestination _copies;
    private readonly SchemaLogEnds _schemas;
    private readonly Action<MirrorLoop> _failed;
    private readonly RouteStreams _streams;
    private (LinkLayout Layout, MirrorInput.ImageChanged Input)? _followed;

    /// <param name="options">With the cluster at the route's end.</param>
    public MirrorLoop(MirrorOptions options, LinkRoute route, Action stepped, Action<MirrorLoop> failed)
    {
        var source = route.Source.Region;
        (_options, _route, _failed) = (options, route, failed);
        _machine = new(options.Region, source, options.Settings, new Prng((ulong)Random.Shared.NextInt64()));
        _loop = new(_machine, options.Clock, new MirrorInput.DeadlineReached(), Perform, Drop, Fail);
        _loop.Stepped += stepped;
        _copies = new(options, $"federation-mirror-{source}", _loop.Post, Fail);
        _schemas = new(options.Cluster, $"federation-mirror-{source}");
        var transactions = new TransactionSupport(options.Cluster, $"federation-mirror-{source}", options.Clock);
        _streams = new(options, route, transactions, _loop.Post);
    }

    /// <summary>Whose topics are copied.</summary>
    public RegionId Source => _route.Source.Region;

    /// <summary>The cluster with the mirrors.</summary>
    public ClusterAddress Cluster => _options.Cluster;

    /// <summary>Its machine has failed, and its owner should replace it now.</summary>
    public bool IsRestartDue { get; set; }

    public long MirroredBytes => _loop.Read(() => _machine.MirroredBytes);

    public long Reconnects => _loop.Read(() => _machine.Reconnects);

    public LinkFigures Figures => _streams.Figures;

    public IReadOnlyList<PartitionMirrorStatus> Status() => _loop.Read(() => _machine.Status(_options.Clock.Now));

    /// <summary>Whether all of the topic's partitions follow, and if it cannot without a person, why.</summary>
    public (bool IsMirrored, string? Failure) Look(string topic) => _loop.Read(() => (_machine.IsMirrored(topic), _machine.FailureOf(topic)));

    /// <summary>The federation's image has been swapped. Calls must not overlap.</summary>
    public void OnImageChanged(FederationImage image, LinkLayout layout)
    {
        var before = _followed?.Layout == layout ? _followed?.Input : null;
        if (!ReferenceEquals(before?.Image.Topics, image.Topics))
        {
            _followed = (layout, new(image) { Shares = before?.Shares ?? (topic => layout.ShareOf(_route, topic)) });
            _loop.Post(_followed.Value.Input);
        }

        _streams.FollowAddress();
    }

    public async ValueTask DisposeAsync()
    {
        _loop.Dispose();
        await _copies.DisposeAsync().ConfigureAwait(false);
        await _schemas.DisposeAsync().ConfigureAwait(false);
        _streams.Dispose();
    }

    private void Perform(MirrorEffect effect)
    {
        switch (effect)
        {
            case MirrorEffect.Append append:
                _ = _copies.AppendAsync(append);
                break;
            case MirrorEffect.OpenCopy open:
                _ = _copies.OpenAsync(_options.Adjust?.Invoke(open) ?? open);
                break;
            case MirrorEffect.ReadSchemaEnd read:
                _ = ReadSchemaEndAsync(read);
                break;
            case MirrorEffect.Log log:
                _options.Logger.Log(log.IsTrouble ? LogLevel.Warning : LogLevel.Information, "{Text}", log.Text);
                break;
            default:
                _streams.Perform(effect);
                break;
        }
    }

    private async Task ReadSchemaEndAsync(MirrorEffect.ReadSchemaEnd read)
    {
        var (end, error) = await _schemas.ReadAsync(read.Name).ConfigureAwait(false);
        _loop.Post(new MirrorInput.SchemaEndRead(read.Name, read.Attempt, end, error));
    }

    private static void Drop(MirrorInput input)
    {
        if (input is MirrorInput.BatchesPushed push)
        {
            push.Payload.Dispose();
        }
    }

    private void Fail(Exception e)
    {
        _options.Logger.LogError(e, "the link from {Source} to {Region} failed and is restarted", Source, _options.Region);
        _failed(this);
    }
}

using Federation.Clusters;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Protocol.Transport.Clusters;
using Protocol.Wire;

namespace Federation.Mirror.Destination;

/// <summary>The destination for a cluster of either kind. It finds out the kind when a mirror is opened. Thread-safe.</summary>
/// <param name="failed">Called if the state machine for Apache Kafka has failed. Replace this then.</param>
internal sealed class MirrorDestination(MirrorOptions options, string clientId, Action<MirrorInput> post, Action<Exception> failed) : IMirrorDestination
{
    private readonly KindProbe _kind = new(options.Cluster, clientId, options.Clock.Provider);
    private readonly CopyBroker _own = new(options.Cluster, clientId, options.Secret, post);
    private readonly KafkaDestination _kafka = new(options, clientId, post, failed);
    private volatile bool _isKafka;

    private IMirrorDestination Present => _isKafka ? _kafka : _own;

    public async Task OpenAsync(MirrorEffect.OpenCopy open)
    {
        try
        {
            _isKafka = await _kind.AskAsync(CancellationToken.None).ConfigureAwait(false) == ClusterKind.ApacheKafka;
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            post(new MirrorInput.CopyOpened(open.Topic, open.Attempt, ErrorCode.NetworkException, e.Message, []));
            return;
        }

        await Present.OpenAsync(open).ConfigureAwait(false);
    }

    public Task AppendAsync(MirrorEffect.Append append) => Present.AppendAsync(append);

    public async ValueTask DisposeAsync()
    {
        await _own.DisposeAsync().ConfigureAwait(false);
        await _kafka.DisposeAsync().ConfigureAwait(false);
    }
}

using Federation.Clusters;
using Federation.Core.ApacheKafka;
using Federation.Core.Mirroring;
using Hosting;
using Protocol.Transport.Clusters;

namespace Federation.Mirror.Destination;

/// <summary>Writes mirrored records to Apache Kafka: runs a <see cref="KafkaMirror"/>, and sends its requests. Thread-safe.</summary>
internal sealed class KafkaDestination : IMirrorDestination
{
    private readonly ReactorLoop<KafkaMirrorInput, KafkaMirrorEffect> _loop;
    private readonly KafkaBrokers _brokers;
    private readonly Action<MirrorInput> _post;

    public KafkaDestination(MirrorOptions options, string clientId, Action<MirrorInput> post, Action<Exception> failed)
    {
        _post = post;
        _brokers = new(new ClusterConnector(options.Cluster, clientId));
        _loop = new(new KafkaMirror(options.Region), options.Clock, default, Perform, static input => Release(input.Work), failed);
    }

    public Task OpenAsync(MirrorEffect.OpenCopy open) => BeginAsync(open);

    public Task AppendAsync(MirrorEffect.Append append) => BeginAsync(append);

    public ValueTask DisposeAsync()
    {
        _loop.Dispose();
        return _brokers.DisposeAsync();
    }

    private static void Release(MirrorEffect? work)
    {
        foreach (var payload in (work as MirrorEffect.Append)?.Payloads ?? [])
        {
            payload.Dispose();
        }
    }

    private Task BeginAsync(MirrorEffect work)
    {
        _loop.Post(new(work));
        return Task.CompletedTask;
    }

    private void Perform(KafkaMirrorEffect effect)
    {
        if (effect.Call is { } call)
        {
            _ = SendAsync(call);
            return;
        }

        Release(effect.Work);
        _post(effect.Answer!);
    }

    private async Task SendAsync(KafkaCall call)
    {
        KafkaMirrorInput done;
        try
        {
            done = new(Call: call, Result: await _brokers.SendAsync(call, CancellationToken.None).ConfigureAwait(false));
        }
        catch (Exception e)
        {
            // Whatever it is, the procedure reports it, and the link tries again.
            done = new(Call: call, Failure: new(e.Message));
        }

        _loop.Post(done);
    }
}

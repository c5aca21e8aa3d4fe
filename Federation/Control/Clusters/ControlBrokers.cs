using System.Collections.Concurrent;
using Federation.Clusters;
using Federation.Core.ApacheKafka;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;

namespace Federation.Control.Clusters;

/// <summary>
/// Sends the requests of control's procedures to a cluster, over connections that stay open. It adds the proofs that private requests
/// need, so procedures never see the federation's secret. It holds no connection between requests. Thread-safe.
/// </summary>
/// <param name="secret">The federation's secret; empty if the brokers do not ask for it.</param>
internal sealed class ControlBrokers(ClusterConnector connector, ReadOnlyMemory<byte> secret) : IKafkaBrokers
{
    // Each request has a connection to itself. The limit is for each API, so that requests which wait for replicas delay no others.
    private const int RequestsAtOnce = 16;

    private readonly ConcurrentDictionary<(System.Net.DnsEndPoint? Broker, Type Api), SemaphoreSlim> _places = new();

    public async Task<object> SendAsync(KafkaCall request, CancellationToken cancel)
    {
        var places = _places.GetOrAdd((request.Broker, request.GetType()), static _ => new(RequestsAtOnce));
        await places.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            Sign(request);
            var client = connector.Open();
            await using (client.ConfigureAwait(false))
            {
                return await KafkaBrokers.SendAsync(client, request, cancel).ConfigureAwait(false);
            }
        }
        finally
        {
            places.Release();
        }
    }

    public ValueTask DisposeAsync() => default;

    /// <summary>Several brokers may get the same message. It is signed once, before any of them is sent it.</summary>
    private void Sign(KafkaCall call)
    {
        lock (_places)
        {
            switch (call)
            {
                case KafkaCall<MirrorOpenRequest, MirrorOpenResponse> { Request: var open }:
                    open.Proof = LinkProof.Of(secret.Span, open.TopicId, open.FencingEpoch);
                    break;
                case KafkaCall<MirrorAppendRequest, MirrorAppendResponse> { Request: var append }:
                    append.Proof = LinkProof.Of(secret.Span, append.TopicId, append.FencingEpoch);
                    break;
                case KafkaCall<AlterHomeRequest, AlterHomeResponse> { Request: { Proof.IsEmpty: true } alter }:
                    alter.Proof = LinkProof.Of(secret.Span, alter.TopicId, alter.FencingEpoch);
                    break;
                case KafkaCall<AlterHomesRequest, AlterHomesResponse> { Request.Topics: [{ Proof.IsEmpty: true }, ..] topics }:
                    topics.ForEach(topic => topic.Proof = LinkProof.Of(secret.Span, topic.TopicId, topic.FencingEpoch));
                    break;
            }
        }
    }
}

using System.Diagnostics;
using Loadtests.Measure;
using Loadtests.Scenarios;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Loadtests.Tenants;

/// <summary>Asks for metadata, one request at a time, on many connections in turn.</summary>
internal static class MetadataLoad
{
    private const short Version = 12;
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(1);

    /// <summary>Returns how long the answers took to arrive. Throws <see cref="LoadException"/> if an answer lacks topics.</summary>
    /// <param name="topicsOf">The topics that a connection asks for, by its number; null: all topics that its tenant has.</param>
    /// <param name="expected">The number of topics in each answer.</param>
    public static async Task<LatencyRecorder> RunAsync(IReadOnlyList<FrameClient> clients, Func<int, IEnumerable<string>?> topicsOf, int expected, TimeSpan measured)
    {
        var version = await clients[0].NegotiateAsync<MetadataRequest>(maxVersion: Version).ConfigureAwait(false);
        var since = Stopwatch.GetTimestamp();
        for (var i = 0; Stopwatch.GetElapsedTime(since) < WarmUp; i = (i + 1) % clients.Count)
        {
            using var reply = await clients[i].CallAsync<MetadataRequest, MetadataResponse>(Request(topicsOf(i)), version).ConfigureAwait(false);
            var present = reply.Message.Topics.Count(static topic => topic.ErrorCode == 0);
            if (present != expected)
            {
                throw new LoadException($"the metadata has {present} topics, not {expected}");
            }
        }

        // The answers are not decoded: a long one would take the client about as long as the servers.
        var latency = new LatencyRecorder();
        since = Stopwatch.GetTimestamp();
        for (var i = 0; Stopwatch.GetElapsedTime(since) < measured; i = (i + 1) % clients.Count)
        {
            var correlationId = clients[i].NextCorrelationId();
            var frame = FrameClient.WriteRequest(Request(topicsOf(i)), ApiKey.Metadata, version, correlationId, clients[i].ClientId);
            var sent = Stopwatch.GetTimestamp();
            using var answer = await clients[i].SendAsync(frame, correlationId).ConfigureAwait(false);
            latency.Record(Stopwatch.GetElapsedTime(sent));
        }

        return latency;
    }

    private static MetadataRequest Request(IEnumerable<string>? topics) => new()
    {
        Topics = topics?.Select(static name => new MetadataRequest.MetadataRequestTopic { Name = name }).ToList(),
        AllowAutoTopicCreation = false,
    };
}

using System.Collections.Concurrent;
using System.Net;
using Federation.Control.Clusters;
using Federation.Core.Verification;
using Hosting;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Protocol.Wire.SpecialTimestamps;

namespace Federation.Control.Verification;

/// <summary>Reads logs from a region's cluster like a consumer, so the cluster may be Apache Kafka, and computes their digests. Thread-safe.</summary>
internal sealed class LogDigester(ClusterAddress cluster, Clock clock) : IAsyncDisposable
{
    private const short ListOffsetsVersion = 7;
    private const short ConfigsVersion = 4;
    private const sbyte TopicResource = 2;
    private const sbyte ReadCommitted = 1;
    private const int FetchBytes = 1024 * 1024;

    // A comparison of many partitions would otherwise use up the machine's ports.
    private readonly ConcurrentBag<ClusterClient> _idle = [];

    /// <summary>Throws <see cref="IOException"/> when the partition cannot be read.</summary>
    public async Task<LogDigest> ReadAsync(DigestRequest request, CancellationToken cancel)
    {
        Exception? failure = null;
        foreach (var calls in Candidates())
        {
            try
            {
                var digest = await ReadAsync(calls, request, cancel).ConfigureAwait(false);
                _idle.Add(calls);
                return digest;
            }
            catch (Exception e)
            {
                await calls.DisposeAsync().ConfigureAwait(false);
                cancel.ThrowIfCancellationRequested();
                if (!BrokerFailure.Is(e))
                {
                    throw;
                }

                failure = e;
            }
        }

        throw new IOException(failure?.Message ?? "no broker is known", failure);
    }

    public async ValueTask DisposeAsync()
    {
        while (_idle.TryTake(out var calls))
        {
            await calls.DisposeAsync().ConfigureAwait(false);
        }
    }

    private static async Task<LogDigest> ReadAsync(ClusterClient calls, DigestRequest request, CancellationToken cancel)
    {
        if (!(await calls.LayoutAsync([request.Topic], cancel).ConfigureAwait(false)).Leaders.TryGetValue((request.Topic, request.Partition), out var leader))
        {
            throw new IOException("the partition has no leader, or does not exist");
        }

        var start = await OffsetAsync(calls, leader, request, Earliest, cancel).ConfigureAwait(false);
        var digest = new LogDigestBuilder(request, start, await OffsetAsync(calls, leader, request, Latest, cancel).ConfigureAwait(false));
        while (!digest.IsDone)
        {
            await FetchAsync(calls, leader, request, digest, cancel).ConfigureAwait(false);
        }

        return digest.Build() with { IsCompacted = request.ListsBatches && await IsCompactedAsync(calls, request.Topic, cancel).ConfigureAwait(false) };
    }

    private static async Task FetchAsync(ClusterClient calls, DnsEndPoint leader, DigestRequest request, LogDigestBuilder digest, CancellationToken cancel)
    {
        var bytes = Math.Min(FetchBytes, request.MaxBytes);
        var fetch = new FetchRequest
        {
            MinBytes = 1,
            MaxBytes = bytes,
            IsolationLevel = ReadCommitted,
            Topics = [new() { Topic = request.Topic, Partitions = [new() { Partition = request.Partition, FetchOffset = digest.Next, PartitionMaxBytes = bytes }] }],
        };
        var reply = await calls.FetchAsync(leader, fetch, cancel).ConfigureAwait(false);
        if (reply.Responses is not [{ Partitions: [var fetched] }])
        {
            throw new IOException(
                $"the broker returns no records: {(reply.ThrottleTimeMs > 0 ? "it throttles" : (ErrorCode)reply.ErrorCode)}");
        }

        // An empty answer means a gap up to the end only if the broker had something to return.
        if (fetched.ErrorCode != 0
            || (fetched.Records.LengthBytes == 0 && (reply.ThrottleTimeMs > 0 || fetched.LastStableOffset <= digest.Next)))
        {
            throw new IOException($"offset {digest.Next} cannot be read: {(fetched.ErrorCode == 0 ? "the broker returns no records" : (ErrorCode)fetched.ErrorCode)}");
        }

        digest.Add(fetched.Records.Memory.Span, new AbortedRecords(fetched.AbortedTransactions));
    }

    private static async Task<long> OffsetAsync(ClusterClient calls, DnsEndPoint leader, DigestRequest request, long place, CancellationToken cancel)
    {
        var question = new ListOffsetsRequest
        {
            ReplicaId = -1,
            IsolationLevel = ReadCommitted,
            Topics = [new() { Name = request.Topic, Partitions = [new() { PartitionIndex = request.Partition, Timestamp = place }] }],
        };
        using var reply = await calls.CallAsync<ListOffsetsRequest, ListOffsetsResponse>(leader, question, ListOffsetsVersion, cancel).ConfigureAwait(false);
        var answer = reply.Message.Topics is [{ Partitions: [var only] }] ? only : throw new IOException("the broker does not say where the log ends");
        return answer is { ErrorCode: 0, Offset: >= 0 } ? answer.Offset : throw new IOException($"the broker does not say where the log ends: {(ErrorCode)answer.ErrorCode}");
    }

    private static async Task<bool> IsCompactedAsync(ClusterClient calls, string topic, CancellationToken cancel)
    {
        var request = new DescribeConfigsRequest { Resources = [new() { ResourceType = TopicResource, ResourceName = topic, ConfigurationKeys = ["cleanup.policy"] }] };
        var answer = await calls.AskAsync<DescribeConfigsRequest, DescribeConfigsResponse>(request, ConfigsVersion, cancel).ConfigureAwait(false);
        return answer.Results is [{ ErrorCode: 0 } result]
            ? result.Configs.Exists(static config => config.Value?.Contains("compact", StringComparison.Ordinal) == true)
            : throw new IOException("the broker does not say whether the topic is compacted");
    }

    /// <summary>Connections that have worked before, which may have been closed since; then new ones to each broker.</summary>
    private IEnumerable<ClusterClient> Candidates()
    {
        if (_idle.TryTake(out var used))
        {
            yield return used;
        }

        foreach (var broker in cluster.Bootstrap)
        {
            yield return ControlClients.For(cluster.At(broker), clock).Open();
        }
    }
}

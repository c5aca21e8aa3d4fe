using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Restoring;

/// <summary>Asks a cluster's brokers about their bucket; only they have its credential. Throws <see cref="IOException"/> if they or the store fail. Not thread-safe.</summary>
/// <param name="secret">The federation's secret; empty if the brokers do not ask for it.</param>
internal sealed class BucketCalls(ClusterClient calls, ReadOnlyMemory<byte> secret)
{
    // Less than the minute that `fed` waits.
    private static readonly TimeSpan ReadLimit = TimeSpan.FromSeconds(50);

    /// <summary>What the bucket has; null if the cluster has no store, or is Apache Kafka.</summary>
    /// <param name="topics">Null for all.</param>
    public async Task<DescribeBucketResponse?> ReadAsync(List<Guid>? topics, CancellationToken cancel)
    {
        var request = new DescribeBucketRequest { Topics = topics, Proof = LinkProof.Of(secret.Span, ApiKey.DescribeBucket) };
        var answer = await calls.AskPrivateAsync<DescribeBucketRequest, DescribeBucketResponse>(calls.Current, request, cancel, ReadLimit).ConfigureAwait(false);
        return answer is null or { ErrorCode: (short)ErrorCode.InvalidConfig } ? null
            : answer.ErrorCode == 0 ? answer : throw new IOException($"the bucket cannot be read: {answer.ErrorMessage ?? $"{(ErrorCode)answer.ErrorCode}"}");
    }

    /// <summary>Makes the bucket this cluster's, and has all brokers check it again.</summary>
    public Task<List<RestoreLogsResponse>> TakeOverAsync(CancellationToken cancel) => AskAllAsync(new() { TakesOver = true }, cancel);

    /// <summary>Lets the empty and old logs of a topic continue after the bucket's records, and returns the end offsets of all.</summary>
    public async Task<IReadOnlyList<long>> RestoreAsync(Guid topicId, int partitions, CancellationToken cancel)
    {
        var answers = await AskAllAsync(new() { TopicId = topicId }, cancel).ConfigureAwait(false);
        var ends = Enumerable.Range(0, answers.Select(static answer => answer.LogEndOffsets.Count).Append(partitions).Max())
            .Select(i => answers.Select(answer => i < answer.LogEndOffsets.Count ? answer.LogEndOffsets[i] : -1).Append(-1).Max()).ToList();
        return ends.IndexOf(-1) is >= 0 and var waiting ? throw new IOException($"partition {waiting} has no leader, or its manifest has not been read from the store yet") : ends;
    }

    private async Task<List<RestoreLogsResponse>> AskAllAsync(RestoreLogsRequest request, CancellationToken cancel)
    {
        request.Proof = LinkProof.Of(secret.Span, ApiKey.RestoreLogs);
        var brokers = (await calls.LayoutAsync([], cancel).ConfigureAwait(false)).Brokers;
        var answers = await Task.WhenAll(brokers.Select(broker => calls.AskPrivateAsync<RestoreLogsRequest, RestoreLogsResponse>(broker, request, cancel, ReadLimit)))
            .ConfigureAwait(false);
        return [.. answers.Zip(brokers, static (answer, broker) => answer is { ErrorCode: 0 } ? answer
            : throw new IOException($"{broker.Host}:{broker.Port} {(answer is null ? "is not a broker of Federation" : $"refuses: {answer.ErrorMessage ?? $"{(ErrorCode)answer.ErrorCode}"}")}"))];
    }
}

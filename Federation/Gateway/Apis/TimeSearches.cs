using Federation.Core.ApacheKafka;
using Federation.Core.Grants;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Protocol.Wire.SpecialTimestamps;
using Found = Protocol.Wire.Messages.ListOffsetsResponse.ListOffsetsTopicResponse.ListOffsetsPartitionResponse;

namespace Federation.Gateway.Apis;

/// <summary>Sends one broker's part of ListOffsets, and runs a <see cref="TimeSearch"/> for each answer that may be wrong.</summary>
/// <param name="request">It has the cluster's names.</param>
internal sealed class TimeSearches(GatewayRequest r, UpstreamBroker broker, ListOffsetsRequest request)
{
    // The last version with topic names instead of ids.
    private const short FetchVersion = 12;
    private const short LocalStartVersion = 8;

    // Clients wait 30 s. They ask again for the partitions that are left.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan DownloadPause = TimeSpan.FromMilliseconds(100);

    private readonly Instant _deadline = r.Connection.Clock.Monotonic + Timeout;

    /// <summary>Whether the request searches a topic by time whose records may have been copied to Apache Kafka.</summary>
    public static bool AreNeeded(GatewayRequest r, ListOffsetsRequest request) => SearchesIn(r, request).Any();

    /// <summary>Null: the broker cannot be reached.</summary>
    public async ValueTask<UpstreamReply<ListOffsetsResponse>?> AskAsync()
    {
        var times = SearchesIn(r, request).DistinctBy(static search => search.Partition).ToDictionary();
        var reply = await r.AskAsync<ListOffsetsResponse>(broker, request).ConfigureAwait(false);
        try
        {
            foreach (var topic in reply?.Message.Topics ?? [])
            {
                foreach (var found in topic.Partitions.Where(static found => found is { ErrorCode: 0, Offset: >= 0 }))
                {
                    if (times.TryGetValue((topic.Name, found.PartitionIndex), out var time))
                    {
                        await CorrectAsync(topic.Name, found, new(time, found.Offset)).ConfigureAwait(false);
                    }
                }
            }

            return reply;
        }
        catch
        {
            reply?.Dispose();
            throw;
        }
    }

    private static IEnumerable<((string, int) Partition, long Time)> SearchesIn(GatewayRequest r, ListOffsetsRequest request) =>
        request.Topics.SelectMany(topic => topic.Partitions
            .Where(asked => asked.Timestamp is >= 0 or MaxTimestamp && MayHaveMarkers(r, topic.Name))
            .Select(asked => ((topic.Name, asked.PartitionIndex), asked.Timestamp)));

    private static bool MayHaveMarkers(GatewayRequest r, string name)
    {
        var (image, region) = (r.Connection.Image, r.Tenant.View.Region);
        return r.Connection.Moves.Arrival.IsRebuilt()
            || (image?.Topics.GetValueOrDefault(name) is { } topic && image.IsRebuiltIn(topic, region))
            || image?.CopyOn(image.PlacementOf(region, r.Tenant.Names.Tenant.Name), name) is { IsOnKafka: true };
    }

    private async ValueTask CorrectAsync(string topic, Found found, TimeSearch search)
    {
        var error = ErrorCode.None;
        try
        {
            using var fetches = search.Fetches().GetEnumerator();
            while (error == ErrorCode.None && fetches.MoveNext())
            {
                var isRead = await FetchAsync(topic, found.PartitionIndex, fetches.Current, search).ConfigureAwait(false);
                error = isRead ? error : ErrorCode.LeaderNotAvailable;
            }
        }
        catch (InvalidDataException)
        {
            error = ErrorCode.CorruptMessage;
        }

        if (search.IsCorrected || error != ErrorCode.None)
        {
            found.ErrorCode = (short)error;
            (found.Offset, found.Timestamp, found.LeaderEpoch) = (error == ErrorCode.None ? search.Found : null) ?? new(-1, -1, -1);
        }
    }

    private async ValueTask<bool> FetchAsync(string topic, int partition, (long Offset, int MaxBytes) read, TimeSearch search)
    {
        var fetch = new FetchRequest { MinBytes = 1, MaxBytes = read.MaxBytes, IsolationLevel = request.IsolationLevel };
        fetch.Topics.Add(new() { Topic = topic });
        fetch.Topics[0].Partitions.Add(new() { Partition = partition, FetchOffset = read.Offset, PartitionMaxBytes = read.MaxBytes });
        while (r.Connection.Clock.Monotonic < _deadline && !r.Closed.IsCancellationRequested)
        {
            using var reply = await r.AskFirstAsync<FetchResponse>(broker, fetch, FetchVersion).ConfigureAwait(false);
            if (reply?.Message.Responses is not [{ Partitions: [{ ErrorCode: 0 } fetched] }])
            {
                return false;
            }

            var isEmpty = fetched.Records.LengthBytes == 0;
            var isDelayed = isEmpty
                && (reply.Message.ThrottleTimeMs > 0 || await MayBeTieredAsync(topic, partition, read.Offset).ConfigureAwait(false));
            if (!isDelayed)
            {
                // Other clients must not wait for the thread of the event loop while a batch is decompressed.
                await Task.Yield();
                var end = request.IsolationLevel == 0 ? fetched.HighWatermark : fetched.LastStableOffset;
                search.Take(read.Offset, fetched.Records.Memory.Span, fetched.LogStartOffset, end);
                return true;
            }

            fetch.MaxWaitMs = (int)DownloadPause.TotalMilliseconds;
            await Task.Delay(DownloadPause, r.Connection.Clock.Provider).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>A broker returns no records while it downloads them. One that does not know the question has no tiered storage.</summary>
    private async ValueTask<bool> MayBeTieredAsync(string topic, int partition, long offset)
    {
        if (r.Cluster.Apis?.Serves((short)ApiKey.ListOffsets, LocalStartVersion) == false)
        {
            return false;
        }

        var question = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = topic }] };
        question.Topics[0].Partitions.Add(new() { PartitionIndex = partition, Timestamp = EarliestLocal });
        using var reply = await r.AskFirstAsync<ListOffsetsResponse>(broker, question, LocalStartVersion).ConfigureAwait(false);
        return reply?.Message.Topics is not [{ Partitions: [{ ErrorCode: 0 } local] }] || offset < local.Offset;
    }
}

using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Kernel;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.FetchRequest.FetchTopic;

namespace Federation.Gateway.Apis;

/// <summary>
/// One client fetch over several brokers. The gateway answers as soon as one broker has records, and does not wait for the others, which hold their answers for
/// up to MaxWaitMs. Their fetches stay open. The client's next fetch takes one over if it asks that broker for the same partitions and offsets, as a consumer
/// does that received no records from them. A broker that throttles answers at once and names no partition (KIP-219): its partitions are answered as if they
/// had no new records. Create one for each fetch.
/// </summary>
internal sealed class FetchGather(GatewayRequest r, List<(UpstreamBroker? Broker, FetchRequest Request)> parts, Func<FetchRequest, FetchResponse> unreached)
{
    private readonly List<Part> _parts = [];

    /// <summary>The parts' answers, with the cluster's names, in the order of the parts.</summary>
    public async Task<List<(FetchResponse Response, UpstreamReply<FetchResponse>? Reply)>> RunAsync()
    {
        Begin();
        while (!_parts.Exists(part => part.HasNews) && _parts.Find(part => !part.IsSettled) is not null)
        {
            var first = await Task.WhenAny(_parts.Where(part => !part.IsSettled).Select(part => part.Fetch.Task)).ConfigureAwait(false);
            foreach (var part in _parts.Where(part => part.Fetch.Task == first))
            {
                await SettleAsync(part).ConfigureAwait(false);
            }
        }

        // Other answers may have arrived in the meantime.
        foreach (var part in _parts.Where(part => !part.IsSettled && part.Fetch.Task.IsCompleted))
        {
            await SettleAsync(part).ConfigureAwait(false);
        }

        var answers = new List<(FetchResponse, UpstreamReply<FetchResponse>?)>();
        var haveAllFailed = _parts.TrueForAll(part => part.Reply?.Message.ErrorCode is not null and not 0);
        foreach (var part in _parts)
        {
            if (!part.IsSettled)
            {
                r.Connection.Fetches.Park(part.Broker!.NodeId, part.Fetch);
                answers.Add((Unchanged(part.Request), null));
                continue;
            }

            // With a top-level error, the client would discard the other brokers' records too.
            var response = part.Reply?.Message is { } answer && (answer.ErrorCode == 0 || haveAllFailed) ? answer : unreached(part.Request);
            Note(response);
            if (response.ErrorCode == 0)
            {
                Complete(response, part.Request);
            }

            answers.Add((response, part.Reply));
        }

        return answers;
    }

    // When it returns, all requests are in the queues to their brokers.
    private void Begin()
    {
        var parked = r.Connection.Fetches.TakeParked();
        foreach (var (broker, request) in parts)
        {
            var key = Key(request);
            if (broker is null)
            {
                _parts.Add(new(broker, request, new(key, Task.FromResult<UpstreamReply<FetchResponse>?>(null)), isTakenOver: false));
            }
            else if (parked.Remove(broker.NodeId, out var fetch) && fetch.Key.AsSpan().SequenceEqual(key))
            {
                _parts.Add(new(broker, request, fetch, isTakenOver: true));
            }
            else
            {
                if (fetch is not null)
                {
                    FetchState.Drop(fetch);
                }

                _parts.Add(new(broker, request, Ask(broker, request, key), isTakenOver: false));
            }
        }

        foreach (var (_, fetch) in parked)
        {
            FetchState.Drop(fetch);
        }
    }

    private async Task SettleAsync(Part part)
    {
        var reply = await part.Fetch.Task.ConfigureAwait(false);
        var hasNews = reply is null || reply.Message.ErrorCode != 0
            || reply.Message.Responses.Exists(topic => topic.Partitions.Exists(p => p.ErrorCode != 0 || p.Records.LengthBytes > 0));
        if (!hasNews && part.IsTakenOver && reply!.Message.ThrottleTimeMs == 0)
        {
            // This fetch was sent for an earlier client request and has used up that request's MaxWaitMs. Send it again with the present one, unless the client has to
            // learn that the broker throttles it.
            reply.Dispose();
            part.IsTakenOver = false;
            part.Fetch = Ask(part.Broker!, part.Request, part.Fetch.Key);
            return;
        }

        part.Reply = reply;
        part.IsSettled = true;
        part.HasNews = hasNews;
    }

    private ParkedFetch Ask(UpstreamBroker broker, FetchRequest request, byte[] key) =>
        new(key, r.AskAsync<FetchResponse>(broker, request, Math.Clamp(request.MaxBytes, 0, Limits.MaxFetchBytes)).AsTask());

    /// <summary>What the fetch asks for, without its limits. The gateway lowers MaxBytes while much memory is in use, so it is rarely the same twice.</summary>
    private byte[] Key(FetchRequest request)
    {
        using var writer = new FrameWriter();
        var limits = (request.MaxWaitMs, request.MinBytes, request.MaxBytes);
        (request.MaxWaitMs, request.MinBytes, request.MaxBytes) = (0, 0, 0);
        writer.WriteInt16(r.Version);
        request.Write(writer, r.Version);
        (request.MaxWaitMs, request.MinBytes, request.MaxBytes) = limits;
        return writer.ToArray();
    }

    private void Note(FetchResponse response)
    {
        foreach (var topic in response.Responses)
        {
            foreach (var p in topic.Partitions.Where(p => p.ErrorCode == 0))
            {
                r.Connection.Fetches.Note(topic.Topic, topic.TopicId, p.PartitionIndex, new(p.HighWatermark, p.LastStableOffset, p.LogStartOffset));
            }
        }
    }

    /// <summary>Adds the partitions that the broker left out: without a fetch session, clients discard an answer that lacks a partition.</summary>
    private void Complete(FetchResponse response, FetchRequest request)
    {
        if (response.Responses.Sum(topic => topic.Partitions.Count) >= request.Topics.Sum(topic => topic.Partitions.Count))
        {
            return;
        }

        var named = response.Responses.SelectMany(topic => topic.Partitions.Select(p => (topic.Topic, topic.TopicId, p.PartitionIndex))).ToHashSet();
        foreach (var topic in request.Topics)
        {
            var missing = topic.Partitions.Where(p => !named.Contains((topic.Topic, topic.TopicId, p.Partition))).ToList();
            if (missing.Count > 0)
            {
                response.Responses.Add(Unchanged(topic, missing, request.IsolationLevel));
            }
        }
    }

    // Without a fetch session, clients expect every partition of the request in the answer.
    private FetchResponse Unchanged(FetchRequest request) => new()
    {
        Responses = request.Topics.ConvertAll(topic => Unchanged(topic, topic.Partitions, request.IsolationLevel)),
    };

    private FetchResponse.FetchableTopicResponse Unchanged(Topic topic, List<Topic.FetchPartition> partitions, sbyte isolationLevel) => new()
    {
        Topic = topic.Topic,
        TopicId = topic.TopicId,
        Partitions = partitions.ConvertAll(p => Unchanged(topic, p, isolationLevel)),
    };

    private FetchResponse.FetchableTopicResponse.PartitionData Unchanged(Topic topic, Topic.FetchPartition partition, sbyte isolationLevel)
    {
        var seen = r.Connection.Fetches.LastSeen(topic.Topic, topic.TopicId, partition.Partition);
        return new()
        {
            PartitionIndex = partition.Partition,
            HighWatermark = seen.High,
            LastStableOffset = seen.LastStable,
            LogStartOffset = seen.LogStart,
            AbortedTransactions = isolationLevel == 0 ? null : [],
            Records = WireRecords.Empty,
        };
    }

    private sealed class Part(UpstreamBroker? broker, FetchRequest request, ParkedFetch fetch, bool isTakenOver)
    {
        public UpstreamBroker? Broker => broker;

        public FetchRequest Request => request;

        public ParkedFetch Fetch { get; set; } = fetch;

        public bool IsTakenOver { get; set; } = isTakenOver;

        public UpstreamReply<FetchResponse>? Reply { get; set; }

        public bool IsSettled { get; set; }

        public bool HasNews { get; set; }
    }
}

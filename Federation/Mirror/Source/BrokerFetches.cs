using System.Collections.Immutable;
using System.Net;
using Federation.Core.Mirroring;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Federation.Mirror.Source;

/// <summary>
/// Fetches of one stream from one broker: one connection, one incremental session (KIP-227) or none, at most one fetch under way: another
/// one abandons it, with its connection. The answers' memory is lent to the payloads and given back when the last of them is.
/// </summary>
/// <param name="hasTransactions">
/// Whether the mirror's brokers keep track of transactions. Then they get everything up to the high watermark. Apache Kafka would show the records of open and aborted
/// transactions to all consumers, so it gets only what a consumer with read_committed sees, and the markers.
/// </param>
internal sealed class BrokerFetches(ClusterAddress cluster, DnsEndPoint broker, string clientId, TimeSpan maxWait, int maxPartitionBytes, bool hasTransactions)
    : IAsyncDisposable
{
    // The first by topic id: a topic made again under the name is never taken for the old one.
    private const short MinVersion = 13;

    private const int NoSession = -1;
    private const sbyte ReadUncommitted = 0;
    private const sbyte ReadCommitted = 1;

    private readonly Lock _gate = new();
    private ClusterConnection _connection = cluster.Connect(broker, clientId);
    private ClusterConnection? _checked;
    private bool _isUnderWay;
    private int _sessionId;
    private int _sessionEpoch;

    public DnsEndPoint Address => broker;

    /// <summary>See <see cref="Federation.Clusters.StampLog.RequireAsync"/>. Once for each connection: a rollback ends them.</summary>
    public Func<Task<bool>> CheckDisks { get; init; } = static () => Task.FromResult(true);

    /// <summary>Sends a fetch and takes the answer apart. Never throws; the input says what went wrong.</summary>
    public async Task<SourceInput> FetchAsync(SourceEffect.Fetch fetch)
    {
        ClusterConnection connection;
        FetchRequest request;
        lock (_gate)
        {
            // A connection for backlogs is idle most of the time. The long poll notices if the broker went and came.
            if (_isUnderWay || (fetch.IsBacklog && _connection.HasEnded))
            {
                Renew();
            }
            else if (_connection.HasEnded)
            {
                // Without credits no fetch was under way that could have failed: that the broker went and came must not stay unsaid.
                Renew();
                _sessionId = 0;
                return new SourceInput.FetchFailed(fetch.Broker, fetch.Attempt, IsSessionLost: false, "the connection ended while nothing was fetched");
            }

            _isUnderWay = true;
            connection = _connection;
            request = MakeRequest(fetch);
        }

        try
        {
            var reply = await connection.CallAsync<FetchRequest, FetchResponse>(request, MinVersion).ConfigureAwait(false);
            try
            {
                _checked = _checked == connection || await CheckDisks().ConfigureAwait(false) ? connection : null;
            }
            catch
            {
                reply.Dispose();
                throw;
            }

            EndCall(connection, reply.Message.ErrorCode == 0 ? reply.Message.SessionId : 0);
            return Read(fetch, reply);
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            EndCall(connection, sessionId: 0, isBroken: true);
            return new SourceInput.FetchFailed(fetch.Broker, fetch.Attempt, IsSessionLost: false, e.Message);
        }
    }

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    private void Renew()
    {
        _ = _connection.DisposeAsync().AsTask();
        _connection = cluster.Connect(broker, clientId);
    }

    private FetchRequest MakeRequest(SourceEffect.Fetch fetch)
    {
        // Epoch 0 with an id replaces that session, so that a broker never keeps one that nobody uses.
        _sessionEpoch = fetch.IsNewSession ? 0 : _sessionEpoch == int.MaxValue ? 1 : _sessionEpoch + 1;
        var request = new FetchRequest
        {
            MaxWaitMs = fetch.IsPrompt ? 0 : (int)maxWait.TotalMilliseconds,
            MinBytes = 1,
            MaxBytes = fetch.MaxBytes,
            IsolationLevel = hasTransactions ? ReadUncommitted : ReadCommitted,
            SessionId = _sessionId,
            SessionEpoch = fetch.IsBacklog ? NoSession : _sessionEpoch,
        };
        foreach (var topic in fetch.Set.GroupBy(p => p.TopicId))
        {
            request.Topics.Add(new()
            {
                TopicId = topic.Key,
                Partitions =
                [
                    .. topic.Select(p => new FetchRequest.FetchTopic.FetchPartition
                    {
                        Partition = p.Partition, FetchOffset = p.Offset, PartitionMaxBytes = p.MaxBytes > 0 ? Math.Min(p.MaxBytes, maxPartitionBytes) : maxPartitionBytes,
                    }),
                ],
            });
        }

        foreach (var topic in fetch.Forget.GroupBy(p => p.TopicId))
        {
            request.ForgottenTopicsData.Add(new() { TopicId = topic.Key, Partitions = [.. topic.Select(p => p.Partition)] });
        }

        return request;
    }

    // The end of an abandoned fetch says nothing of the session that has replaced its own.
    private void EndCall(ClusterConnection connection, int sessionId, bool isBroken = false)
    {
        lock (_gate)
        {
            if (connection == _connection)
            {
                _sessionId = sessionId;
                _isUnderWay = false;
                if (isBroken)
                {
                    Renew();
                }
            }
        }
    }

    private static SourceInput Read(SourceEffect.Fetch fetch, FrameReply<FetchResponse> reply)
    {
        var response = reply.Message;
        if (response.ErrorCode != 0)
        {
            reply.Dispose();
            return new SourceInput.FetchFailed(fetch.Broker, fetch.Attempt, IsSessionLost: true, ((ErrorCode)response.ErrorCode).ToString());
        }

        var holders = 0;
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.Partitions)
            {
                holders += partition.Records.LengthBytes > 0 ? 1 : 0;
            }
        }

        var shared = holders == 0 ? null : new SharedReply(reply, holders);
        var found = ImmutableArray.CreateBuilder<FetchedPartition>();
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.Partitions)
            {
                var (payload, readTo) = partition.Records.LengthBytes > 0 ? Payload(partition, shared!) : (null, -1);
                found.Add(new(
                    topic.TopicId, partition.PartitionIndex, (ErrorCode)partition.ErrorCode, partition.HighWatermark, partition.LogStartOffset, payload, readTo));
            }
        }

        if (shared is null)
        {
            reply.Dispose();
        }

        return new SourceInput.Fetched(
            fetch.Broker, fetch.Attempt, TimeSpan.FromMilliseconds(response.ThrottleTimeMs), IsSessionKept: response.SessionId != 0, found.DrainToImmutable());
    }

    private static (BatchPayload? Payload, long ReadTo) Payload(FetchResponse.FetchableTopicResponse.PartitionData partition, SharedReply owner)
    {
        var records = partition.Records.Memory;
        var range = BatchRange.Read(records.Span);
        records = records[..range.WholeBytes];
        if (partition.AbortedTransactions is not { Count: > 0 } || Committed(partition, records.Span) is not { } committed)
        {
            return (new(records, range, owner), range.NextOffset);
        }

        owner.Dispose();
        if (committed.Memory.IsEmpty)
        {
            committed.Dispose();
            return (null, range.NextOffset);
        }

        return (new(committed.Memory, BatchRange.Read(committed.Memory.Span) with { IsMalformed = range.IsMalformed }, committed), range.NextOffset);
    }

    /// <summary>Copies the batches without those of aborted transactions. Returns null if no batch belongs to an aborted transaction.</summary>
    private static RentedMemory? Committed(FetchResponse.FetchableTopicResponse.PartitionData partition, ReadOnlySpan<byte> batches)
    {
        var aborted = new AbortedRecords(partition.AbortedTransactions);
        var kept = new List<Range>();
        var keptBytes = 0;
        var walk = new RecordBatchReader(batches);
        while (walk.MoveNext())
        {
            if (!aborted.Contains(walk.Current))
            {
                kept.Add(walk.PositionBytes..walk.NextPositionBytes);
                keptBytes += walk.Current.Length;
            }
        }

        if (keptBytes == batches.Length)
        {
            return null;
        }

        var copy = new RentedMemory(keptBytes);
        var at = 0;
        foreach (var range in kept)
        {
            batches[range].CopyTo(copy.Memory.Span[at..]);
            at += batches[range].Length;
        }

        return copy;
    }
}

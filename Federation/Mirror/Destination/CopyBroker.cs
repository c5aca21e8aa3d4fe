using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Federation.Core.Mirroring;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Mirror.Destination;

/// <summary>
/// Writes mirrored records to Federation's brokers: sends MirrorOpen and MirrorAppend to the partitions' leaders. The two have separate connections, because
/// MirrorOpen waits for the metadata log, and a broker answers in order. Owned by a <see cref="MirrorLoop"/>.
/// </summary>
/// <param name="secret">The federation's secret; empty if the brokers do not ask for it.</param>
/// <param name="time">The clock for appends; null: the system's.</param>
internal sealed class CopyBroker(
    ClusterAddress cluster, string clientId, ReadOnlyMemory<byte> secret, Action<MirrorInput> post, TimeProvider? time = null) : IMirrorDestination
{
    // Larger appends have a connection of their own, so that small ones do not wait behind them.
    private const int MaxSmallBytes = LinkFlow.MaxMainBytes / 4;

    // The time limit of a request includes the wait behind the earlier ones, each of which may take a commit of the metadata log.
    private const int OpensAtOnce = 16;

    private readonly SemaphoreSlim _openPlaces = new(OpensAtOnce);
    private readonly ClusterClient _opens = new ClusterConnector(cluster, clientId) { Limit = ClusterConnection.QueryLimit, HasFixedVersions = true }.Open();
    private readonly ConcurrentDictionary<(DnsEndPoint Broker, bool IsLarge), ClusterConnection> _appends = [];
    private readonly ConcurrentDictionary<(Guid Topic, int Partition), DnsEndPoint> _leaders = [];
    private readonly CancellationTokenSource _closing = new();
    private readonly RebuiltAppends _rebuilt = new();

    /// <summary>Opens a copy; the answer arrives as an input.</summary>
    public async Task OpenAsync(MirrorEffect.OpenCopy open)
    {
        var request = new MirrorOpenRequest
        {
            Name = open.Topic,
            TopicId = open.TopicId,
            PartitionCount = open.PartitionCount,
            SourceRegion = open.Source.Name,
            FencingEpoch = open.FencingEpoch,
            Configs = [.. open.Configs.Select(c => new MirrorOpenRequest.ConfigEntry { Name = c.Key, Value = c.Value })],
            Proof = LinkProof.Of(secret.Span, open.TopicId, open.FencingEpoch),
        };
        await _openPlaces.WaitAsync().ConfigureAwait(false);
        var broker = _opens.Any;
        MirrorInput answer;
        try
        {
            using var reply = await OpenAtAsync(broker, request).ConfigureAwait(false);
            var ends = Ends(open, broker.Broker, reply.Message);
            var refusal = reply.Message.ErrorCode == 0 && ends.Count < reply.Message.Partitions.Count
                ? await AskLeadersAsync(request, open, broker, ends).ConfigureAwait(false) : null;
            answer = refusal is not null
                ? new MirrorInput.CopyOpened(open.Topic, open.Attempt, ErrorCode.LeaderNotAvailable, refusal, [])
                : new MirrorInput.CopyOpened(open.Topic, open.Attempt, (ErrorCode)reply.Message.ErrorCode, reply.Message.ErrorMessage, [.. ends.Values]);
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            _opens.AskAnother(broker.Broker);
            answer = new MirrorInput.CopyOpened(open.Topic, open.Attempt, ErrorCode.NetworkException, e.Message, []);
        }

        post(answer);
    }

    /// <summary>
    /// Appends to a copy and gives the payloads back; the answer arrives as an input. A partition has one append at a time.
    /// </summary>
    public async Task AppendAsync(MirrorEffect.Append append)
    {
        using var joined = append.Target is { IsRebuilt: true } ? null : Join(append.Payloads);
        MirrorInput answer;
        try
        {
            var records = append.Target is { IsRebuilt: true } ? new(await _rebuilt.FitAsync(append, LeaderOf(append)).ConfigureAwait(false))
                : joined is not null ? new(joined.Memory) : append.Payloads is [var only] ? new(only.Bytes) : WireRecords.Empty;
            var request = new MirrorAppendRequest
            {
                TopicId = append.TopicId,
                FencingEpoch = append.FencingEpoch,
                Proof = LinkProof.Of(secret.Span, append.TopicId, append.FencingEpoch),
                Partitions =
                [
                    new()
                    {
                        Index = append.Partition,
                        SourceLogStartOffset = append.SourceLogStart,
                        CompleteFrom = append.CompleteFrom,
                        Records = records,
                    },
                ],
            };
            using var reply = await LeaderOf(append).CallAsync<MirrorAppendRequest, MirrorAppendResponse>(request).ConfigureAwait(false);
            answer = reply.Message.Partitions.Find(p => p.Index == append.Partition) is { } result
                ? new MirrorInput.AppendDone(
                    append.Topic, append.Partition, append.Attempt, (ErrorCode)result.ErrorCode, result.ErrorMessage, result.LogStartOffset, result.LogEndOffset)
                : Failed(append, "the response does not contain the partition");
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            answer = Failed(append, e.Message);
        }
        catch (InvalidDataException e)
        {
            answer = Failed(append, e.Message) with { Error = ErrorCode.CorruptMessage };
        }

        foreach (var payload in append.Payloads)
        {
            payload.Dispose();
        }

        post(answer);
    }

    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync().ConfigureAwait(false);
        await _opens.DisposeAsync().ConfigureAwait(false);
        foreach (var connection in _appends.Values)
        {
            await connection.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Frees the caller's place among the opens. After a failure, the next one goes to another broker.</summary>
    private async Task<FrameReply<MirrorOpenResponse>> OpenAtAsync(ClusterConnection broker, MirrorOpenRequest request)
    {
        try
        {
            return await broker.CallAsync<MirrorOpenRequest, MirrorOpenResponse>(request).ConfigureAwait(false);
        }
        catch (IOException)
        {
            _opens.AskAnother(broker.Broker);
            throw;
        }
        finally
        {
            _openPlaces.Release();
        }
    }

    private static MirrorInput.AppendDone Failed(MirrorEffect.Append append, string why) =>
        new(append.Topic, append.Partition, append.Attempt, ErrorCode.NetworkException, why, -1, -1);

    /// <summary>The log ends of the partitions that this broker leads. It does not know those of other partitions.</summary>
    private SortedDictionary<int, CopyEnd> Ends(MirrorEffect.OpenCopy open, DnsEndPoint broker, MirrorOpenResponse response)
    {
        var ends = new SortedDictionary<int, CopyEnd>();
        foreach (var partition in response.Partitions.Where(p => !p.IsLedElsewhere))
        {
            _leaders[(open.TopicId, partition.Index)] = broker;
            ends.Add(partition.Index, new(partition.Index, partition.LogStartOffset, partition.LogEndOffset));
        }

        return ends;
    }

    /// <summary>
    /// Adds the log ends that other brokers know. Partitions without a leader that answers stay missing, so that the others need not wait for them. Returns null, or
    /// why a leader refuses: usually, it has not applied the newest change of the topic yet.
    /// </summary>
    private async Task<string?> AskLeadersAsync(MirrorOpenRequest request, MirrorEffect.OpenCopy open, ClusterConnection asked, SortedDictionary<int, CopyEnd> ends)
    {
        var layout = await _opens.LayoutAsync([open.Topic], CancellationToken.None).ConfigureAwait(false);
        foreach (var leader in layout.Leaders.Values.Distinct().Where(leader => !leader.Equals(asked.Broker)))
        {
            var connection = _opens.To(leader);
            try
            {
                using var reply = await connection.CallAsync<MirrorOpenRequest, MirrorOpenResponse>(request).ConfigureAwait(false);
                if (reply.Message.ErrorCode != 0)
                {
                    return reply.Message.ErrorMessage ?? $"{(ErrorCode)reply.Message.ErrorCode}";
                }

                foreach (var (index, end) in Ends(open, leader, reply.Message))
                {
                    ends[index] = end;
                }
            }
            catch (Exception e) when (BrokerFailure.Is(e))
            {
                // The broker has just stopped, or does not answer.
            }
        }

        return null;
    }

    private ClusterConnection LeaderOf(MirrorEffect.Append append)
    {
        var address = _leaders.TryGetValue((append.TopicId, append.Partition), out var leader) ? leader : _opens.Current;
        var isLarge = append.Payloads.Sum(static payload => payload.Bytes.Length) > MaxSmallBytes;
        if (!_appends.TryGetValue((address, isLarge), out var connection))
        {
            _appends[(address, isLarge)] = connection = cluster.Connect(address, clientId, hasFixedVersions: true, time: time);
            _ = WatchAsync(connection, isLarge);
        }

        return connection;
    }

    /// <summary>
    /// Closes a connection for appends once its broker does not answer on another connection: a machine that vanishes does not close its connections. The appends
    /// then fail, and the link asks for the new leaders.
    /// </summary>
    private async Task WatchAsync(ClusterConnection appends, bool isLarge)
    {
        await using var checks = cluster.Connect(appends.Broker, clientId, hasFixedVersions: true, ClusterConnection.QueryLimit, time);
        try
        {
            while (true)
            {
                await Task.Delay(ClusterConnection.QueryLimit, time ?? TimeProvider.System, _closing.Token).ConfigureAwait(false);
                using var reply = await checks.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), maxVersion: 0, cancel: _closing.Token).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            _appends.TryRemove(KeyValuePair.Create((appends.Broker, isLarge), appends));
            await appends.DisposeAsync().ConfigureAwait(false);
        }
    }

    // Small pushes that waited together become one run; a single one goes as it is.
    private static RentedMemory? Join(ImmutableArray<BatchPayload> payloads)
    {
        if (payloads.Length < 2)
        {
            return null;
        }

        var joined = new RentedMemory(payloads.Sum(p => p.Bytes.Length));
        var at = 0;
        foreach (var payload in payloads)
        {
            payload.Bytes.CopyTo(joined.Memory[at..]);
            at += payload.Bytes.Length;
        }

        return joined;
    }
}

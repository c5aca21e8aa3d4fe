using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Protocol.Wire.SpecialTimestamps;

namespace Federation.Mirror;

/// <summary>Asks the own region's cluster where tenants' schema logs end. It connects with the first question. Thread-safe.</summary>
internal sealed class SchemaLogEnds(ClusterAddress cluster, string clientId) : IAsyncDisposable
{
    private readonly ClusterClient _client =
        new ClusterConnector(cluster, clientId) { Limit = ClusterConnection.QueryLimit, AsksAllBrokers = true }.Open();

    /// <summary>The high watermark; 0 if the cluster lacks the log, and with an error. Never throws.</summary>
    public async Task<(long End, string? Error)> ReadAsync(string log)
    {
        try
        {
            return (await EndAsync(log).ConfigureAwait(false), null);
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            _client.ForgetLeaders(log);
            return (0, e.Message);
        }
    }

    public ValueTask DisposeAsync() => _client.DisposeAsync();

    private async Task<long> EndAsync(string log)
    {
        if (await _client.LeaderAsync(log, 0, CancellationToken.None).ConfigureAwait(false) is not { } leader)
        {
            var found = await _client.MetadataAsync([log], CancellationToken.None).ConfigureAwait(false);
            var isMissing = found.Topics is [{ ErrorCode: (short)ErrorCode.UnknownTopicOrPartition }];
            return isMissing ? 0 : throw new IOException("it has no leader");
        }

        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [new() { Name = log, Partitions = [new() { Timestamp = Latest }] }],
        };
        using var reply = await _client.To(leader).CallAsync<ListOffsetsRequest, ListOffsetsResponse>(request).ConfigureAwait(false);
        var partition = reply.Message.Topics.SelectMany(static topic => topic.Partitions).FirstOrDefault();
        return partition is { ErrorCode: 0, Offset: >= 0 }
            ? partition.Offset
            : throw new IOException($"its leader answers {(ErrorCode?)partition?.ErrorCode}");
    }
}

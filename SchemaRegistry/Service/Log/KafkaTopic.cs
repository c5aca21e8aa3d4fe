using System.Globalization;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace SchemaRegistry.Service.Log;

/// <summary>Finds a topic of one partition, or makes it where it may, and connects to its leader.</summary>
internal sealed class KafkaTopic(KafkaSchemaLogOptions options)
{
    private const short MetadataVersion = 12;
    private const short CreateTopicsVersion = 7;

    // Index of the bootstrap broker that answered last. It is tried first.
    private int _first;

    /// <summary>The topic's id, and a function that creates connections to the broker that leads its partition. Throws <see cref="IOException"/>.</summary>
    public async Task<(Guid Id, Func<ClusterConnection> Connect)> FindAsync(CancellationToken cancel)
    {
        IOException? last = null;
        for (var i = 0; i < options.Bootstrap.Count; i++)
        {
            var turn = (_first + i) % options.Bootstrap.Count;
            await using var broker = Connect(options.Bootstrap[turn]);
            try
            {
                var found = await FindAsync(broker, cancel);
                _first = turn;
                return found;
            }
            catch (IOException failure)
            {
                last = failure;
            }
        }

        throw new IOException($"topic {options.Topic} was not found on any of {string.Join(", ", options.Bootstrap)}: {last?.Message}", last);
    }

    private async Task<(Guid Id, Func<ClusterConnection> Connect)> FindAsync(ClusterConnection broker, CancellationToken cancel)
    {
        for (var hasCreated = false; ; hasCreated = true)
        {
            var request = new MetadataRequest { Topics = [new() { Name = options.Topic }], AllowAutoTopicCreation = false };
            using var reply = await broker.CallAsync<MetadataRequest, MetadataResponse>(request, maxVersion: MetadataVersion, cancel: cancel);
            var topic = reply.Message.Topics.FirstOrDefault(topic => topic.Name == options.Topic);
            var error = topic is null ? ErrorCode.UnknownTopicOrPartition : (ErrorCode)topic.ErrorCode;
            if (error == ErrorCode.UnknownTopicOrPartition && !hasCreated && options.MakesTopic)
            {
                await CreateAsync(broker, cancel);
                continue;
            }

            if (error != ErrorCode.None || topic!.Partitions.Count == 0)
            {
                throw new IOException($"topic {options.Topic}: {error}");
            }

            if (topic.Partitions.Count > 1)
            {
                throw new IOException($"topic {options.Topic} has {topic.Partitions.Count} partitions and must have one");
            }

            var leaderId = topic.Partitions[0].LeaderId;
            var leader = reply.Message.Brokers.FirstOrDefault(known => known.NodeId == leaderId)
                ?? throw new IOException($"topic {options.Topic} has no leader now");
            var (host, port) = (leader.Host, leader.Port);
            return (topic.TopicId, () => Connect(host, port));
        }
    }

    private async Task CreateAsync(ClusterConnection broker, CancellationToken cancel)
    {
        var (error, message) = await TryCreateAsync(broker, KafkaSchemaLogOptions.TopicSettings, cancel);
        foreach (var settings in KafkaSchemaLogOptions.FallbackSettings)
        {
            if (error is ErrorCode.PolicyViolation or ErrorCode.InvalidConfig or ErrorCode.InvalidRequest)
            {
                (error, message) = await TryCreateAsync(broker, settings, cancel);
            }
        }

        if (error is not (ErrorCode.None or ErrorCode.TopicAlreadyExists))
        {
            throw new IOException($"topic {options.Topic} was not made: {error} {message}");
        }
    }

    private async Task<(ErrorCode Error, string? Message)> TryCreateAsync(ClusterConnection broker, IReadOnlyDictionary<string, string> settings, CancellationToken cancel)
    {
        var request = new CreateTopicsRequest
        {
            TimeoutMs = options.TimeoutMs,
            Topics =
            [
                new()
                {
                    Name = options.Topic,
                    NumPartitions = 1,
                    ReplicationFactor = options.ReplicationFactor,
                    Configs = [.. settings.Select(setting => new CreateTopicsRequest.CreatableTopic.CreatableTopicConfig
                    {
                        Name = setting.Key, Value = setting.Value,
                    })],
                },
            ],
        };
        using var reply = await broker.CallAsync<CreateTopicsRequest, CreateTopicsResponse>(request, maxVersion: CreateTopicsVersion, cancel: cancel);
        var result = reply.Message.Topics.FirstOrDefault();
        return ((ErrorCode)(result?.ErrorCode ?? -1), result?.ErrorMessage);
    }

    private ClusterConnection Connect(string address)
    {
        var colon = address.LastIndexOf(':');
        return colon > 0 && int.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            ? Connect(address[..colon].Trim('[', ']'), port)
            : throw new ArgumentException($"'{address}' is not host:port");
    }

    private ClusterConnection Connect(string host, int port) =>
        new(host, port, options.ClientId, answerLimit: TimeSpan.FromMilliseconds(options.TimeoutMs), time: options.Clock.Provider);
}

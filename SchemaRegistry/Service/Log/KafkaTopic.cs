using System.Globalization;
using System.Net;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace SchemaRegistry.Service.Log;

/// <summary>Finds a topic of one partition, or makes it where it may, and connects to its leader.</summary>
internal sealed class KafkaTopic(KafkaSchemaLogOptions options)
{
    private const short CreateTopicsVersion = 7;

    private ClusterConnector? _connector;

    /// <summary>The topic's id, and a function that creates connections to the broker that leads its partition. Throws <see cref="IOException"/>.</summary>
    public async Task<(Guid Id, Func<ClusterConnection> Connect)> FindAsync(CancellationToken cancel)
    {
        var connector = _connector ??= new(options.Cluster ?? ClusterAddress.OfProcess([.. options.Bootstrap.Select(Parse)]), options.ClientId, options.Clock.Provider)
        {
            Limit = TimeSpan.FromMilliseconds(options.TimeoutMs),
        };
        await using var client = connector.Open();
        try
        {
            var (id, leader) = await client.WithAnyBrokerAsync(() => FindAsync(client, cancel));
            return (id, () => connector.Cluster.Connect(leader, options.ClientId, answerLimit: connector.Limit, time: connector.Time));
        }
        catch (IOException failure)
        {
            throw new IOException($"topic {options.Topic} was not found on any of {connector.Cluster}: {failure.Message}", failure);
        }
    }

    private async Task<(Guid Id, DnsEndPoint Leader)> FindAsync(ClusterClient client, CancellationToken cancel)
    {
        for (var hasCreated = false; ; hasCreated = true)
        {
            var layout = await client.LayoutAsync([options.Topic], cancel);
            var topic = layout.Topics.FirstOrDefault(topic => topic.Name == options.Topic);
            var error = topic is null ? ErrorCode.UnknownTopicOrPartition : (ErrorCode)topic.ErrorCode;
            if (error == ErrorCode.UnknownTopicOrPartition && !hasCreated && options.MakesTopic)
            {
                await CreateAsync(client, cancel);
                continue;
            }

            if (error == ErrorCode.UnknownTopicOrPartition)
            {
                throw new MissingTopicException($"topic {options.Topic}: {error}");
            }

            if (error != ErrorCode.None || topic!.Partitions.Count == 0)
            {
                throw new IOException($"topic {options.Topic}: {error}");
            }

            if (topic.Partitions.Count > 1)
            {
                throw new IOException($"topic {options.Topic} has {topic.Partitions.Count} partitions and must have one");
            }

            return (topic.TopicId, layout.Leaders.GetValueOrDefault((options.Topic, 0)) ?? throw new IOException($"topic {options.Topic} has no leader now"));
        }
    }

    private async Task CreateAsync(ClusterClient client, CancellationToken cancel)
    {
        var (error, message) = await TryCreateAsync(client, KafkaSchemaLogOptions.TopicSettings, cancel);
        foreach (var settings in KafkaSchemaLogOptions.FallbackSettings)
        {
            if (error is ErrorCode.PolicyViolation or ErrorCode.InvalidConfig or ErrorCode.InvalidRequest)
            {
                (error, message) = await TryCreateAsync(client, settings, cancel);
            }
        }

        if (error is not (ErrorCode.None or ErrorCode.TopicAlreadyExists))
        {
            throw new IOException($"topic {options.Topic} was not made: {error} {message}");
        }
    }

    private async Task<(ErrorCode Error, string? Message)> TryCreateAsync(ClusterClient client, IReadOnlyDictionary<string, string> settings, CancellationToken cancel)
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
        var answer = await client.AskAsync<CreateTopicsRequest, CreateTopicsResponse>(request, CreateTopicsVersion, cancel);
        var result = answer.Topics.FirstOrDefault();
        return ((ErrorCode)(result?.ErrorCode ?? -1), result?.ErrorMessage);
    }

    private static DnsEndPoint Parse(string address)
    {
        var colon = address.LastIndexOf(':');
        return colon > 0 && int.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            ? new(address[..colon].Trim('[', ']'), port)
            : throw new ArgumentException($"'{address}' is not host:port");
    }
}

/// <summary>The cluster answers, and does not have the topic.</summary>
internal sealed class MissingTopicException(string message) : IOException(message);

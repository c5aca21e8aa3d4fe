using Broker.Core.Metadata;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>
/// Returns the brokers, and topics with their partitions and leaders. If allowed, creates topics that do not exist. As in Kafka, the
/// response still has UNKNOWN_TOPIC_OR_PARTITION for these, so the client tries again and then gets the new topic.
/// </summary>
internal sealed class MetadataApi(MetadataStore metadata, PartitionTable partitions, ClusterBrokers brokers) : Api<MetadataRequest, MetadataResponse>
{
    private const short FirstWithIds = 10;
    private const short FirstThatServesIds = 12;

    /// <summary>A request may have 100,000 names.</summary>
    protected override int LargeRequestBytes => 16 * 1024;

    protected override ValueTask<MetadataResponse?> HandleAsync(RequestContext context, MetadataRequest request)
    {
        var asked = request.Topics;
        if (asked is null || (context.Version == 0 && asked.Count == 0))
        {
            return new(Answer(context, request, metadata.Image, image => WithPrefix(image, request.TopicPrefix).Select(t => Known(image, t, request))));
        }

        var byId = asked.Where(t => t.TopicId != Guid.Empty).Select(t => t.TopicId).Distinct().ToList();
        if (context.Version is >= FirstWithIds and < FirstThatServesIds && (byId.Count > 0 || asked.Exists(t => t.Name is null)))
        {
            return new(Refused(request, ErrorCode.InvalidRequest));
        }

        // If the request has any topic ids, topic names are ignored.
        if (byId.Count > 0)
        {
            return new(Answer(context, request, metadata.Image, image => byId.Select(id => ById(image, id, request))));
        }

        if (asked.Exists(t => t.Name is null))
        {
            return new(Refused(request, ErrorCode.UnknownServerError));
        }

        var names = asked.Select(t => t.Name!).Distinct(StringComparer.Ordinal).ToList();
        var image = metadata.Image;
        var missing = request.AllowAutoTopicCreation ? names.FindAll(name => IsMissing(image, name)) : [];
        return missing.Count > 0 && metadata.Settings.Bool("auto.create.topics.enable")
            ? CreateAsync(context, request, image, names, missing)
            : new(Answer(context, request, image, i => names.Select(name => ByName(i, name, request))));
    }

    private async ValueTask<MetadataResponse?> CreateAsync(
        RequestContext context, MetadataRequest request, ClusterImage image, List<string> names, List<string> missing)
    {
        var topics = missing.ConvertAll(name => NewTopics.Automatic(name, metadata));
        var command = new ClusterCommand.CreateTopics(topics, ValidateOnly: false, Entropy.Next());
        var reply = await metadata.ForTopicsAsync(command, topics.Select(t => t.Name)).ConfigureAwait(false);

        // Uses the metadata from before, so that the response has UNKNOWN_TOPIC_OR_PARTITION for the new topics.
        var refused = reply.Results
            .Where(r => r.Error is not (ErrorCode.None or ErrorCode.TopicAlreadyExists))
            .ToDictionary(r => r.Name!, r => r.Error, StringComparer.Ordinal);
        return Answer(context, request, image, i => names.Select(name =>
            refused.TryGetValue(name, out var error) ? Unknown(name, Guid.Empty, error) : ByName(i, name, request)));
    }

    private MetadataResponse Answer(
        RequestContext context, MetadataRequest request, ClusterImage image, Func<ClusterImage, IEnumerable<MetadataResponse.MetadataResponseTopic>> topics) => new()
    {
        ClusterId = image.ClusterId,

        // Clients send administrative requests to this broker. Every broker accepts them, and this one is alive: if the response named a dead controller,
        // clients would wait for it.
        ControllerId = brokers.NodeId,
        Brokers = [.. brokers.All(image, context.Connection.Listener).Select(b => new MetadataResponse.MetadataResponseBroker
        {
            NodeId = b.NodeId,
            Host = b.Host,
            Port = b.Port,
            Rack = b.Rack,
        })],
        Topics = [.. topics(image)],
        ClusterAuthorizedOperations = request.IncludeClusterAuthorizedOperations ? AuthorizedOperations.OfCluster : AuthorizedOperations.NotAsked,
    };

    private static IEnumerable<TopicImage> WithPrefix(ClusterImage image, string? prefix)
        => prefix is null ? image.Topics.Values : image.Topics.Values.Where(t => t.Name.StartsWith(prefix, StringComparison.Ordinal));

    private static bool IsMissing(ClusterImage image, string name)
        => image.Find(name) is null && TopicNames.WhyIllegal(name) is null && name != TopicNames.ClusterMetadata;

    private MetadataResponse.MetadataResponseTopic ById(ClusterImage image, Guid id, MetadataRequest request)
        => image.Find(id) is { } topic ? Known(image, topic, request) : Unknown(null, id, ErrorCode.UnknownTopicId);

    private MetadataResponse.MetadataResponseTopic ByName(ClusterImage image, string name, MetadataRequest request)
    {
        if (image.Find(name) is { } topic)
        {
            return Known(image, topic, request);
        }

        return Unknown(name, Guid.Empty, TopicNames.WhyIllegal(name) is null ? ErrorCode.UnknownTopicOrPartition : ErrorCode.InvalidTopicException);
    }

    private static MetadataResponse.MetadataResponseTopic Unknown(string? name, Guid id, ErrorCode error) => new()
    {
        ErrorCode = (short)error,
        Name = name,
        TopicId = id,
        IsInternal = name is not null && TopicNames.IsInternal(name),
    };

    private MetadataResponse.MetadataResponseTopic Known(ClusterImage image, TopicImage topic, MetadataRequest request)
    {
        var answered = new List<MetadataResponse.MetadataResponseTopic.MetadataResponsePartition>(topic.PartitionCount);

        var lists = new PartitionLists(image);
        var led = partitions.FindTopic(topic.Id);
        for (var i = 0; i < topic.PartitionCount; i++)
        {
            lists.MoveTo(topic.Partitions[i]);
            answered.Add(new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition
            {
                ErrorCode = (short)(lists.Leader == PartitionImage.NoLeader ? ErrorCode.LeaderNotAvailable : ErrorCode.None),
                PartitionIndex = i,
                LeaderId = lists.Leader,
                LeaderEpoch = image.AnnouncedEpochOf(topic, i, led, brokers.NodeId),
                ReplicaNodes = lists.Replicas,
                IsrNodes = lists.InSync,
                OfflineReplicas = lists.Offline,
            });
        }

        return new MetadataResponse.MetadataResponseTopic
        {
            Name = topic.Name,
            TopicId = topic.Id,
            IsInternal = topic.IsInternal,
            Partitions = answered,
            TopicAuthorizedOperations = request.IncludeTopicAuthorizedOperations ? AuthorizedOperations.OfTopic : AuthorizedOperations.NotAsked,
        };
    }

    /// <summary>Kafka's response if it refuses the whole request: every topic has the error, and there are no brokers.</summary>
    private static MetadataResponse Refused(MetadataRequest request, ErrorCode error) => new()
    {
        Topics = [.. request.Topics!.Select(t => Unknown(t.Name ?? "", t.TopicId, error))],
        ErrorCode = (short)error,
    };
}

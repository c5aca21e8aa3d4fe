using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Protocol.Transport.Clusters;

/// <summary>Chooses the version of each request that this product sends as a Kafka client, from the versions that the broker serves.</summary>
public static class BrokerVersions
{
    /// <summary>The oldest release of Apache Kafka that a region can use: the first one that finds topics by id, in Metadata and in Fetch.</summary>
    public const string OldestKafka = "3.1";

    /// <summary>Asks a broker for its API versions. Throws <see cref="IOException"/> or <see cref="WireFormatException"/>.</summary>
    public static async Task<List<ApiVersionsResponse.ApiVersion>> AskAsync(FrameClient client, CancellationToken cancel)
    {
        // Every broker supports version 0, and it has the version ranges.
        using var reply = await client.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), 0, cancel).ConfigureAwait(false);
        return reply.Message.ErrorCode == 0 ? reply.Message.ApiKeys : throw new IOException($"the broker answered ApiVersions with error {reply.Message.ErrorCode}");
    }

    /// <summary>Whether brokers list the versions of an API. They do not list Federation's private APIs, and ApiVersions comes before the list.</summary>
    public static bool AreListed(ApiKey key) => key is not ApiKey.ApiVersions and < ApiKey.MirrorOpen;

    /// <summary>The highest version that the caller, this program and the broker know. Throws <see cref="IOException"/> if there is none.</summary>
    /// <param name="served">The broker's answer to ApiVersions.</param>
    /// <param name="minVersion">The lowest version that has the fields of the request; 0: the lowest one that has all fields on which this product relies.</param>
    /// <param name="maxVersion">The highest version that has the fields of the request.</param>
    /// <typeparam name="TMessage">The request or its response.</typeparam>
    public static short Choose<TMessage>(IReadOnlyList<ApiVersionsResponse.ApiVersion> served, short minVersion = 0, short maxVersion = short.MaxValue)
        where TMessage : IWireMessage<TMessage>, new()
    {
        var key = TMessage.Key!.Value;
        var wanted = TMessage.Versions.Intersect(new(minVersion > 0 ? minVersion : Math.Min(Lowest(key), maxVersion), maxVersion));
        var offered = served.FirstOrDefault(api => api.ApiKey == (short)key);
        if (offered is not null && wanted.Intersect(new(offered.MinVersion, offered.MaxVersion)) is var common && common.Min <= common.Max)
        {
            return common.Max;
        }

        var has = offered is null ? $"does not serve {key}" : $"serves {key} in versions {offered.MinVersion} to {offered.MaxVersion}";
        throw new IOException($"the broker {has}, but Federation needs a version from {wanted.Min} to {wanted.Max}; it supports Apache Kafka {OldestKafka} and later");
    }

    /// <summary>
    /// A request in an older version silently lacks the newer fields, so these are the limits. <see cref="OldestKafka"/> serves all of them. For the other APIs, any
    /// version is enough.
    /// </summary>
    private static short Lowest(ApiKey key) => key switch
    {
        ApiKey.Metadata => 12, // Finds topics by id.
        ApiKey.CreateTopics => 7, // Returns the topic's id.
        ApiKey.DeleteTopics => 6, // Deletes by id.
        ApiKey.OffsetFetch => 8, // Has several groups.
        ApiKey.FindCoordinator => 4, // Has several keys.
        ApiKey.ListGroups => 4, // Has the groups' states.
        ApiKey.DescribeGroups => 4, // Has the members' instance ids.
        ApiKey.LeaveGroup => 3, // Has several members.
        ApiKey.Produce => 3, // Has record batches.
        ApiKey.Fetch => 4, // Has record batches and the isolation level.
        ApiKey.ListOffsets => 4, // Has the isolation level and leader epochs.
        ApiKey.DescribeConfigs => 1, // Has the source of each value.
        _ => 0,
    };
}

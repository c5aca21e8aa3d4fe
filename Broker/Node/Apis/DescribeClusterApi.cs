using Broker.Node.Metadata;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>Returns the cluster's brokers, and the one to which clients should send administrative requests (KIP-700, KIP-919).</summary>
/// <param name="hasController">If not, the answer names no controller. So operators' tools know that this broker's metadata may be out of date.</param>
internal sealed class DescribeClusterApi(MetadataStore metadata, ClusterBrokers brokers, Func<bool> hasController) : Api<DescribeClusterRequest, DescribeClusterResponse>
{
    private const sbyte OfBrokers = 1;
    private const sbyte OfControllers = 2;

    protected override ValueTask<DescribeClusterResponse?> HandleAsync(RequestContext context, DescribeClusterRequest request)
    {
        if (request.EndpointType != OfBrokers)
        {
            var (error, message) = request.EndpointType == OfControllers
                ? (ErrorCode.MismatchedEndpointType, "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER")
                : (ErrorCode.UnsupportedEndpointType, $"Unsupported endpoint type {request.EndpointType}");
            return new(new DescribeClusterResponse { ErrorCode = (short)error, ErrorMessage = message });
        }

        var image = metadata.Image;
        return new(new DescribeClusterResponse
        {
            ClusterId = image.ClusterId,
            ControllerId = hasController() ? brokers.ControllerOf(image) : -1,
            Brokers = [.. brokers.All(image, context.Connection.Listener, request.IncludeFencedBrokers).Select(b => new DescribeClusterResponse.DescribeClusterBroker
            {
                BrokerId = b.NodeId,
                Host = b.Host,
                Port = b.Port,
                Rack = b.Rack,
                IsFenced = b.IsFenced,
            })],
            ClusterAuthorizedOperations = request.IncludeClusterAuthorizedOperations ? AuthorizedOperations.OfCluster : AuthorizedOperations.NotAsked,
        });
    }
}

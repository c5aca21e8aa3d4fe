using Broker.Core.Metadata;
using Broker.Node.Metadata;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>
/// Lists the APIs that this node serves, with their versions. If the request has a newer version than this broker knows, the response has
/// version 0 and the known versions, so that the client can try again (KIP-511). From version 5 on, also checks that the client is
/// connected to the cluster and node that it expects (KIP-1242).
/// </summary>
internal sealed class ApiVersionsApi(Func<ApiTable> apis, MetadataStore metadata, int nodeId) : Api<ApiVersionsRequest, ApiVersionsResponse>, IApi
{
    private const short FirstWithNames = 3;
    private const short FirstWithLevel0 = 4;
    private const short FirstWithTarget = 5;

    // Versions 0 to 2 of Produce are refused. But if the list did not begin at 0, librdkafka up to 2.11 would assume that the broker does not support compression
    // (KAFKA-18659).
    private const short AdvertisedProduceMin = 0;

    ValueTask<Answer> IApi.HandleAsync(RequestContext context)
    {
        if (Versions.Contains(context.Version))
        {
            return HandleAsync(context);
        }

        // This broker cannot read the body of this version.
        context.AnswerVersion = 0;
        return new(Finish(context, new ApiVersionsResponse
        {
            ErrorCode = (short)ErrorCode.UnsupportedVersion,
            ApiKeys = [new ApiVersionsResponse.ApiVersion { ApiKey = (short)Key, MinVersion = Versions.Min, MaxVersion = Versions.Max }],
        }));
    }

    protected override ValueTask<ApiVersionsResponse?> HandleAsync(RequestContext context, ApiVersionsRequest request)
    {
        if (context.Version >= FirstWithNames && !(ClientSoftwareNames.IsLegal(request.ClientSoftwareName) && ClientSoftwareNames.IsLegal(request.ClientSoftwareVersion)))
        {
            return Refused(ErrorCode.InvalidRequest);
        }

        if (context.Version >= FirstWithTarget && WhyWrongTarget(request) is var error && error != ErrorCode.None)
        {
            return Refused(error);
        }

        if (request.ClientSoftwareName == LoopTenants.GatewaySoftware)
        {
            context.Connection.Tenant = context.ClientId;
        }

        var image = metadata.Image;
        var response = new ApiVersionsResponse { FinalizedFeaturesEpoch = image.Version };
        foreach (var feature in Feature.All)
        {
            // Older clients cannot read a feature whose smallest level is 0.
            if (context.Version >= FirstWithLevel0)
            {
                response.SupportedFeatures.Add(new() { Name = feature.Name, MaxVersion = feature.MaxLevel });
            }

            if (feature.LevelIn(image) is > 0 and var level)
            {
                response.FinalizedFeatures.Add(new() { Name = feature.Name, MinVersionLevel = level, MaxVersionLevel = level });
            }
        }

        foreach (var api in apis().Public)
        {
            response.ApiKeys.Add(new ApiVersionsResponse.ApiVersion
            {
                ApiKey = (short)api.Key,
                MinVersion = api.Key == ApiKey.Produce ? AdvertisedProduceMin : api.Versions.Min,
                MaxVersion = api.Versions.Max,
            });
        }

        return new(response);
    }

    private static ValueTask<ApiVersionsResponse?> Refused(ErrorCode error) => new(new ApiVersionsResponse { ErrorCode = (short)error });

    /// <summary>The request must have both a cluster id and a node id, or neither. If it has them, they must be this node's.</summary>
    private ErrorCode WhyWrongTarget(ApiVersionsRequest request)
    {
        if (request.ClusterId is null != (request.NodeId == -1))
        {
            return ErrorCode.InvalidRequest;
        }

        return request.ClusterId is null || (request.ClusterId == metadata.Image.ClusterId && request.NodeId == nodeId)
            ? ErrorCode.None
            : ErrorCode.RebootstrapRequired;
    }
}

using Federation.Core.Routing;
using Federation.Core.Tenancy;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Core.Connections;

/// <summary>Decides the answer to ApiVersions, which a gateway gives itself, as Apache Kafka would give it.</summary>
public static class ApiVersionsRule
{
    /// <summary>The answer to a request of a version that is not known: in the format of version 0, with the range that is (KIP-511).</summary>
    public static ApiVersionsResponse Unsupported() => new()
    {
        ErrorCode = (short)ErrorCode.UnsupportedVersion,
        ApiKeys = [new() { ApiKey = (short)ApiKey.ApiVersions, MinVersion = ApiVersionsRequest.Versions.Min, MaxVersion = ApiVersionsRequest.Versions.Max }],
    };

    /// <summary>The answer to a request of a known version.</summary>
    /// <param name="view">The client's virtual cluster; null before the client has signed in.</param>
    /// <param name="signsIn">Whether clients of the listener sign in with SASL.</param>
    public static ApiVersionsResponse Answer(ApiVersionsRequest request, short version, TenantView? view, ApiVersionTable table, bool signsIn = false)
    {
        if (version >= 3 && !(ClientSoftwareNames.IsLegal(request.ClientSoftwareName) && ClientSoftwareNames.IsLegal(request.ClientSoftwareVersion)))
        {
            return new() { ErrorCode = (short)ErrorCode.InvalidRequest };
        }

        if (version >= 5 && view is not null && MisdirectedError(request, view) is var error and not ErrorCode.None)
        {
            return new() { ErrorCode = (short)error };
        }

        var answer = new ApiVersionsResponse { ApiKeys = table.Shown(signsIn) };
        foreach (var (name, maxLevel, level) in table.Features)
        {
            // Before version 4, clients reject a lowest version of 0.
            answer.SupportedFeatures.Add(new() { Name = name, MinVersion = (short)(version < 4 ? 1 : 0), MaxVersion = maxLevel });
            answer.FinalizedFeatures.Add(new() { Name = name, MinVersionLevel = level, MaxVersionLevel = level });

            // Clients keep the features with the highest epoch. The cluster's epoch differs between regions, and shows how often other tenants change its metadata.
            answer.FinalizedFeaturesEpoch = Math.Max(0, answer.FinalizedFeaturesEpoch) + level;
        }

        return answer;
    }

    // KIP-1242: both or neither; a client that means another cluster or node must find out again where its cluster is.
    private static ErrorCode MisdirectedError(ApiVersionsRequest request, TenantView view) => (request.ClusterId, request.NodeId) switch
    {
        (null, -1) => ErrorCode.None,
        (null, _) or (_, -1) => ErrorCode.InvalidRequest,
        var (cluster, node) => cluster == view.ClusterId && (node == view.NodeId || VirtualBrokers.IsAlias(node)) ? ErrorCode.None : ErrorCode.RebootstrapRequired,
    };
}

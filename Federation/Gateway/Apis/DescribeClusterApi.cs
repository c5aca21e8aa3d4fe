using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Apis;

/// <summary>DescribeCluster: shows the region's gateways as brokers.</summary>
internal sealed class DescribeClusterApi : GatewayApi<DescribeClusterRequest, DescribeClusterResponse>
{
    protected override DescribeClusterResponse Refused(GatewayRequest r, DescribeClusterRequest request, ErrorCode error, string? reason) =>
        new() { ErrorCode = (short)error, ErrorMessage = reason };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, DescribeClusterRequest request)
    {
        using var reply = await AskAsync(r, r.Connection.AnyBroker(), request).ConfigureAwait(false);
        if (reply is null)
        {
            return Answer.Close;
        }

        r.Tenant.Filter.Cluster(reply.Message);
        r.ToTenant(reply.Message);
        r.Brokers.Spread(reply.Message, r.ListedBrokers);
        return r.Write(reply.Message);
    }
}

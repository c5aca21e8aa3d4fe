using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Apis;

/// <summary>ListConfigResources: the tenant's resources that have settings, and the region's gateways as brokers.</summary>
internal sealed class ListConfigResourcesApi : GatewayApi<ListConfigResourcesRequest, ListConfigResourcesResponse>
{
    protected override ListConfigResourcesResponse Refused(GatewayRequest r, ListConfigResourcesRequest request, ErrorCode error, string? reason) =>
        new() { ErrorCode = (short)error };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, ListConfigResourcesRequest request)
    {
        using var reply = await AskAsync(r, r.Connection.AnyBroker(), request).ConfigureAwait(false);
        if (reply is null)
        {
            return Answer.Close;
        }

        r.Translation.Filter.Resources(reply.Message);
        r.ToTenant(reply.Message);
        r.Brokers.Spread(reply.Message, r.ListedBrokers);
        return r.Write(reply.Message);
    }
}

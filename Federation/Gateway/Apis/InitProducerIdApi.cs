using Federation.Gateway.Connections;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Apis;

/// <summary>InitProducerId: with a transactional id it goes to the transaction's coordinator, else to any broker.</summary>
internal sealed class InitProducerIdApi : CoordinatorApi<InitProducerIdRequest, InitProducerIdResponse>
{
    protected override bool IsTransaction => true;

    // The empty id is refused by every broker.
    protected override string? CoordinatorKey(InitProducerIdRequest request) => request.TransactionalId is { Length: > 0 } id ? id : null;

    protected override short ErrorOf(InitProducerIdResponse response) => response.ErrorCode;

    protected override InitProducerIdResponse Refused(GatewayRequest r, InitProducerIdRequest request, ErrorCode error) => new() { ErrorCode = (short)error };

    /// <summary>The cluster remembers which id belongs to a transactional id, so that one must not change.</summary>
    protected override void Change(GatewayRequest r, InitProducerIdRequest request, InitProducerIdResponse response)
    {
        if (CoordinatorKey(request) is null)
        {
            response.ProducerId = r.Tenant.ProducerIds.FromSlot(r.Cluster.Slot, r.Cluster.SlotRange, response.ProducerId);
        }
    }
}

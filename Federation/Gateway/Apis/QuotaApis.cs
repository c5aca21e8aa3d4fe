using Federation.Gateway.Connections;
using Federation.Gateway.Quotas;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Apis;

/// <summary>DescribeClientQuotas: the limits of the tenant, its applications and client ids, from the control ledger.</summary>
internal sealed class DescribeClientQuotasApi : GatewayApi<DescribeClientQuotasRequest, DescribeClientQuotasResponse>
{
    // How a part of the filter matches: the exact name, the default entity, or any name.
    private const sbyte Exact = 0;
    private const sbyte Default = 1;

    protected override DescribeClientQuotasResponse Refused(GatewayRequest r, DescribeClientQuotasRequest request, ErrorCode error, string? reason) =>
        new() { ErrorCode = (short)error, ErrorMessage = reason, Entries = null };

    protected override ValueTask<Answer> ServeAsync(GatewayRequest r, DescribeClientQuotasRequest request)
    {
        var entries = new List<DescribeClientQuotasResponse.EntryData>();
        foreach (var group in KafkaQuotas.Of(r.Connection.Image, r.Tenant.Names.Tenant.Name).GroupBy(static quota => (quota.Application, quota.Client)))
        {
            var entity = KafkaQuotas.EntityOf(group.First());
            if (Matches(request, entity))
            {
                entries.Add(new()
                {
                    Entity = [.. entity.Select(static part => new DescribeClientQuotasResponse.EntryData.EntityData { EntityType = part.Type, EntityName = part.Name })],
                    Values = [.. group.Select(static quota => new DescribeClientQuotasResponse.EntryData.ValueData { Key = KafkaQuotas.KeyOf(quota)!, Value = quota.Rate })],
                });
            }
        }

        return new(r.Write(new DescribeClientQuotasResponse { ErrorMessage = null, Entries = entries }));
    }

    private static bool Matches(DescribeClientQuotasRequest request, IReadOnlyList<(string Type, string? Name)> entity) =>
        (!request.Strict || entity.Count == request.Components.Count)
        && request.Components.TrueForAll(component => entity.Any(part => part.Type == component.EntityType
            && (component.MatchType == Exact ? part.Name is not null && part.Name == component.Match : component.MatchType != Default || part.Name is null)));
}

/// <summary>AlterClientQuotas: changes the limits of the tenant's applications and client ids in the control ledger, for all regions.</summary>
internal sealed class AlterClientQuotasApi : GatewayApi<AlterClientQuotasRequest, AlterClientQuotasResponse>
{
    protected override AlterClientQuotasResponse Refused(GatewayRequest r, AlterClientQuotasRequest request, ErrorCode error, string? reason) =>
        new() { Entries = request.Entries.ConvertAll(entry => ResultOf(entry, error, reason)) };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, AlterClientQuotasRequest request)
    {
        var response = new AlterClientQuotasResponse();
        var tenant = r.Tenant.Names.Tenant.Name;
        var left = KafkaQuotas.MaxOfTenant - KafkaQuotas.CountOf(r.Connection.Image, tenant);
        foreach (var entry in request.Entries)
        {
            var (command, why) = KafkaQuotas.Read(
                r.Connection.Image,
                tenant,
                entry.Entity.ConvertAll(static part => (part.EntityType, part.EntityName)),
                entry.Ops.ConvertAll(static op => (op.Key, op.Remove ? null : (double?)op.Value)));
            var added = command is null ? 0 : KafkaQuotas.NewLimits(r.Connection.Image, command);
            var (error, reason) = command is null ? (why is null ? ErrorCode.None : ErrorCode.InvalidRequest, why)
                : added > 0 && added > left ? (ErrorCode.PolicyViolation, $"a tenant's clients can set at most {KafkaQuotas.MaxOfTenant} quotas: remove some, or use default entities")
                : request.ValidateOnly ? r.Preview(command)
                : await r.ExecuteAsync(command).ConfigureAwait(false);
            left -= error == ErrorCode.None ? added : 0;
            response.Entries.Add(ResultOf(entry, error, reason));
        }

        return r.Write(response);
    }

    private static AlterClientQuotasResponse.EntryData ResultOf(AlterClientQuotasRequest.EntryData entry, ErrorCode error, string? reason) => new()
    {
        ErrorCode = (short)error,
        ErrorMessage = reason,
        Entity = entry.Entity.ConvertAll(static part => new AlterClientQuotasResponse.EntryData.EntityData { EntityType = part.EntityType, EntityName = part.EntityName }),
    };
}

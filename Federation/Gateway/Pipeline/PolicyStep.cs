using Federation.Gateway.Connections;
using Protocol.Transport;

namespace Federation.Gateway.Pipeline;

/// <summary>
/// Refuses a request that the operator's rules for the tenant forbid as a whole. Rules for single topics are applied where the request is split
/// (<see cref="Apis.TopicPolicies"/>).
/// </summary>
internal sealed class PolicyStep(IRequestStep next) : IRequestStep
{
    public ValueTask<Answer> RunAsync(GatewayRequest r) => r.Api.RefuseByPolicy(r) is { } refusal ? new(refusal) : next.RunAsync(r);
}

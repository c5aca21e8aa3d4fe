using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;

namespace Federation.Gateway.Pipeline;

/// <summary>Removes from a request what the tenant's ACLs do not allow. The errors for these parts are added when the answer is written.</summary>
internal sealed class AclStep(IRequestStep next) : IRequestStep
{
    public ValueTask<Answer> RunAsync(GatewayRequest r)
    {
        if (r.Access is not { } access)
        {
            return next.RunAsync(r);
        }

        var error = access.Take(r.Message!);
        return error != ErrorCode.None ? new(r.Api.Refuse(r, error, access.Refusal))
            : access.IsNothingLeft ? new(r.Api.AnswerEmpty(r))
            : next.RunAsync(r);
    }
}

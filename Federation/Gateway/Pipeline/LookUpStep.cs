using Federation.Gateway.Connections;
using Protocol.Transport;

namespace Federation.Gateway.Pipeline;

/// <summary>Decodes a request, and lets it wait until the gateway knows what the further steps need, such as the names and leaders of its topics.</summary>
internal sealed class LookUpStep(IRequestStep next) : IRequestStep
{
    public ValueTask<Answer> RunAsync(GatewayRequest r)
    {
        r.Api.Decode(r);
        return r.Connection.LookUps.IsIdle && r.Api.Knows(r) ? next.RunAsync(r) : WaitAsync(r);
    }

    private ValueTask<Answer> WaitAsync(GatewayRequest r) => r.Connection.LookUps.RunAsync(() => r.Api.Knows(r) ? default : r.Api.LookUpAsync(r), () => next.RunAsync(r));
}

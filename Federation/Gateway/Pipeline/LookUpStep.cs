using Federation.Gateway.Connections;
using Protocol.Transport;

namespace Federation.Gateway.Pipeline;

/// <summary>
/// Decodes a request, and lets it wait until the gateway knows what the further steps need, such as the names and leaders of its topics.
/// Changes also wait here while their tenant switches to another cluster.
/// </summary>
internal sealed class LookUpStep(IRequestStep next) : IRequestStep
{
    public ValueTask<Answer> RunAsync(GatewayRequest r)
    {
        r.Api.Decode(r);
        return r.Connection.LookUps.IsIdle && r.Api.Knows(r) && !MoveStep.IsHeld(r) ? next.RunAsync(r) : WaitAsync(r);
    }

    private static async ValueTask PrepareAsync(GatewayRequest r)
    {
        await (r.Api.Knows(r) ? default : r.Api.LookUpAsync(r)).ConfigureAwait(false);
        await MoveStep.WhileHeldAsync(r).ConfigureAwait(false);
    }

    private ValueTask<Answer> WaitAsync(GatewayRequest r) => r.Connection.LookUps.RunAsync(() => PrepareAsync(r), () => next.RunAsync(r));
}

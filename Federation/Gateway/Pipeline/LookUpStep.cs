using Federation.Gateway.Connections;
using Protocol.Transport;

namespace Federation.Gateway.Pipeline;

/// <summary>
/// Decodes a request, and lets it wait until the gateway knows what the further steps need, such as the names and leaders of its topics.
/// Changes also wait here while their tenant switches to another cluster, and new transactions while their topics move.
/// </summary>
internal sealed class LookUpStep(IRequestStep next) : IRequestStep
{
    public ValueTask<Answer> RunAsync(GatewayRequest r)
    {
        r.Api.Decode(r);
        var isReady = r.Connection.LookUps.IsIdle && r.Tenant.Attachments.TryApply(r)
            && r.Api.Knows(r) && !MoveStep.IsHeld(r) && !NewTransactions.MayWait(r);
        return isReady ? next.RunAsync(r) : WaitAsync(r);
    }

    private ValueTask<Answer> WaitAsync(GatewayRequest r)
    {
        // After a closed connection, all clients send the request again.
        var mayPass = false;
        return r.Connection.LookUps.RunAsync(PrepareAsync, () => mayPass ? next.RunAsync(r) : new ValueTask<Answer>(Answer.Close));

        async ValueTask PrepareAsync()
        {
            mayPass = await NewTransactions.WaitAsync(r).ConfigureAwait(false);
            await (r.Tenant.Attachments.TryApply(r) ? default : r.Tenant.Attachments.CheckAsync(r)).ConfigureAwait(false);
            await (r.Api.Knows(r) ? default : r.Api.LookUpAsync(r)).ConfigureAwait(false);
            await MoveStep.WhileHeldAsync(r).ConfigureAwait(false);
        }
    }
}

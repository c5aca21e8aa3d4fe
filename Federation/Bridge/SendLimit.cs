using Microsoft.AspNetCore.Http;

namespace Federation.Bridge;

/// <summary>Aborts a request unless this is disposed within <see cref="BridgeOptions.SendTimeout"/>. A client that reads nothing would otherwise keep its memory for ever.</summary>
internal sealed class SendLimit : IDisposable
{
    private readonly CancellationTokenSource _late;
    private readonly CancellationTokenRegistration _abort;

    public SendLimit(HttpContext context, BridgeOptions options)
    {
        _late = new(options.SendTimeout, options.Clock.Provider);
        _abort = _late.Token.UnsafeRegister(static stalled => ((HttpContext)stalled!).Abort(), context);
    }

    /// <summary>Waits for an abort that has begun: the server uses the context for another request afterwards.</summary>
    public void Dispose()
    {
        _abort.Dispose();
        _late.Dispose();
    }
}

using Federation.Gateway.Connections;
using Federation.Gateway.Quotas;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;

namespace Federation.Gateway.Pipeline;

/// <summary>Counts a request against the client's quotas, and refuses it if they are used up.</summary>
internal sealed class QuotaStep(IRequestStep next) : IRequestStep
{
    public ValueTask<Answer> RunAsync(GatewayRequest r)
    {
        if (r.Connection.Quota is not { } quota)
        {
            return next.RunAsync(r);
        }

        var request = new QuotaRequest(r.Key, r.Version, r.Header.ClientId, r.Frame.Length);
        var verdict = quota.Admit(request);
        (r.Counted, r.Throttle, r.MaxAnswerBytes, r.Refusal) = (request, verdict.Throttle, verdict.MaxAnswerBytes, verdict.Reason);
        return verdict.Error == ErrorCode.None ? next.RunAsync(r) : RefuseAsync(r, verdict);
    }

    /// <summary>Counts the answer too, and puts the time for which the client is throttled into it.</summary>
    public static void CountAnswer(GatewayRequest r, IWireMessage answer)
    {
        if (r.Counted is not { } request || r.Connection.Quota is not { } quota)
        {
            return;
        }

        var throttle = quota.Counts(request) ? quota.Answered(request, answer.SizeOf(r.Version)) : TimeSpan.Zero;
        r.Throttle = throttle > r.Throttle ? throttle : r.Throttle;
        if (r.Throttle > TimeSpan.Zero && answer is IThrottledResponse throttled)
        {
            throttled.ThrottleTimeMs = (int)Math.Clamp(r.Throttle.TotalMilliseconds, throttled.ThrottleTimeMs, int.MaxValue);
        }
    }

    private static async ValueTask<Answer> RefuseAsync(GatewayRequest r, QuotaVerdict verdict)
    {
        if (LongMetadataStep.IsLong(r))
        {
            await Task.Yield();
        }

        return r.Api.Refuse(r, verdict.Error, verdict.Reason);
    }
}

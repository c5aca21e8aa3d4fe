using Federation.Gateway.Pipeline;
using Protocol.Transport;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Connections;

/// <summary>Writes the answer to a request, and counts and logs it.</summary>
internal static class RequestAnswers
{
    /// <summary>Writes the answer's frame. If it has slices of the brokers' frames, those stay in memory until it was sent.</summary>
    /// <param name="answer">The answer, with the tenant's names.</param>
    /// <param name="replies">The brokers' answers whose frames have the slices.</param>
    public static Answer Write(this GatewayRequest r, IWireMessage answer, params ReadOnlySpan<IDisposable> replies)
    {
        r.Tenant.TopicIds.Learn(answer);
        r.Access?.Complete(answer);
        if (r.Parts is not null)
        {
            r.Parts.Add((MetadataResponse)answer);
            return Answer.None;
        }

        return r.Write(answer, parts: null, replies);
    }

    /// <summary>Writes the frame of an answer that was put together from parts.</summary>
    public static Answer Write(this GatewayRequest r, MetadataParts parts) => r.Write(parts.Whole, parts, []);

    /// <summary>Closes the connection, for a refused request that has no answer. The access log has the reason.</summary>
    public static Answer Close(this GatewayRequest r, string refusal)
    {
        r.Connection.NoteAccess(r.Key, answer: null, refusal);
        r.Connection.TenantMetrics.Answered(0, isRefused: true);
        return Answer.Close;
    }

    private static Answer Write(this GatewayRequest r, IWireMessage answer, MetadataParts? parts, ReadOnlySpan<IDisposable> replies)
    {
        var refusal = r.Refusal ?? r.Access?.Refusal;
        r.Connection.NoteAccess(r.Key, r.IsTrial ? null : answer, refusal);
        QuotaStep.CountAnswer(r, answer);
        ApplicationStep.CountAnswer(r, answer);

        var writer = new FrameWriter();
        try
        {
            writer.BeginFrame();
            ResponseHeader.Write(writer, r.Key, r.Version, r.Header.CorrelationId);
            if (parts is null)
            {
                answer.Write(writer, r.Version);
            }
            else
            {
                parts.Write(writer);
            }

            writer.EndFrame();
        }
        catch
        {
            writer.Dispose();
            DisposeAll(replies);
            throw;
        }

        if (writer.Splices.Count > 0)
        {
            foreach (var reply in replies)
            {
                writer.Own(reply);
            }
        }
        else
        {
            DisposeAll(replies);
        }

        writer.Own(r.Connection.Budget.Hold(writer.Buffer.Length));
        r.Connection.Metrics.Answered(writer.TotalBytes);
        r.Connection.TenantMetrics.Answered(writer.TotalBytes, refusal is not null);
        if (r is { Arrived: { } arrived, ForwardedTo: null } && r.Throttle == TimeSpan.Zero)
        {
            r.Connection.Metrics.ProduceTimes.Add(r.Connection.Clock.Monotonic - arrived);
        }

        return new Answer(writer);
    }

    private static void DisposeAll(ReadOnlySpan<IDisposable> replies)
    {
        foreach (var reply in replies)
        {
            reply.Dispose();
        }
    }
}

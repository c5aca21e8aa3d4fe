using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;

namespace Broker.Node.Apis;

/// <summary>
/// What all APIs do with a request: decode the body, handle the request, encode the response, and release the frame. <see cref="ApiTable"/>
/// lists the APIs; none is found by reflection.
/// </summary>
internal abstract class Api<TRequest, TResponse> : IApi
    where TRequest : class, IWireMessage<TRequest>, new()
    where TResponse : class, IWireMessage<TResponse>, new()
{
    public ApiKey Key => TRequest.Key!.Value;

    /// <summary>All versions of the message, unless the API serves fewer.</summary>
    public virtual VersionRange Versions => TRequest.Versions;

    /// <summary>
    /// Requests of at least this size are decoded, handled and answered on the thread pool, because other connections would wait for the event loop. Only for APIs whose
    /// requests run alone on their connection: the others must take effect before the handler returns.
    /// </summary>
    protected virtual int LargeRequestBytes => int.MaxValue;

    public ValueTask<Answer> HandleAsync(RequestContext context) =>
        context.Frame.Bytes.Length < LargeRequestBytes ? DecodeAndHandleAsync(context) : HandleOnPoolAsync(context);

    /// <summary>
    /// Handles a decoded request. Slices of the frame are valid until the returned task ends. If it returns null, no response is sent. If
    /// <see cref="RequestContext.CloseAfter"/> is set, the connection is closed after the response.
    /// </summary>
    protected abstract ValueTask<TResponse?> HandleAsync(RequestContext context, TRequest request);

    private async ValueTask<Answer> HandleOnPoolAsync(RequestContext context)
    {
        await Task.Yield();
        return await DecodeAndHandleAsync(context).ConfigureAwait(false);
    }

    private ValueTask<Answer> DecodeAndHandleAsync(RequestContext context)
    {
        ValueTask<TResponse?> pending;
        try
        {
            var request = new TRequest();
            var reader = new WireReader(context.Body);
            request.Read(ref reader, context.Version);
            pending = HandleAsync(context, request);
        }
        catch
        {
            context.Frame.Dispose();
            throw;
        }

        return pending.IsCompletedSuccessfully ? new(Finish(context, pending.Result)) : AwaitAsync(context, pending);
    }

    private async ValueTask<Answer> AwaitAsync(RequestContext context, ValueTask<TResponse?> pending)
    {
        TResponse? response;
        try
        {
            response = await pending.ConfigureAwait(false);
        }
        catch
        {
            context.Frame.Dispose();
            throw;
        }

        return Finish(context, response);
    }

    /// <summary>Encodes the response and releases the frame.</summary>
    private protected Answer Finish(RequestContext context, TResponse? response)
    {
        FrameWriter? writer = null;
        try
        {
            writer = response is null ? null : Encode(context, response);
            return new Answer(writer, context.CloseAfter, context.Mute);
        }
        finally
        {
            // The response may contain slices of the request's frame. Then the frame is released after the response was sent.
            if (writer is { Splices.Count: > 0 })
            {
                writer.Own(context.Frame);
            }
            else
            {
                context.Frame.Dispose();
            }
        }
    }

    private FrameWriter Encode(RequestContext context, TResponse response)
    {
        var version = context.AnswerVersion ?? context.Version;
        var writer = new FrameWriter();
        try
        {
            writer.BeginFrame();
            ResponseHeader.Write(writer, Key, version, context.Header.CorrelationId);
            response.Write(writer, version);
            writer.EndFrame();
            return writer;
        }
        catch
        {
            writer.Dispose();
            throw;
        }
    }
}

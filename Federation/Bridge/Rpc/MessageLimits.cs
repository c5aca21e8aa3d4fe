using System.Buffers;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Kernel;
using Protocol.Contracts.Records;

namespace Federation.Bridge.Rpc;

/// <summary>
/// Binds the record service so that the parts of a request are counted before it is parsed. An empty record takes two bytes in a message, and fifty times as much as an object.
/// </summary>
internal static class MessageLimits
{
    /// <summary>The fields of a request, besides its records or acknowledgements.</summary>
    private const int OtherFields = 16;

    /// <summary>The fields of a record, besides its headers.</summary>
    private const int RecordFields = 4;

    private static readonly Problem LargeEnvelope = ProblemKind.TooLarge.Because(
        $"a message may have {Limits.MaxBridgeEnvelopeBytes} bytes besides its records or acknowledgements");

    /// <summary>Reflection finds the service here.</summary>
    public static ServiceDescriptor Descriptor => RecordService.Descriptor;

    /// <summary>The server calls this instead of the generated method.</summary>
    public static void BindService(ServiceBinderBase binder, RecordService.RecordServiceBase service) => RecordService.BindService(new Binder(binder), service);

    /// <summary>Why a request has too many parts; null if it has not. Throws <see cref="InvalidProtocolBufferException"/>.</summary>
    public static Problem? Check(byte[] message, int length)
    {
        using var input = new CodedInputStream(message, 0, length);
        var (outer, inner, envelopeBytes) = (0, 0, 0L);
        while (input.ReadTag() is > 0 and var tag)
        {
            if (++outer > Limits.MaxBridgeRecords + OtherFields)
            {
                return ProblemKind.TooLarge.Because($"a request may have {Limits.MaxBridgeRecords} records, or as many acknowledgements");
            }

            // This field has the records or the acknowledgements, which are messages.
            if (tag != WireFormat.MakeTag(ProduceRequest.RecordsFieldNumber, WireFormat.WireType.LengthDelimited))
            {
                var start = input.Position;
                input.SkipLastField();
                envelopeBytes += input.Position - start;
                continue;
            }

            for (var end = input.ReadLength() + input.Position; input.Position < end && input.ReadTag() > 0; input.SkipLastField())
            {
                if (++inner > Limits.MaxBridgeHeaders + (RecordFields * Limits.MaxBridgeRecords))
                {
                    return Writing.Write.TooManyHeaders().Problem;
                }
            }
        }

        return envelopeBytes > Limits.MaxBridgeEnvelopeBytes ? LargeEnvelope : null;
    }

    private static Method<TRequest, TResponse> Limited<TRequest, TResponse>(Method<TRequest, TResponse> method)
    {
        var parser = ((IMessage)Activator.CreateInstance<TRequest>()!).Descriptor.Parser.WithDiscardUnknownFields(true);
        return new(method.Type, method.ServiceName, method.Name, new(method.RequestMarshaller.ContextualSerializer, Parse), method.ResponseMarshaller);

        TRequest Parse(DeserializationContext context)
        {
            if (typeof(TRequest) == typeof(ReadRequest) && context.PayloadLength > Limits.MaxBridgeEnvelopeBytes)
            {
                throw GrpcErrors.Of(LargeEnvelope);
            }

            var bytes = RequestArrays.Rent(context.PayloadLength);
            try
            {
                context.PayloadAsReadOnlySequence().CopyTo(bytes);
                return typeof(TRequest) != typeof(ReadRequest) && Check(bytes, context.PayloadLength) is { } problem
                    ? throw GrpcErrors.Of(problem)
                    : (TRequest)parser.ParseFrom(bytes, 0, context.PayloadLength);
            }
            catch (InvalidProtocolBufferException e)
            {
                throw GrpcErrors.Of(ProblemKind.Invalid.Because($"the message is no {typeof(TRequest).Name}: {e.Message}"));
            }
            finally
            {
                RequestArrays.Return(bytes);
            }
        }
    }

    private sealed class Binder(ServiceBinderBase inner) : ServiceBinderBase
    {
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) => inner.AddMethod(Limited(method), handler);

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            inner.AddMethod(Limited(method), handler);

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            inner.AddMethod(Limited(method), handler);
    }
}

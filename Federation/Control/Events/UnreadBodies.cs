using System.Net.Mime;
using MassTransit;
using MassTransit.Serialization;

namespace Federation.Control.Events;

/// <summary>
/// Lets every message reach its handler, which reads the body itself. MassTransit's own deserializers reject invalid JSON before any handler can answer it, and follow the
/// addresses in a message's headers.
/// </summary>
internal sealed class UnreadBodies : ISerializerFactory, IMessageDeserializer
{
    private readonly SystemTextJsonRawMessageSerializer _json = new(RawSerializerOptions.AnyMessageType);

    public ContentType ContentType => _json.ContentType;

    public IMessageSerializer CreateSerializer() => _json;

    public IMessageDeserializer CreateDeserializer() => this;

    public ConsumeContext Deserialize(ReceiveContext receiveContext) =>
        new BodyConsumeContext(receiveContext, Deserialize(receiveContext.Body, receiveContext.TransportHeaders, receiveContext.InputAddress));

    public SerializerContext Deserialize(MessageBody body, Headers headers, Uri? destinationAddress = null) =>
        _json.Deserialize(new StringMessageBody("{}"), EmptyHeaders.Instance, destinationAddress);

    public MessageBody GetMessageBody(string text) => new StringMessageBody(text);

    public void Probe(ProbeContext context) => _json.Probe(context);
}

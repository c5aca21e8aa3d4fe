using System.Buffers;
using System.Buffers.Text;
using System.Runtime.InteropServices;
using System.Text.Json;
using Federation.Bridge.Writing;

namespace Federation.Bridge.Http;

/// <summary>
/// Decodes the keys and values of one request into pooled memory. Arrays of their own would live until the brokers have answered, which makes them expensive to collect. One
/// owner.
/// </summary>
/// <param name="capacity">The size of the request's body.</param>
internal sealed class Base64Buffer(int capacity) : IDisposable
{
    private readonly byte[] _bytes = RequestArrays.Rent(capacity);
    private int _length;

    /// <summary>The same as <see cref="JsonInput.Base64"/>. The bytes are valid until this is disposed.</summary>
    public ReadOnlyMemory<byte>? Decode(JsonElement json, string name)
    {
        if (json.ValueKind != JsonValueKind.String
            || Base64.DecodeFromUtf8(JsonMarshal.GetRawUtf8Value(json)[1..^1], _bytes.AsSpan(_length), out _, out var length) != OperationStatus.Done)
        {
            // It is null or invalid, or it has escapes such as \/.
            return OutgoingRecord.BytesOf(JsonInput.Base64(json, name));
        }

        _length += length;
        return new ReadOnlyMemory<byte>(_bytes, _length - length, length);
    }

    public void Dispose() => RequestArrays.Return(_bytes);
}

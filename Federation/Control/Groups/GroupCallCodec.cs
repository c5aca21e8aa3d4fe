using System.Text.Json;
using Federation.Control.Ledger;
using Google.Protobuf;
using Grpc.Core;
using Protocol.Contracts.Peers;

namespace Federation.Control.Groups;

/// <summary>Sends JSON between control nodes in parts, because records and lists of groups can be larger than a message.</summary>
internal static class GroupCallCodec
{
    private const int MaxPartBytes = 2 * 1024 * 1024;

    /// <summary>Several times the largest batch, which is Base64 here.</summary>
    private const int MaxBytes = 512 * 1024 * 1024;

    /// <param name="region">The region that should answer; empty in an answer.</param>
    public static async Task WriteAsync<T>(IAsyncStreamWriter<GroupsPart> stream, T value, string region, CancellationToken cancel)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(value, LedgerJson.Options);
        for (var at = 0; at < json.Length; at += MaxPartBytes)
        {
            var part = json.AsMemory(at, Math.Min(MaxPartBytes, json.Length - at));
            await stream.WriteAsync(new() { Json = UnsafeByteOperations.UnsafeWrap(part), Region = region }, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Reads to the end of the stream. Throws <see cref="IOException"/> for JSON that this version does not understand.</summary>
    public static async Task<(T Value, string Region)> ReadAsync<T>(IAsyncStreamReader<GroupsPart> stream, CancellationToken cancel)
    {
        using var json = new MemoryStream();
        var region = "";
        while (json.Length <= MaxBytes && await stream.MoveNext(cancel).ConfigureAwait(false))
        {
            stream.Current.Json.WriteTo(json);
            region = stream.Current.Region;
        }

        try
        {
            return (JsonSerializer.Deserialize<T>(json.GetBuffer().AsSpan(0, (int)json.Length), LedgerJson.Options) ?? throw new JsonException("it is empty"), region);
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            throw new IOException($"a message of another process cannot be read; was it sent by a newer version? {e.Message}", e);
        }
    }
}

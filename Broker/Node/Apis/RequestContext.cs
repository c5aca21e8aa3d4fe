using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Framing;

namespace Broker.Node.Apis;

/// <summary>One request. The dispatcher creates it, and the API owns it until the response.</summary>
public sealed class RequestContext
{
    public required RequestHeader Header { get; init; }

    /// <summary>The received frame, which the API disposes.</summary>
    public required ReceivedFrame Frame { get; init; }

    /// <summary>What follows the header: a slice of the frame.</summary>
    public required ReadOnlyMemory<byte> Body { get; init; }

    public required ConnectionState Connection { get; init; }

    /// <summary>Cancelled when the connection is gone.</summary>
    public required CancellationToken Closed { get; init; }

    public ApiKey Key => (ApiKey)Header.ApiKey;

    public short Version => Header.ApiVersion;

    /// <summary>The client's name for itself; empty when it gave none.</summary>
    public string ClientId => Header.ClientId ?? "";

    /// <summary>Whether a link or control sends the request for itself, as its client id says. This must not grant any access.</summary>
    internal bool IsFromFederation => Connection.Tenant == LoopTenants.Own && ClientId.StartsWith("federation-", StringComparison.Ordinal);

    /// <summary>Set by an API to close the connection behind its answer, or instead of one.</summary>
    public bool CloseAfter { get; set; }

    /// <summary>Set by an API to have the connection not read for this long after the answer (KIP-219).</summary>
    public TimeSpan Mute { get; set; }

    /// <summary>Set by an API before its handler returns, if the request takes effect only later. Later requests of the connection then wait for its answer.</summary>
    public bool IsUnfinished { get; set; }

    /// <summary>Only ApiVersions sets this, because it refuses unknown versions with a response of version 0.</summary>
    public short? AnswerVersion { get; set; }
}

using Federation.Core.Connections;
using Federation.Core.Tenancy;
using Federation.Gateway.Peers;
using Federation.Gateway.Upstream;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Connections;

/// <summary>Answers ApiVersions, which clients also send before they sign in.</summary>
internal static class VersionsAnswer
{
    /// <summary>If the name or version of a client's library is longer, the library counts as unknown: all control nodes receive these texts.</summary>
    private const int MaxSoftwareChars = 100;

    /// <summary>Answers the request and disposes its frame.</summary>
    /// <param name="cluster">The cluster of the client's tenant; null before it has signed in.</param>
    /// <param name="view">The client's virtual cluster; null before it has signed in.</param>
    /// <param name="signsIn">Whether the clients of the listener sign in.</param>
    /// <param name="refuse">Closes the connection, for a given reason.</param>
    /// <param name="note">Receives the client's software, if the client names it.</param>
    public static async ValueTask<Answer> WriteAsync(
        GatewayServices services, UpstreamCluster? cluster, TenantView? view, bool signsIn, RequestHeader header, ReceivedFrame frame, ReadOnlyMemory<byte> body,
        CancellationToken closed, Func<string, Answer> refuse, Action<ClientSoftware> note)
    {
        using (frame)
        {
            // Another gateway asks whether clients should be sent to this one.
            if (header.ClientId == PeerWatch.ClientId)
            {
                if (!services.IsServing)
                {
                    return Answer.Close;
                }

                note(new(PeerWatch.ClientId, ""));
                cluster = null;
            }

            // At start, the port is open shortly before the cluster is reached. So wait: if the connection were closed, clients would think that the port
            // speaks another protocol.
            ApiVersionTable? Known() => (cluster is null ? services.Clusters.Apis : cluster.Apis) ?? services.Routes.Apis;
            if (Known() is null)
            {
                await (cluster?.ReachAsync(closed).AsTask() ?? services.Clusters.ReachAsync(closed)).ConfigureAwait(false);
            }

            // The versions are unknown until the cluster was reached once. The client connects again.
            if (Known() is not { } apis)
            {
                return Answer.Close;
            }

            try
            {
                return Write(services, apis, view, signsIn, header, body, note);
            }
            catch (WireFormatException e)
            {
                return refuse($"ApiVersions version {header.ApiVersion}: {e.Message}");
            }
        }
    }

    private static Answer Write(
        GatewayServices services, ApiVersionTable apis, TenantView? view, bool signsIn, RequestHeader header, ReadOnlyMemory<byte> body, Action<ClientSoftware> note)
    {
        var isKnown = ApiVersionsRequest.Versions.Contains(header.ApiVersion);
        var response = ApiVersionsRule.Unsupported();
        if (isKnown)
        {
            var request = new ApiVersionsRequest();
            var reader = new WireReader(body);
            request.Read(ref reader, header.ApiVersion);
            response = ApiVersionsRule.Answer(request, header.ApiVersion, view, apis, signsIn);
            if (response.ErrorCode == 0 && request.ClientSoftwareName.Length is > 0 and <= MaxSoftwareChars && request.ClientSoftwareVersion.Length <= MaxSoftwareChars)
            {
                note(new(request.ClientSoftwareName, request.ClientSoftwareVersion));
            }
        }

        var version = isKnown ? header.ApiVersion : (short)0;
        var writer = new FrameWriter();
        writer.BeginFrame();
        ResponseHeader.Write(writer, ApiKey.ApiVersions, version, header.CorrelationId);
        response.Write(writer, version);
        writer.EndFrame();
        services.Metrics.Answered(writer.TotalBytes);
        return new Answer(writer);
    }
}

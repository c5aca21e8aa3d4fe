using System.Security.Cryptography;
using Federation.Core.Regions;
using Federation.Core.Tenancy.Authentication;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Yarp.ReverseProxy.Transforms;
using Yarp.ReverseProxy.Transforms.Builder;

namespace Federation.Gateway.Http;

/// <summary>
/// How a request looks to the service behind the door: the target as the client wrote it (without the registry's prefix), the client's Host
/// (tenants are found by it), X-Forwarded-For, -Host, -Proto and -Prefix as the door saw them, whatever the client claimed. All else passes. The control API also learns an
/// operator's certificate, unless the request has a token. The registry gets the <see cref="ClientAddress"/>.
/// </summary>
internal static class RequestRules
{
    /// <summary>
    /// Marks a write that the schema registry of another region forwards to this region. Only this region's own registry may answer it: any other one would send
    /// the write back here. The header gives a client no further rights.
    /// </summary>
    public const string ForwardedHeader = "Federation-Forwarded";

    /// <summary>In the answer to another region: this region has counted the request against the tenant's quota, so the region that sent it does not.</summary>
    public const string CountedHeader = "Federation-Counted";

    private const string PrefixHeader = "X-Forwarded-Prefix";
    private static readonly UriCreationOptions AsWritten = new() { DangerousDisablePathAndQueryCanonicalization = true };

    /// <summary>Whether another region sends this request. Then only this region's own registry may answer it.</summary>
    public static bool IsFromAnotherRegion(HttpRequest request) =>
        request.Headers.ContainsKey(ForwardedHeader) || request.Headers.ContainsKey(RegionEntry.RelayedHeader);

    /// <param name="secret">See <see cref="FrontDoorOptions.Secret"/>.</param>
    public static void Apply(TransformBuilderContext context, ReadOnlyMemory<byte> secret)
    {
        var isRegistry = context.Route.RouteId == RegionRoutes.Registry;
        context.UseDefaultForwarders = false;
        context.AddXForwardedFor(action: ForwardedTransformActions.Set);
        context.AddXForwardedHost(action: ForwardedTransformActions.Set);
        context.AddXForwardedProto(action: ForwardedTransformActions.Set);
        context.AddOriginalHost();
        context.AddRequestTransform(request =>
        {
            var headers = request.ProxyRequest.Headers;
            headers.Remove(PrefixHeader);
            if (isRegistry)
            {
                headers.TryAddWithoutValidation(PrefixHeader, RegionRoutes.RegistryPrefix);
                var peer = request.HttpContext.Connection.RemoteIpAddress;
                var received = request.HttpContext.Request.Headers[ClientAddress.Header];
                headers.Remove(ClientAddress.Header);
                headers.TryAddWithoutValidation(ClientAddress.Header, ClientAddress.HeaderOf(secret.Span, peer, received));
            }
            else if (!secret.IsEmpty && headers.Authorization is null && request.HttpContext.Connection.ClientCertificate is { } certificate)
            {
                headers.TryAddWithoutValidation(
                    "Authorization", CertificatePass.HeaderOf(secret.Span, Convert.ToHexStringLower(certificate.GetCertHash(HashAlgorithmName.SHA256))));
            }

            // Reception has refused what gives null here.
            var target = RequestTarget.PathAndQuery(request.HttpContext.Features.Get<IHttpRequestFeature>()!.RawTarget)!;
            target = isRegistry ? RequestTarget.WithoutFirstSegment(target)! : target;
            request.ProxyRequest.RequestUri = new Uri(request.DestinationPrefix.TrimEnd('/') + target, AsWritten);
            return default;
        });
    }
}

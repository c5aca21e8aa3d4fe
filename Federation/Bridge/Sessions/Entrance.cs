using System.Net;
using Federation.Core.Tenancy.Authentication;
using Microsoft.AspNetCore.Http;

namespace Federation.Bridge.Sessions;

/// <summary>Decides in which way the client of an HTTP or gRPC request may sign in. The gateway then checks the credential.</summary>
internal sealed class Entrance(BridgeOptions options)
{
    /// <summary>Chooses among the tenants of a token, as the SASL extension `tenant` does.</summary>
    public const string TenantHeader = "Federation-Tenant";

    private const string NeedsCredential = "this request needs a credential: send the user name and the password of `fed credential create` with Basic authentication";

    /// <summary>The caller of a request, by its headers. Throws <see cref="ProblemException"/>.</summary>
    public Caller CallerOf(HttpContext context, string protocol) =>
        CallerOf(context, protocol, context.Request.Headers.Authorization, context.Request.Headers[TenantHeader]);

    /// <summary>The same with a credential from elsewhere.</summary>
    public Caller CallerOf(HttpContext context, string protocol, string? authorization, string? tenant)
    {
        var caller = new Caller(protocol, Plain(context.Connection.RemoteIpAddress));
        var local = Plain(context.Connection.LocalIpAddress);
        if (RecordPass.IsIn(authorization))
        {
            var pass = RecordPass.Read(options.Secret.Span, authorization!, options.Clock.WallMs);
            if (pass is not null && options.IsRevoked(pass))
            {
                throw ProblemKind.Unauthenticated.Error(SignInContext.RevokedPass);
            }

            var why = pass is null ? SignInContext.WrongPass
                : protocol != Caller.Http ? "passes are accepted only below /kafka"
                : (options.Sasl ?? options.Certificates) is null ? "this gateway has no listener at which tenants sign in, so it accepts no passes"
                : null;
            return why is null ? caller with { Authorization = authorization, Pass = pass } : throw ProblemKind.Unauthenticated.Error(why);
        }

        if (!string.IsNullOrEmpty(authorization))
        {
            var isToken = authorization.StartsWith(Caller.Bearer, StringComparison.OrdinalIgnoreCase);
            var why = options.Sasl is null ? "this gateway has no listener with SASL, so it accepts no passwords and no tokens"
                : !isToken && !authorization.StartsWith(Caller.Basic, StringComparison.OrdinalIgnoreCase) ? "the header Authorization must begin with Basic or Bearer"
                : isToken && !context.Request.IsHttps && !IPAddress.IsLoopback(local) ? "tokens are accepted only with TLS"
                : null;
            return why is null ? caller with { Authorization = authorization, Tenant = isToken && !string.IsNullOrEmpty(tenant) ? tenant : null } : throw ProblemKind.Unauthenticated.Error(why);
        }

        var takesCertificates = protocol == Caller.Grpc ? options.Grpc?.TakesCertificates == true : options.HttpsTakesCertificates;
        if (takesCertificates && options.Certificates is not null && context.Connection.ClientCertificate is { } certificate)
        {
            return caller with { Certificate = Convert.ToBase64String(certificate.RawDataMemory.Span) };
        }

        return options.Open is not null && IsOpenAt(local, context.Request.Headers) ? caller : throw ProblemKind.Unauthenticated.Error(NeedsCredential);
    }

    private static IPAddress Plain(IPAddress? address) => address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address ?? IPAddress.None;

    /// <summary>Whether the client could also have connected to an open Kafka listener. One on loopback is not for the clients of a proxy on this machine.</summary>
    private bool IsOpenAt(IPAddress local, IHeaderDictionary headers)
    {
        foreach (var open in options.OpenAddresses)
        {
            if (IPAddress.IsLoopback(open)
                ? IPAddress.IsLoopback(local) && !headers.ContainsKey("X-Forwarded-For") && !headers.ContainsKey("Forwarded") && !headers.ContainsKey("X-Real-IP")
                : open.Equals(local) || open.Equals(IPAddress.IPv6Any) || (open.Equals(IPAddress.Any) && open.AddressFamily == local.AddressFamily))
            {
                return true;
            }
        }

        return false;
    }
}

using System.Net;
using Federation.Core.Tenancy.Authentication;

namespace Federation.Bridge.Sessions;

/// <summary>What the gateway has to know about the client of a request. Requests of equal callers share a <see cref="Session"/>.</summary>
/// <param name="Protocol">"http" or "grpc". It is the client id, for quotas.</param>
/// <param name="Address">The client's address, for ACLs.</param>
/// <param name="Authorization">The header; null if the client has a certificate, or nothing.</param>
/// <param name="Tenant">The tenant that the client chooses among those of its token; null if it does not.</param>
/// <param name="Certificate">The client's certificate in base64; null if it does not sign in with one.</param>
internal sealed record Caller(string Protocol, IPAddress Address, string? Authorization = null, string? Tenant = null, string? Certificate = null)
{
    public const string Http = "http";
    public const string Grpc = "grpc";
    public const string Basic = "Basic ";
    public const string Bearer = "Bearer ";

    /// <summary>The operator's pass in <see cref="Authorization"/>; null if that has none.</summary>
    public RecordPass? Pass { get; init; }

    public bool IsAnonymous => Authorization is null && Certificate is null;

    /// <summary>Without the credential, which a record would print.</summary>
    public override string ToString() => $"{Protocol} {Address}";
}

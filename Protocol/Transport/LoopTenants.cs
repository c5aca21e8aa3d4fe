namespace Protocol.Transport;

/// <summary>Names for work that belongs to no tenant. Each gets the same share of an event loop's time as a tenant. No tenant can have these names.</summary>
public static class LoopTenants
{
    /// <summary>The work of the process itself, such as replication, and of clients that connect to a broker without a gateway.</summary>
    public const string Own = "";

    /// <summary>New connections, until their clients have signed in.</summary>
    public const string NotSignedIn = "(not signed in)";

    /// <summary>
    /// The client software name in an ApiVersions request with which a gateway tells a broker the tenant of a connection. The request's client id is the tenant's name.
    /// </summary>
    public const string GatewaySoftware = "federation-tenant";
}

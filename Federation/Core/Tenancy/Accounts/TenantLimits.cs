namespace Federation.Core.Tenancy.Accounts;

/// <summary>Limits of the tenant directory, and of what a client may send before it is authenticated.</summary>
public static class TenantLimits
{
    /// <summary>Tenants of a federation, without deleted ones. Twice as many as the simulator runs.</summary>
    public const int MaxTenants = 20_000;

    /// <summary>Credentials of one tenant.</summary>
    public const int MaxCredentials = 1_000;

    /// <summary>Super users that an import gives ACLs.</summary>
    public const int MaxSuperUsers = 100;

    /// <summary>Characters of a credential's, principal's or plan's name.</summary>
    public const int MaxNameChars = 64;

    /// <summary>
    /// Principals or consumer groups whose last use is kept, for each tenant and <see cref="UseKind"/>. A new one replaces the one whose last use is the earliest. If all
    /// were last used on the same day, the new one is not noted.
    /// </summary>
    public const int MaxUsers = 1_000;

    /// <summary>Characters of a principal or consumer group whose last use is kept. Uses with longer names are not noted.</summary>
    public const int MaxUserNameChars = 255;

    /// <summary>Uses in one command, so that its record is smaller than <see cref="Kernel.Limits.MaxControlEntryBytes"/>.</summary>
    public const int MaxUsesPerCommand = 500;

    /// <summary>Bytes of one SASL token of a mechanism with passwords.</summary>
    public const int MaxSaslTokenBytes = 16 * 1024;

    /// <summary>Bytes of the SASL token of OAUTHBEARER, as Kafka's sasl.server.max.receive.size. Bearer tokens that list a user's groups can be long.</summary>
    public const int MaxBearerTokenBytes = 512 * 1024;

    /// <summary>Bytes of a request beside its SASL token.</summary>
    public const int MaxSaslHeaderBytes = 1024;

    /// <summary>Requests that a client may send before it has signed in. The longest exchange takes four.</summary>
    public const int MaxUnauthenticatedRequests = 16;

    /// <summary>SCRAM iterations for generated credentials: the minimum that Kafka clients accept. Generated passwords need no more.</summary>
    public const int ScramIterations = 4096;

    /// <summary>The most iterations that Kafka allows.</summary>
    public const int MaxScramIterations = 16_384;
}

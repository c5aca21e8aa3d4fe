using Kernel.Ids;

namespace Federation.Core.Tenancy.Authentication;

/// <summary>The identity of an authenticated client.</summary>
/// <param name="Tenant">The tenant that the connection belongs to from now on.</param>
/// <param name="Principal">The principal's name, without "User:".</param>
/// <param name="Credential">The name of the credential; null if the client signed in without a credential of the directory.</param>
/// <param name="Generation">The generation of the password that the client used; <see cref="NoPassword"/> if it used none.</param>
/// <param name="ExpiresAtMs">When the client has to sign in again, in milliseconds since the Unix epoch; <see cref="long.MaxValue"/>: never.</param>
public sealed record ClientIdentity(TenantId Tenant, string Principal, string? Credential, long Generation = 0, long ExpiresAtMs = long.MaxValue)
{
    /// <summary>The generation for clients that authenticated without the credential's password.</summary>
    public const long NoPassword = -1;

    /// <summary>The tenant's <see cref="Accounts.TenantAccount.Incarnation"/> when the client signed in.</summary>
    public int Incarnation { get; init; }

    /// <summary>The operator's pass, if the client has one.</summary>
    internal RecordPass? RevocablePass { get; init; }

    /// <summary>Whether the client may send no more requests: its session has expired, or <see cref="IsRevoked"/>.</summary>
    public bool HasEnded(SignInContext context) => context.WallMs >= ExpiresAtMs || IsRevoked(context);

    /// <summary>Whether the connection must be closed at once: the tenant was suspended, deleted or removed from the region, or the credential was revoked or rotated.</summary>
    public bool IsRevoked(SignInContext context)
    {
        if (context.Directory.Find(Tenant.Name) is not { } account || account.Incarnation != Incarnation || account.WhyRefused(context.Region) is not null)
        {
            return true;
        }

        if (RevocablePass is { } pass)
        {
            return pass.IsRevoked(context.Image, context.HasOperator);
        }

        return Credential is not null
            && !(account.Credentials.GetValueOrDefault(Credential) is { } credential && credential.Principal == Principal
                && (Generation == NoPassword || credential.Generation == Generation || (credential.PreviousGeneration == Generation && credential.PreviousAt(context.WallMs) is not null)));
    }
}

/// <summary>The result of one SASL token of a client.</summary>
public readonly record struct SaslStep
{
    /// <summary>The token for the response; empty if the mechanism has none in this step.</summary>
    public ReadOnlyMemory<byte> Token { get; private init; }

    /// <summary>The client's identity; null while the exchange continues, or if it failed.</summary>
    public ClientIdentity? Identity { get; private init; }

    /// <summary>The error message for the client if the exchange failed; else null.</summary>
    public string? Failure { get; private init; }

    /// <summary>A bearer token that the host has to verify before it answers; else null. See <see cref="Tokens.OAuthBearerExchange.Finish"/>.</summary>
    public string? Bearer { get; private init; }

    /// <summary>A user whose password only a cluster can check; else null. The host continues the exchange with that cluster.</summary>
    internal SigningUser? Unchecked { get; init; }

    public static SaslStep Verify(string bearer) => new() { Bearer = bearer };

    public static SaslStep Continue(ReadOnlyMemory<byte> token) => new() { Token = token };

    public static SaslStep Done(ClientIdentity identity, ReadOnlyMemory<byte> token = default) => new() { Identity = identity, Token = token };

    public static SaslStep Failed(string reason) => new() { Failure = reason };
}

/// <summary>One sign-in attempt of a client. Not thread-safe. Accepts no more tokens after it returned an identity or a failure.</summary>
public interface ISaslExchange
{
    /// <summary>The user name that the client has sent, for logs; null if it has sent none.</summary>
    string? UserName => null;

    /// <summary>Takes the client's next token.</summary>
    SaslStep Next(ReadOnlySpan<byte> token);
}

using System.Buffers.Binary;
using System.Numerics;
using System.Security.Cryptography;
using System.Text;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;

namespace Federation.Core.Tenancy.Authentication;

/// <summary>
/// The data for checking one sign-in attempt. For an unknown user, it returns keys that match no password and are the same for every attempt, so that a
/// client cannot find out which users exist, neither from the responses nor from their timing.
/// </summary>
/// <param name="Directory">The tenants at the beginning of the attempt.</param>
/// <param name="Region">The gateway's region, which the tenant must be allowed to use.</param>
/// <param name="WallMs">The time of the attempt, in milliseconds since the Unix epoch.</param>
/// <param name="Secret">The federation's secret.</param>
public sealed record SignInContext(TenantDirectory Directory, RegionId Region, long WallMs, ReadOnlyMemory<byte> Secret)
{
    private const int SaltBytes = 16;
    private const int LongSaltBytes = 64;

    /// <summary>Called for each hash that depends on the user or the password, so that a test can count them; null: not counted.</summary>
    internal Action? OnHash { get; init; }

    /// <summary>The tenant that the listener or its host name implies; null: user names begin with their tenant.</summary>
    internal string? Tenant { get; init; }

    /// <summary>The ledger, for the sign-ins to which passes belong.</summary>
    internal Homes.FederationImage Image { get; init; } = Homes.FederationImage.Empty;

    /// <summary>See <see cref="RecordPass.IsRevoked"/>.</summary>
    internal Func<RecordPass, bool>? HasOperator { get; init; }

    /// <summary>The error message for an unknown user and for a wrong password alike.</summary>
    public const string WrongCredentials = "Authentication failed: invalid user name or password";

    /// <summary>The error message for a <see cref="RecordPass"/> that is not valid.</summary>
    public const string WrongPass = "the pass has expired, or it is not one of this federation; POST /v1/tenants/TENANT/passes returns a new one";

    /// <summary>The error message for a <see cref="RecordPass"/> that was valid.</summary>
    public const string RevokedPass = "the sign-in of this pass was ended, or its operator has lost the role for the tenant, "
        + "or is missing in `control.operators` of this process";

    /// <summary>The user's SCRAM keys, and the previous ones while they are still valid after a rotation. For an unknown user, generated keys.</summary>
    internal (ScramKeys Keys, ScramKeys? Previous) ScramKeysOf(Credential? credential, string userName, HashAlgorithmName hash)
    {
        // Generated for known users too, so that both cases take the same time.
        var generated = Invent(NameForUnknown(userName), hash);
        var keys = Select(credential?.Secrets) ?? generated;
        var previous = Select(credential?.PreviousAt(WallMs));

        // The server sends only the current salt, so the previous password can be checked only if it has the same salt and iterations.
        return (keys, previous is not null && previous.Iterations == keys.Iterations && previous.Salt.AsSpan().SequenceEqual(keys.Salt) ? previous : null);

        ScramKeys? Select(CredentialSecrets? secrets) => hash == HashAlgorithmName.SHA512 ? secrets?.Sha512 : secrets?.Sha256;
    }

    /// <summary>Checks whether a client with the right password may connect in this region.</summary>
    /// <param name="isPrevious">The password is the one before the last rotation.</param>
    internal SaslStep Admit(Credential credential, bool isPrevious, ReadOnlyMemory<byte> token = default) =>
        Directory.Find(credential.Tenant.Name)?.WhyRefused(Region) is { } refusal
            ? SaslStep.Failed($"Authentication failed: {refusal}")
            : SaslStep.Done(IdentityOf(credential, isPrevious ? credential.PreviousGeneration : credential.Generation, isPrevious ? credential.PreviousUntilMs : long.MaxValue), token);

    /// <summary>Checks a certificate whose beginning is not known.</summary>
    public SaslStep AdmitCertificate(string commonName, long validUntilMs) => AdmitCertificate(commonName, validFromMs: 0, validUntilMs);

    /// <summary>Checks whether a client with a verified certificate may connect in this region.</summary>
    /// <param name="commonName">The certificate's common name, which is the user name of a credential.</param>
    /// <param name="validFromMs">When the certificate begins to be valid, in milliseconds since the Unix epoch.</param>
    /// <param name="validUntilMs">When the certificate expires, in milliseconds since the Unix epoch.</param>
    public SaslStep AdmitCertificate(string commonName, long validFromMs, long validUntilMs) =>
        Directory.FindUser(commonName) is not { } credential ? SaslStep.Failed($"no credential has the user name '{commonName}', the common name of the certificate")
        : Directory.Find(credential.Tenant.Name)?.WhyRefused(Region) is { } refusal ? SaslStep.Failed(refusal)
        : Directory.Find(credential.Tenant.Name)?.WhyOutdated(validFromMs) is { } outdated ? SaslStep.Failed($"the certificate is too old: {outdated}")
        : SaslStep.Done(IdentityOf(credential, ClientIdentity.NoPassword, validUntilMs));

    /// <summary>Checks a client of <see cref="Tenant"/> that has a verified certificate, or that does not sign in.</summary>
    internal SaslStep AdmitPrincipal(string principal, long validUntilMs)
    {
        var account = Directory.Find(Tenant!);
        if (account?.WhyRefused(Region) is { } refusal)
        {
            return SaslStep.Failed(refusal);
        }

        return account?.Credentials.Values.FirstOrDefault(one => one.Principal == principal) is { } credential
            ? SaslStep.Done(IdentityOf(credential, ClientIdentity.NoPassword, validUntilMs))
            : SaslStep.Failed($"tenant {Tenant} has no credential for User:{principal}; `fed credential create --principal` adds one");
    }

    /// <summary>Checks whether an operator with a <see cref="RecordPass"/> may connect in this region.</summary>
    public SaslStep AdmitPass(string header)
    {
        if (RecordPass.Read(Secret.Span, header, WallMs) is not { } pass || pass.AccountIn(Directory) is not { } account)
        {
            return SaslStep.Failed(WrongPass);
        }

        if ((pass.IsRevoked(Image, HasOperator) ? RevokedPass : account.WhyRefused(Region)) is { } refusal)
        {
            return SaslStep.Failed(refusal);
        }

        return SaslStep.Done(new(account.Id, pass.Principal, Credential: null, ClientIdentity.NoPassword, pass.ExpiresMs)
        {
            Incarnation = pass.Incarnation, RevocablePass = pass,
        });
    }

    /// <summary>A real user has the same salt with and without its tenant's prefix, so an unknown one needs that too.</summary>
    private string NameForUnknown(string userName) =>
        Tenant is null || userName.StartsWith($"{Tenant}.", StringComparison.Ordinal) ? userName : QualifiedName.Of(Tenant, userName);

    private ClientIdentity IdentityOf(Credential credential, long generation, long expiresAtMs) =>
        new(credential.Tenant, credential.Principal, credential.Name, generation, expiresAtMs) { Incarnation = Directory.Find(credential.Tenant.Name)?.Incarnation ?? 0 };

    /// <summary>
    /// Returns keys for an unknown user, which match no password. The server sends a user's salt and iterations to every client that names the user, and they must not
    /// show whether the user exists. A client that sets a password with AlterUserScramCredentials chooses both. So unknown users get every kind of salt and iterations
    /// that existing users can have, the usual kinds more often.
    /// </summary>
    private ScramKeys Invent(string userName, HashAlgorithmName hash)
    {
        OnHash?.Invoke();
        var random = HMACSHA256.HashData(Secret.Span, Encoding.UTF8.GetBytes($"unknown-user/{hash.Name}/{userName}"));
        var salt = random[30] switch
        {
            < 16 => HKDF.Expand(HashAlgorithmName.SHA256, random, 1 + random[29]),
            < 32 => HKDF.Expand(HashAlgorithmName.SHA256, random, LongSaltBytes),
            _ => (random[31] & 1) == 0 ? random[..SaltBytes] : KafkaSalt(random),
        };

        // This federation generates salts of this length, always with the same iterations.
        var isUsual = random[28] < (salt.Length == SaltBytes ? 240 : 128);
        var iterations = isUsual ? TenantLimits.ScramIterations
            : (random[28] & 1) == 0 ? 2 * TenantLimits.ScramIterations
            : TenantLimits.ScramIterations + (BinaryPrimitives.ReadUInt16BigEndian(random.AsSpan(26)) % (TenantLimits.MaxScramIterations - TenantLimits.ScramIterations + 1));
        var size = hash == HashAlgorithmName.SHA512 ? SHA512.HashSizeInBytes : SHA256.HashSizeInBytes;
        return new(salt, iterations, new byte[size], new byte[size]);
    }

    /// <summary>A salt as Kafka's tools generate it: a number of 130 bits as text, with base 36.</summary>
    private static byte[] KafkaSalt(ReadOnlySpan<byte> random)
    {
        const string digits = "0123456789abcdefghijklmnopqrstuvwxyz";
        var number = new BigInteger(random[..(SaltBytes + 1)], isUnsigned: true) & ((BigInteger.One << 130) - 1);
        var text = new List<byte>();
        while (number > 0)
        {
            number = BigInteger.DivRem(number, digits.Length, out var digit);
            text.Insert(0, (byte)digits[(int)digit]);
        }

        return [.. text];
    }
}

using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Federation.Core.Homes;
using Federation.Core.SignOn;
using Federation.Core.Tenancy.Accounts;
using Kernel;

namespace Federation.Core.Tenancy.Authentication;

/// <summary>
/// A credential with which an operator acts as a principal of a tenant for a short time. The control API issues it, and signs it with the
/// federation's secret. It ends with the operator, the rule or the sign-in that it names. Checking it needs no quorum. Immutable.
/// </summary>
/// <param name="Incarnation">See <see cref="TenantAccount.Incarnation"/>.</param>
/// <param name="Principal">Without "User:".</param>
/// <param name="ExpiresMs">In milliseconds since the Unix epoch.</param>
public sealed record RecordPass(string Tenant, int Incarnation, string Principal, bool MayWrite, long ExpiresMs)
{
    /// <summary>The beginning of the header Authorization.</summary>
    public const string Scheme = "Pass ";

    private const string OfOperator = "operator/";
    private const string OfRule = "rule/";

    /// <summary>The hash of the token or certificate to which it was issued; null unless that is one of a listed operator.</summary>
    internal string? OperatorHash { get; init; }

    /// <summary>The <see cref="SignInRule.Fingerprint"/> of the rule by which a pipeline has got it; else null.</summary>
    internal string? Rule { get; init; }

    /// <summary>The id of the sign-in to which it was issued; null if the operator has none.</summary>
    internal string? SignIn { get; init; }

    /// <summary>Whether a header is meant as a pass.</summary>
    public static bool IsIn(string? header) => header?.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) == true;

    /// <summary>The pass in a header; null unless the federation has issued it, and it has not expired.</summary>
    public static RecordPass? Read(ReadOnlySpan<byte> secret, string header, long wallMs)
    {
        if (secret.IsEmpty || header.Length > Limits.MaxRecordPassChars || !IsIn(header) || header[Scheme.Length..].Split('.') is not [var content, var proof]
            || !CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(proof), Encoding.UTF8.GetBytes(ProofOf(secret, content))))
        {
            return null;
        }

        var parts = Encoding.UTF8.GetString(Base64Url.DecodeFromChars(content)).Split(' ');
        var pass = new RecordPass(parts[0], int.Parse(parts[1], CultureInfo.InvariantCulture), parts[2], parts[3] == "write", long.Parse(parts[4], CultureInfo.InvariantCulture));
        return wallMs >= pass.ExpiresMs ? null : parts.ElementAtOrDefault(5) switch
        {
            { } origin when origin.StartsWith(OfOperator, StringComparison.Ordinal) =>
                pass with { OperatorHash = origin[OfOperator.Length..] },
            { } origin when origin.StartsWith(OfRule, StringComparison.Ordinal) => pass with { Rule = origin[OfRule.Length..] },
            var signIn => pass with { SignIn = signIn },
        };
    }

    /// <summary>The value of the header Authorization. Names have no spaces.</summary>
    public string ToHeader(ReadOnlySpan<byte> secret)
    {
        var origin = OperatorHash is not null ? OfOperator + OperatorHash : Rule is not null ? OfRule + Rule : SignIn;
        var text = $"{Tenant} {Incarnation} {Principal} {(MayWrite ? "write" : "read")} {ExpiresMs} {origin}".TrimEnd();
        var content = Base64Url.EncodeToString(Encoding.UTF8.GetBytes(text));
        return $"{Scheme}{content}.{ProofOf(secret, content)}";
    }

    /// <summary>The pass's tenant; null if another tenant has got its name.</summary>
    public TenantAccount? AccountIn(TenantDirectory tenants) => tenants.Find(Tenant) is { } account && account.Incarnation == Incarnation ? account : null;

    /// <summary>Whether its operator, its rule or its sign-in is gone, or no longer allows what the pass does.</summary>
    /// <param name="hasOperator">Whether this process's operators still allow a pass with an <see cref="OperatorHash"/>.</param>
    internal bool IsRevoked(FederationImage image, Func<RecordPass, bool>? hasOperator)
    {
        if (OperatorHash is not null)
        {
            return hasOperator?.Invoke(this) != true;
        }

        if (Rule is not null)
        {
            return !image.SignInRules.Values.Any(rule => rule.OpensRecords(image, Tenant, MayWrite) && rule.Fingerprint() == Rule);
        }

        return SignIn is not null && !(image.SignIns.TryGetValue(SignIn, out var signIn)
            && new GrantedRoles(image, signIn.Identity).MayUseRecords(Tenant, MayWrite));
    }

    private static string ProofOf(ReadOnlySpan<byte> secret, string content) => Convert.ToHexStringLower(HMACSHA256.HashData(secret, Encoding.UTF8.GetBytes($"record-pass/{content}")));
}

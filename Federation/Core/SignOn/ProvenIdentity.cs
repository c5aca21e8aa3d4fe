namespace Federation.Core.SignOn;

/// <summary>A person or a pipeline, as an identity provider has described it. The issuer and the subject identify it. Immutable.</summary>
/// <param name="Provider">The provider's name in the configuration.</param>
/// <param name="Name">Only for display: people can change their names and mail addresses.</param>
/// <param name="Claims">As name=value.</param>
public sealed record ProvenIdentity(string Provider, string Issuer, string Subject, string Name, IReadOnlyList<string> Claims)
{
    /// <summary>The name in the audit log. With the provider's name, it cannot imitate an operator of the file.</summary>
    internal string OperatorName => $"{Provider}:{Escape(Name)}";

    /// <summary>The part of its principal in ACLs that follows "operator:".</summary>
    internal string Account => $"{Provider}:{Escape(Subject)}";

    internal int ClaimChars => Claims.Sum(static claim => claim.Length);

    internal bool IsSameAs(ProvenIdentity other) => Issuer == other.Issuer && Subject == other.Subject;

    /// <summary>Passes separate their parts by spaces, and terminals act on control characters.</summary>
    private static string Escape(string text) => string.Concat(text.EnumerateRunes().Select(static rune =>
        rune.Value is > ' ' and <= '~' and not '%' || System.Text.Rune.IsLetter(rune) ? $"{rune}" : Uri.EscapeDataString($"{rune}")));
}

using System.Globalization;

namespace Kernel.Ids;

/// <summary>
/// One of the tenants that have had a name, for files that outlive a tenant. `acme` and `acme@1` are the first one, and `acme@2` is the
/// one that was created after its deletion.
/// </summary>
public readonly record struct NumberedTenant(string Name, int Number)
{
    /// <summary>What to write instead of a text that <see cref="Parse"/> refuses.</summary>
    public const string Form = "1 to 32 of a-z, 0-9 and '-', beginning with a letter, and optionally a number, as acme@2";

    /// <summary>Null if the text is neither a tenant's name, nor one with a number.</summary>
    public static NumberedTenant? Parse(string text)
    {
        var (parts, number) = (text.Split('@', 2), 1);
        var hasLegalNumber = parts.Length == 1
            || (!parts[1].AsSpan().ContainsAnyExceptInRange('0', '9') && int.TryParse(parts[1], CultureInfo.InvariantCulture, out number));
        return TenantId.IsLegal(parts[0]) && hasLegalNumber && number > 0 ? new(parts[0], number) : null;
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Name}@{Number}");
}

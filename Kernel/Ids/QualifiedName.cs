namespace Kernel.Ids;

/// <summary>
/// The name of a topic, group, transactional id or user together with its tenant, written as "acme.orders". Inside the federation, all names have this form. A
/// tenant's name contains no dot, so it ends at the first one.
/// </summary>
/// <param name="Tenant">The tenant's name; empty for a name without a tenant, such as "__consumer_offsets".</param>
/// <param name="Name">The name as the tenant's clients know it.</param>
public readonly record struct QualifiedName(string Tenant, string Name)
{
    private const char Separator = '.';

    /// <summary>The qualified form of a tenant's name.</summary>
    public static string Of(string tenant, string name) => string.Concat(tenant, ".", name);

    /// <inheritdoc cref="Of(string, string)"/>
    public static string Of(TenantId tenant, string name) => Of(tenant.Name, name);

    /// <summary>The text with which all qualified names of a tenant begin.</summary>
    public static string PrefixOf(string tenant) => Of(tenant, "");

    /// <inheritdoc cref="PrefixOf(string)"/>
    public static string PrefixOf(TenantId tenant) => PrefixOf(tenant.Name);

    /// <summary>Whether a qualified name belongs to a tenant.</summary>
    public static bool IsOf(string text, string tenant) =>
        text.Length > tenant.Length && text[tenant.Length] == Separator && text.StartsWith(tenant, StringComparison.Ordinal);

    /// <inheritdoc cref="IsOf(string, string)"/>
    public static bool IsOf(string text, TenantId tenant) => IsOf(text, tenant.Name);

    /// <summary>Splits a qualified name. Accepts any text, and does not check that the tenant's name is legal.</summary>
    public static QualifiedName Parse(string text) =>
        text.IndexOf(Separator, StringComparison.Ordinal) is > 0 and var dot ? new(text[..dot], text[(dot + 1)..]) : new("", text);

    /// <summary>The text from which <see cref="Parse"/> gives this name.</summary>
    public override string ToString() => string.IsNullOrEmpty(Tenant) ? Name : Of(Tenant, Name);
}

using Federation.Core.Homes;
using Federation.Core.Tenancy.Acls;

namespace Federation.Core.Health;

/// <summary>Who asks for measurements or findings. It is sent to other regions as JSON. Immutable.</summary>
/// <param name="Tenants">The tenants that it may see; null: all, and also what belongs to none.</param>
public sealed record Audience(IReadOnlyList<string>? Tenants)
{
    /// <summary>An operator of the whole federation.</summary>
    public static readonly Audience All = new(Tenants: null);

    /// <summary>A tenant's client, as ACLs name it; null for an operator.</summary>
    public string? Principal { get; init; }

    /// <summary>The client's address.</summary>
    public string Host { get; init; } = "";

    public bool Sees(string tenant) => Tenants?.Contains(tenant) != false;

    /// <summary>Whether it may see findings about a subject. A client needs the permission to describe it.</summary>
    public bool Sees(FindingSubject subject, FederationImage image)
    {
        if (Tenants is null)
        {
            return true;
        }

        var (tenant, name) = subject.Split();
        if (tenant is null || !Sees(tenant) || Principal is null)
        {
            return tenant is not null && Sees(tenant);
        }

        // Findings about a whole tenant name no topic and no group.
        return image.Tenants.Find(tenant)?.Acls is { } acls && subject.Kind switch
        {
            "topic" => acls.Allows(Principal, Host, AclOperation.Describe, AclResource.Topic, name, ActiveActiveTopic.WholeOf(image, new(tenant), name)),
            "group" => acls.Allows(Principal, Host, AclOperation.Describe, AclResource.Group, name),
            _ => true,
        };
    }
}

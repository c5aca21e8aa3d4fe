using Federation.Core.Tenancy.Acls;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.Tenants;

namespace Federation.Standalone;

/// <summary>
/// What a principal may do at the schema registry, from the tenant's ACLs: with the subjects `orders-key` and `orders-value` what it may do with the topic `orders`.
/// Immutable.
/// </summary>
/// <param name="principal">The principal, including "User:".</param>
/// <param name="host">The client's address.</param>
/// <param name="mayWrite">False for a viewer, who changes nothing, whatever the ACLs allow.</param>
internal sealed class TopicRights(AclSet acls, string principal, string host, bool mayWrite = true) : ITenantRights
{
    private static readonly string[] Suffixes = ["-key", "-value"];

    /// <inheritdoc />
    public bool AllowsAll => acls.AllowsAll && mayWrite;

    public bool Allows(RegistryOperation operation, SubjectName subject) => operation switch
    {
        RegistryOperation.SubjectRead or RegistryOperation.SubjectCompatibilityRead => May(AclOperation.Describe, subject),
        not (RegistryOperation.GlobalCompatibilityRead or RegistryOperation.GlobalSubjectsRead or RegistryOperation.Any) when !mayWrite => false,
        RegistryOperation.SubjectWrite => May(AclOperation.Write, subject),
        RegistryOperation.SubjectDelete => May(AclOperation.Delete, subject),
        RegistryOperation.SubjectCompatibilityWrite => May(AclOperation.AlterConfigs, subject),
        RegistryOperation.GlobalCompatibilityWrite or RegistryOperation.ExporterWrite => May(AclOperation.AlterConfigs),
        RegistryOperation.ExporterRead => May(AclOperation.DescribeConfigs),

        // The lists of subjects and schemas leave out what the principal may not read.
        _ => true,
    };

    private bool May(AclOperation operation) => Allows(operation, AclResource.Cluster, Acl.ClusterName);

    private bool May(AclOperation operation, SubjectName subject)
    {
        var suffix = Array.Find(Suffixes, known => subject.Subject.EndsWith(known, StringComparison.Ordinal)) ?? "";
        return Allows(operation, AclResource.Topic, subject.Subject[..^suffix.Length]);
    }

    /// <summary>An ACL for one address only denies here. If it allowed too, an upgrade would give stored ones more rights.</summary>
    private bool Allows(AclOperation operation, AclResource resource, string name) =>
        acls.Allows(principal, host, operation, resource, name) && acls.Allows(principal, host: "", operation, resource, name);
}

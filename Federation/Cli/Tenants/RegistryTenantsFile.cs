using Protocol.Contracts.Control;
using YamlDotNet.RepresentationModel;

namespace Federation.Cli.Tenants;

/// <summary>
/// Reads a tenants file of the schema registry (`fed up --tenants FILE`) as tenants of the federation. Each user becomes a credential. If some users may not do everything,
/// the tenant gets ACLs with the same rights: an ACL for a topic also applies to the topic's subjects. Pure.
/// </summary>
internal static class RegistryTenantsFile
{
    /// <summary>Why such a file is applied only on request.</summary>
    public const string WidensAccess = "these users have rights only to schemas, but a credential's rights to a subject apply to its topic "
        + "too: SUBJECT_WRITE would write records, and SUBJECT_DELETE would delete the topic. Keep the users in `registry.tenants`, "
        + "or check the ACLs with --dry-run and add --with-topics";

    private const string Everything = "*";
    private static readonly string[] Suffixes = ["-key", "-value"];

    private static readonly Dictionary<string, string> TopicOperations = new()
    {
        [Everything] = "all", ["SUBJECT_READ"] = "describe", ["SUBJECT_COMPATIBILITY_READ"] = "describe", ["SUBJECT_WRITE"] = "write", ["SUBJECT_DELETE"] = "delete",
        ["SUBJECT_COMPATIBILITY_WRITE"] = "alterConfigs",
    };

    private static readonly Dictionary<string, string> ClusterOperations = new()
    {
        ["GLOBAL_COMPATIBILITY_WRITE"] = "alterConfigs", ["EXPORTER_WRITE"] = "alterConfigs", ["EXPORTER_READ"] = "describeConfigs",
    };

    /// <summary>Whether a document is such a file.</summary>
    public static bool IsIn(YamlMappingNode document) => Find(document, "tenants") is YamlSequenceNode;

    /// <summary>The tenants with their lines.</summary>
    public static IEnumerable<(TenantWish Wish, int Line)> Read(YamlMappingNode document) =>
        List(document, "tenants").Select(static tenant => (WishOf(tenant), (int)tenant.Start.Line));

    private static TenantWish WishOf(YamlNode tenant)
    {
        var users = List(tenant, "users").Select(static user => (Name: Text(Find(user, "name")), Permissions: List(user, "permissions"))).ToList();
        return new()
        {
            Name = Text(Find(tenant, "name")),
            Credentials = [.. users.Select(static user => user.Name)],

            // The ACLs of the tenant's first credential, admin, close all topics and the cluster, also if the tenant allows by default.
            Acls = users.TrueForAll(static user => user.Permissions.Any(IsForEverything)) ? null :
            [
                OnTopic("admin", "all", Everything), OnCluster("admin", "all"),
                .. users.SelectMany(static user => user.Permissions.SelectMany(permission => AclsOf(user.Name, permission))),
            ],
        };
    }

    private static IEnumerable<AclBody> AclsOf(string user, YamlNode permission)
    {
        foreach (var operation in Texts(permission, "operations"))
        {
            if (TopicOperations.TryGetValue(operation, out var onTopic))
            {
                foreach (var subject in SubjectsOf(permission))
                {
                    // The serializers register the schemas of the topic orders under the subjects orders-key and orders-value. So a
                    // user with rights to the subjects orders-* also gets ACLs for the topic orders.
                    var isPrefix = subject.EndsWith('*') && subject != Everything;
                    var suffix = isPrefix ? "*" : Array.Find(Suffixes, known => subject.EndsWith(known, StringComparison.Ordinal)) ?? "";
                    yield return OnTopic(user, onTopic, subject[..^suffix.Length], isPrefix);
                    if (isPrefix && subject.EndsWith("-*", StringComparison.Ordinal))
                    {
                        yield return OnTopic(user, onTopic, subject[..^2]);
                    }
                }
            }

            if (IsForEverything(permission) || ClusterOperations.ContainsKey(operation))
            {
                yield return OnCluster(user, ClusterOperations.GetValueOrDefault(operation, "alterConfigs"));
            }
        }
    }

    private static bool IsForEverything(YamlNode permission) => Texts(permission, "operations").Contains(Everything) && SubjectsOf(permission).Contains(Everything);

    private static IEnumerable<string> SubjectsOf(YamlNode permission) => Find(permission, "subjects") is null ? [Everything] : Texts(permission, "subjects");

    private static AclBody OnTopic(string user, string operation, string name, bool isPrefix = false) =>
        new() { ResourceType = "topic", Name = name, PatternType = isPrefix ? "prefixed" : null, Principal = user, Operation = operation };

    private static AclBody OnCluster(string user, string operation) => new() { ResourceType = "cluster", Name = "kafka-cluster", Principal = user, Operation = operation };

    private static YamlNode? Find(YamlNode node, string name) =>
        (node as YamlMappingNode)?.Children.FirstOrDefault(member => member.Key is YamlScalarNode key && key.Value == name).Value;

    private static IEnumerable<YamlNode> List(YamlNode node, string name) => (Find(node, name) as YamlSequenceNode)?.Children ?? [];

    private static IEnumerable<string> Texts(YamlNode node, string name) => List(node, name).Select(Text);

    private static string Text(YamlNode? node) => (node as YamlScalarNode)?.Value ?? "";
}

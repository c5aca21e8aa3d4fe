using System.CommandLine;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>`fed acl …`: what the principals of a tenant may do. `kafka-acls` manages the same ACLs.</summary>
internal static class AclCommands
{
    private static readonly Option<string> Tenant = new("--tenant") { Description = "The tenant that owns the ACLs", Required = true };
    private static readonly Option<string> Principal = new("--principal") { Description = "The principal, as `fed tenant show` prints it, with or without 'User:'; * is every principal of the tenant", Required = true };
    private static readonly Option<string[]> Operation = new("--operation")
    {
        Description = "read, write, create, delete, alter, describe, describeConfigs, alterConfigs or all. Several, repeated or separated by commas, are one ACL each",
        Required = true,
    };
    private static readonly Option<string?> Topic = new("--topic") { Description = "A topic; * is every topic of the tenant" };
    private static readonly Option<string?> Group = new("--group") { Description = "A consumer group" };
    private static readonly Option<string?> TransactionalId = new("--transactional-id") { Description = "A transactional id" };
    private static readonly Option<bool> Cluster = new("--cluster") { Description = "The tenant's cluster, for operations such as creating topics and managing ACLs" };
    private static readonly Option<bool> Prefixed = new("--prefixed") { Description = "The ACL is for all resources whose names begin with the given name" };
    private static readonly Option<bool> Deny = new("--deny") { Description = "Deny the operation instead of allowing it" };
    private static readonly Option<string?> Host = new("--host") { Description = "Only for clients with this IP address (default: all clients)" };

    public static Command Build()
    {
        var acl = new Command("acl", "Rights of a tenant's principals. Resources without ACLs are open to all of them");
        acl.Aliases.Add("acls");
        acl.Add(Change("add", "Adds an ACL", AclCalls.Add));
        acl.Add(Change("remove", "Removes an ACL", AclCalls.Remove));
        acl.Add(new Command("list", "A tenant's ACLs") { Tenant }.Does(async (client, parsed, format, cancel) =>
        {
            var (acls, code) = await client.SendAsync(AclCalls.List(parsed.GetValue(Tenant)!), cancel).ConfigureAwait(false);
            Print(acls, format);
            Output.SayIfEmpty(parsed, acls.Acls, $"Tenant {parsed.GetValue(Tenant)} has no ACLs, so all its principals may use all its resources.");
            return code;
        }));
        return acl;
    }

    /// <summary>Several operations for the control API. Spaces separate them.</summary>
    public static string OperationsOf(IEnumerable<string> texts) => string.Join(' ', texts.SelectMany(Choice.Split));

    private static Command Change(string verb, string description, Func<string, AclBody, ControlCall<AclList>> change) =>
        new Command(verb, description) { Tenant, Principal, Operation, Topic, Group, TransactionalId, Cluster, Prefixed, Deny, Host }.Does(async (client, parsed, format, cancel) =>
        {
            var (acls, code) = await client.SendAsync(change(parsed.GetValue(Tenant)!, Read(parsed)), cancel).ConfigureAwait(false);
            Print(acls, format);
            return code;
        });

    private static AclBody Read(ParseResult parsed)
    {
        (string Type, string? Name)[] resources =
            [("topic", parsed.GetValue(Topic)), ("group", parsed.GetValue(Group)), ("transactionalId", parsed.GetValue(TransactionalId)), ("cluster", parsed.GetValue(Cluster) ? "kafka-cluster" : null)];
        return resources.Where(static r => r.Name is not null).ToList() is [var resource]
            ? new()
            {
                ResourceType = resource.Type,
                Name = resource.Name,
                PatternType = parsed.GetValue(Prefixed) ? "prefixed" : null,
                Principal = parsed.GetValue(Principal),
                Host = parsed.GetValue(Host),
                Operation = OperationsOf(parsed.GetValue(Operation)!),
                Permission = parsed.GetValue(Deny) ? "deny" : null,
            }
            : throw new CliException("name the ACL's resource with one of --topic, --group, --transactional-id and --cluster", ExitCode.Usage);
    }

    private static void Print(AclList acls, string format) => Output.Print(
        acls, TenantJson.Default.AclList, format, ["PRINCIPAL", "PERMISSION", "OPERATION", "RESOURCE", "NAME", "PATTERN", "HOST"],
        acls.Acls.Select(static a => new[] { a.Principal ?? "", a.Permission ?? "", a.Operation ?? "", a.ResourceType ?? "", a.Name ?? "", a.PatternType ?? "", a.Host ?? "" }));
}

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
    private static readonly Option<bool> Yes = new("--yes") { Description = "Also if connected applications are locked out" };

    public static Command Build()
    {
        var acl = new Command("acl", "Rights of a tenant's principals. From the first ACL on, what is not allowed is denied");
        acl.Aliases.Add("acls");
        var add = Change("add", "Adds an ACL", static (parsed, tenant, body) => AclCalls.Add(tenant, body, parsed.GetValue(Yes)));
        add.Add(Yes);
        acl.Add(add);
        acl.Add(Change("remove", "Removes an ACL. Its resource stays closed", static (_, tenant, body) => AclCalls.Remove(tenant, body)));
        acl.Add(Default());
        acl.Add(new Command("list", "A tenant's ACLs") { Tenant }.Does(async (client, parsed, format, cancel) =>
        {
            var (acls, code) = await client.SendAsync(AclCalls.List(parsed.GetValue(Tenant)!), cancel).ConfigureAwait(false);
            Print(acls, parsed, format);
            Array.ForEach(acls.Warnings ?? [], warning => client.Warnings.Enqueue(Records.TerminalText.Of(warning)));
            return code;
        }));
        return acl;
    }

    /// <summary>Several operations for the control API. Spaces separate them.</summary>
    public static string OperationsOf(IEnumerable<string> texts) => string.Join(' ', texts.SelectMany(Choice.Split));

    /// <summary>What a tenant's default means for resources without ACLs.</summary>
    public static string Describe(string? value) => value switch
    {
        "deny" => "deny: what no ACL allows is denied",
        "allow" => "allow: resources without ACLs are open to all principals",
        _ => "none yet: all resources are open to all principals until the first ACL",
    };

    private static Command Default()
    {
        var value = new Argument<string>("value")
        {
            Description = "deny: they are closed, and admin may do everything. allow: they are open to all principals",
        };
        var command = new Command("default", "Sets what applies to resources without ACLs") { value, Tenant, Yes };
        return command.Does(async (client, parsed, format, cancel) =>
        {
            var call = AclCalls.SetDefault(parsed.GetValue(Tenant)!, parsed.GetValue(value), parsed.GetValue(Yes));
            var (acls, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            Print(acls, parsed, format);
            return code;
        });
    }

    private static Command Change(string verb, string description, Func<ParseResult, string, AclBody, ControlCall<AclList>> change) =>
        new Command(verb, description) { Tenant, Principal, Operation, Topic, Group, TransactionalId, Cluster, Prefixed, Deny, Host }.Does(async (client, parsed, format, cancel) =>
        {
            var (acls, code) = await client.SendAsync(change(parsed, parsed.GetValue(Tenant)!, Read(parsed)), cancel).ConfigureAwait(false);
            Print(acls, parsed, format);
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

    private static void Print(AclList acls, ParseResult parsed, string format)
    {
        PrintAcls(acls, format);

        // A control node of release d0d43aa does not name the default.
        var value = acls.Default ?? (acls.Acls.Length > 0 ? "allow" : null);
        var closed = acls.Closed is { } names ? $", except {Records.TerminalText.Of(string.Join(", ", names))}" : "";
        if (format == Output.Table)
        {
            parsed.InvocationConfiguration.Error.WriteLine(
                $"{(acls.Acls.Length == 0 ? $"Tenant {parsed.GetValue(Tenant)} has no ACLs. " : "")}Default: {Describe(value)}{closed}.");
        }
    }

    private static void PrintAcls(AclList acls, string format) => Output.Print(
        acls, TenantJson.Default.AclList, format, ["PRINCIPAL", "PERMISSION", "OPERATION", "RESOURCE", "NAME", "PATTERN", "HOST"],
        acls.Acls.Select(static a => new[] { a.Principal ?? "", a.Permission ?? "", a.Operation ?? "", a.ResourceType ?? "", a.Name ?? "", a.PatternType ?? "", a.Host ?? "" }));
}

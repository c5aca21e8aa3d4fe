using System.CommandLine;

namespace Federation.Cli.Tenants;

/// <summary>What a tenant means to a command.</summary>
internal enum TenantUsage
{
    /// <summary>The command cannot concern one tenant.</summary>
    None,

    /// <summary>The command works within one tenant.</summary>
    One,

    /// <summary>The command shows all tenants, or one.</summary>
    Filter,

    /// <summary>The command acts on all tenants unless its own words name one. A default tenant must not narrow a failover.</summary>
    Wide,

    /// <summary>Only the command's own words name the tenant. A default tenant must not be deleted by mistake.</summary>
    Explicit,
}

/// <summary>Which commands use a tenant in which way, and the options that follow from that.</summary>
internal static class TenantUsages
{
    public const string Tenant = "--tenant";
    public const string Credential = "--credential";
    public const string AllTenants = "--all-tenants";

    /// <summary>Any other command that has the option --tenant works within one tenant.</summary>
    public static TenantUsage Of(Command command) => NameOf(command) switch
    {
        "audit" or "bundle list" or "clients list" or "clients rules" or "dlq list" or "doctor" or "drill list" or "export" or "group list"
            or "mirror processes" or "mirror status" or "mirror verify" or "moves" or "quota show" or "tenant moves" or "topic list"
            or "topic grants" or "traffic" or "usage" => TenantUsage.Filter,
        "apply" or "clients switch" or "failover" or "failover plan" or "failback" or "region drain" or "restore" => TenantUsage.Wide,
        "client-config" or "profile create" or "profile set" => TenantUsage.Explicit,

        // A list of tenants grants rights, as in `fed operator`.
        _ when Find(command, Tenant) is Option<string[]> => TenantUsage.Explicit,
        "tenant show" => TenantUsage.One,
        var name when name.StartsWith("tenant ", StringComparison.Ordinal) => TenantUsage.Explicit,
        _ when ArgumentOf(command) is not null || Find(command, Tenant) is { Hidden: false } => TenantUsage.One,
        _ => TenantUsage.None,
    };

    /// <summary>The first argument, if it is the tenant.</summary>
    public static Argument? ArgumentOf(Command command) => command.Arguments is [var first, ..]
        && (first.Name.StartsWith("TENANT", StringComparison.Ordinal) || NameOf(command).StartsWith("tenant ", StringComparison.Ordinal))
        ? first : null;

    public static Option? Find(Command command, string name) => command.Options.FirstOrDefault(option => option.Name == name);

    /// <summary>The command without the word `fed`.</summary>
    public static string NameOf(Command command) => CommandTree.PathOf(command).Split(' ', 2)[^1];

    /// <summary>Lets all commands parse the options. Where one makes no sense, it is hidden, and the command refuses it.</summary>
    public static Command AddOptions(Command command)
    {
        if (Find(command, Tenant) is null)
        {
            var description = "The tenant, instead of the first argument";
            command.Add(new Option<string?>(Tenant) { Description = description, Hidden = ArgumentOf(command) is null });
        }

        if (Find(command, Credential) is null)
        {
            command.Add(new Option<string?>(Credential) { Hidden = true });
        }

        if (Of(command) == TenantUsage.Filter)
        {
            command.Add(new Option<bool>(AllTenants) { Description = "Ignore the default tenant" });
        }

        foreach (var below in command.Subcommands.Where(static below => below.TreatUnmatchedTokensAsErrors))
        {
            AddOptions(below);
        }

        return command;
    }
}

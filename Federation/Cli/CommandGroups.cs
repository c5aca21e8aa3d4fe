using System.CommandLine;
using System.CommandLine.Help;
using System.Text.RegularExpressions;

namespace Federation.Cli;

/// <summary>Groups the commands in `fed --help` by task.</summary>
internal static partial class CommandGroups
{
    private static readonly (string Title, string[] Commands)[] Groups =
    [
        ("Try it", ["up", "demo"]),
        ("Topics, records and consumers", ["topic", "produce", "consume", "schema", "group", "dlq"]),
        ("Tenants and their applications", ["tenant", "credential", "client-config", "acl", "quota", "policy", "apply", "export"]),
        ("Regions and disaster recovery", ["region", "mirror", "bundle", "failover", "failback", "clients", "moves", "drill", "restore"]),
        ("Monitor and troubleshoot", ["status", "doctor", "traffic", "usage"]),
        ("Install and grow", ["init", "cert", "run", "cluster", "control", "capacity", "load"]),
        ("Operators", ["profile", "login", "logout", "sign-in", "operator", "whoami", "audit"]),
    ];

    /// <summary>Writes the library's help with its commands in groups. The library aligns and wraps them, but has no groups.</summary>
    public static int WriteHelp(HelpAction help, ParseResult parsed)
    {
        var output = parsed.InvocationConfiguration.Output;
        using var text = new StringWriter();
        parsed.InvocationConfiguration.Output = text;
        var code = help.Invoke(parsed);
        parsed.InvocationConfiguration.Output = output;

        var sections = text.ToString().ReplaceLineEndings("\n").Split("Commands:\n", 2);
        var entries = Entry().Matches(sections[1]).ToDictionary(static entry => entry.Groups[1].Value, static entry => entry.Value);
        string[] others = [.. entries.Keys.Except(Groups.SelectMany(static group => group.Commands))];
        output.Write(sections[0].ReplaceLineEndings(output.NewLine));
        foreach (var (title, commands) in Groups.Append(("Other commands", others)))
        {
            output.WriteLine($"{title}:\n{string.Concat(commands.Select(name => entries[name]))}".ReplaceLineEndings(output.NewLine));
        }

        return code;
    }

    /// <summary>A command's line, and the lines into which its description is wrapped.</summary>
    [GeneratedRegex(@"^  ([a-z-]+).*\n(?:   .*\n)*", RegexOptions.Multiline)]
    private static partial Regex Entry();
}

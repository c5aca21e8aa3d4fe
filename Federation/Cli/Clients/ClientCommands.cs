using System.CommandLine;

namespace Federation.Cli.Clients;

/// <summary>`fed clients`: the connected applications, and the regions that serve them.</summary>
internal static class ClientCommands
{
    public static Command Build() => new("clients", "Shows the connected applications, and sends them to another region.")
    {
        ClientListCommand.Build(),
        SwitchCommands.BuildSwitch(), SwitchCommands.BuildStandby(), SwitchCommands.BuildFollow(), SwitchCommands.BuildRules(),
    };
}

using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed topic settings` and `fed cluster settings`: the values that apply, and where they are set.</summary>
internal static class SettingCommands
{
    public static Command BuildTopic(Argument<string> name, Option<string?> tenant)
    {
        var region = Region("The region whose cluster is asked (default: the topic's home)");
        return new Command("settings", "All settings of a topic, also the defaults, and where each is set") { name, tenant, region }
            .Shows(parsed => TopicCalls.Settings(parsed.GetValue(name)!, parsed.GetValue(tenant), parsed.GetValue(region)));
    }

    public static Command BuildBroker()
    {
        var broker = new Argument<string>("broker") { Description = "The broker's id, as `fed cluster status` shows it" };
        var (region, cluster) = (Region("The broker's region (default: the region at --url)"), ClusterCommands.Cluster);
        return new Command("settings", "All settings of a broker without its secrets, and where each is set") { broker, region, cluster }
            .Shows(parsed => ClusterCalls.Settings(
                $"{OffsetText.Number(parsed.GetValue(broker)!, "broker")}", parsed.GetValue(region), parsed.GetValue(cluster)));
    }

    private static Option<string?> Region(string text) => new("--region") { Description = text, CustomParser = RegionNames.Read };

    private static Command Shows(this Command command, Func<ParseResult, ControlCall<SettingList>> callOf) =>
        command.Does(async (client, parsed, _, cancel) =>
        {
            var (list, code) = await client.SendAsync(callOf(parsed), cancel).ConfigureAwait(false);
            var rows = list.Settings.Select(static one => new[] { one.Name, one.Source, one.IsSecret ? "(secret)" : one.Value ?? "" });
            GroupCommands.Print(parsed, list, ControlJson.Default.SettingList, ["SETTING", "SOURCE", "VALUE"], rows);
            return code;
        });
}

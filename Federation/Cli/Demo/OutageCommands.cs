using System.CommandLine;
using System.Text.Json;
using Protocol.Contracts.Control;

namespace Federation.Cli.Demo;

/// <summary>`fed demo stop` and `fed demo start`: the loss and the return of a region of `fed up`.</summary>
internal static class OutageCommands
{
    public static Command BuildStop() => Build("stop", "Stops a region of `fed up` as if it were lost, to try a failover");

    public static Command BuildStart() => Build("start", "Starts a region again that `fed demo stop` has stopped, with its data");

    private static Command Build(string verb, string description)
    {
        var region = new Argument<string>("region") { Description = "The region's name", CustomParser = RegionNames.Read };
        return new Command(verb, description) { region }.Does(async (client, parsed, format, cancel) =>
        {
            var name = parsed.GetValue(region)!;
            var list = await ListRegionsAsync(client, cancel).ConfigureAwait(false);
            var target = Array.Find(list.Regions, each => each.Name == name)
                ?? throw new CliException($"'{name}' is not a region here. See `fed region list`.", ExitCode.NotFound);

            // A region cannot confirm its own stop, so another one gets the request.
            var url = HttpAddress.Parse(CommandTree.UrlOf(parsed));
            var stopsOwn = verb == "stop" && Uri.TryCreate(target.Http, UriKind.Absolute, out var own) && own.Port == url.Port;
            var other = stopsOwn ? await FindRunningAsync(list.Regions.Except([target]), cancel).ConfigureAwait(false) : null;
            using var server = new ControlClient(other is null ? url : new(other));
            var changed = await ChangeAsync(server, name, verb, cancel).ConfigureAwait(false);

            var text = changed.Ready ? $"{name} runs." : $"{name} is stopped. `fed demo start {name}` starts it again.";
            text += other is null ? ""
                : $"{Environment.NewLine}For that and all other commands, use another region: export FED_URL={other}";
            await parsed.InvocationConfiguration.Output.WriteLineAsync(
                format == Output.Json ? JsonSerializer.Serialize(changed, ControlJson.Default.RegionResource) : text).ConfigureAwait(false);
            return ExitCode.Ok;
        });
    }

    private static async Task<RegionList> ListRegionsAsync(ControlClient client, CancellationToken cancel)
    {
        try
        {
            return (await client.SendAsync(RegionCalls.List(), cancel).ConfigureAwait(false)).Value;
        }
        catch (CliException e) when (e.ExitCode == ExitCode.Unreachable)
        {
            throw new CliException($"{e.Message} If you have stopped this region, use another one from the table of `fed up`.", e.ExitCode);
        }
    }

    private static async Task<RegionResource> ChangeAsync(ControlClient server, string name, string verb, CancellationToken cancel)
    {
        try
        {
            var call = ControlCall.Post($"/demo/regions/{name}/{verb}", ControlJson.Default.RegionResource);
            return (await server.SendAsync(call, cancel).ConfigureAwait(false)).Value;
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            throw new CliException($"`fed demo {verb}` is only for the HTTP address of `fed up`", ExitCode.Denied);
        }
    }

    /// <summary>The HTTP address of the first region that answers; null if none does.</summary>
    private static async Task<string?> FindRunningAsync(IEnumerable<RegionResource> regions, CancellationToken cancel)
    {
        foreach (var region in regions.Where(static each => Uri.TryCreate(each.Http, UriKind.Absolute, out var url) && url.IsLoopback))
        {
            try
            {
                using var client = new ControlClient(new(region.Http));
                await client.SendAsync(RegionCalls.List(), cancel).ConfigureAwait(false);
                return region.Http.TrimEnd('/');
            }
            catch (CliException e) when (e.ExitCode == ExitCode.Unreachable)
            {
                // This region is stopped too.
            }
        }

        return null;
    }
}

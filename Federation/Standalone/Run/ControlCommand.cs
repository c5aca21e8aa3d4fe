using System.CommandLine;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using Federation.Cli;
using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Federation.Standalone.Up;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;

namespace Federation.Standalone.Run;

/// <summary>`fed control backup` and `fed control recover` run on the machine of a control node and read its configuration file. `fed control status` can run anywhere.</summary>
internal static class ControlCommand
{
    private static readonly Option<string> Config = new("--config", "-c") { Description = "The node's configuration file", DefaultValueFactory = _ => "region.yaml" };

    private static readonly Option<string> Out = new("--out") { Description = "The file to write", Required = true };

    private static readonly Option<string?> From = new("--from") { Description = "A backup file; default: the node's own copy of the ledger" };

    private static readonly Option<bool> Force = new("--force") { Description = "Recover even if other control nodes can be reached" };

    private static readonly Option<string> Url = new("--url")
    {
        Description = "A region's HTTP address (FED_URL)",
        DefaultValueFactory = _ => HttpAddress.FromEnvironment(),
    };

    public static Command Build()
    {
        var backup = new Command("backup", "Saves this node's copy of the control ledger; the node may be running") { Config, Out };
        backup.SetAction(parsed => Run(parsed, (options, folder) =>
        {
            var taken = ControlRecovery.Read(folder, NodeOf(options), Clock.System);
            ControlRecovery.Save(taken, parsed.GetValue(Out)!);
            Console.Out.WriteLine($"{parsed.GetValue(Out)}: {Describe(taken)}. It contains secrets: protect it like a password.");
        }));
        var recover = new Command("recover", "Starts a new control quorum on this node after the loss of the majority, or restores the ledger from a backup. Stop the node first") { Config, From, Force };
        recover.SetAction(parsed => Run(parsed, (options, folder) => Recover(options, folder, parsed.GetValue(From), parsed.GetValue(Force))));
        var status = new Command("status", "Shows the leader of the control quorum, and how far the other nodes are behind") { Url };
        status.SetAction((parsed, cancel) => ShowAsync(parsed.GetValue(Url)!, cancel));
        return new Command("control", "Shows, saves and recovers the federation's control ledger") { status, backup, recover };
    }

    private static async Task<int> ShowAsync(string url, CancellationToken cancel)
    {
        try
        {
            using var http = OperatorToken.Add(new HttpClient(OperatorToken.NewHandler()) { Timeout = TimeSpan.FromSeconds(10) });
            using var response = await http.GetAsync($"{HttpAddress.Parse(url).AbsoluteUri.TrimEnd('/')}/v1/control", cancel).ConfigureAwait(false);
            if (!response.IsSuccessStatusCode)
            {
                var why = await HttpFailure.ReadAsync(response, cancel).ConfigureAwait(false)
                    ?? $"{url} answered {(int)response.StatusCode} {response.ReasonPhrase}. Is it the HTTP address of a region?";
                await Console.Error.WriteLineAsync($"fed control: {why}").ConfigureAwait(false);
                return ExitCode.Of((int)response.StatusCode);
            }

            var quorum = await response.Content.ReadFromJsonAsync(QuorumJson.Default.QuorumResource, cancel).ConfigureAwait(false);
            if (quorum?.Nodes is null)
            {
                throw new JsonException("It names no control nodes.");
            }

            Console.Out.WriteLine($"{quorum.Leader ?? "no node"} leads since {quorum.Since:yyyy-MM-dd HH:mm:ss} UTC, epoch {quorum.Epoch}, {quorum.Committed} entries; seen from {quorum.Node}");
            var width = quorum.Nodes.Select(static node => node.Name.Length).Append(20).Max();
            foreach (var node in quorum.Nodes)
            {
                var contact = node.SilentMs is not { } silent ? ""
                    : node.Lag is { } lag ? $"{lag} entries behind, fetched {silent / 1000.0:F1} s ago"
                    : $"has not fetched for {silent / 1000.0:F1} s";
                Console.Out.WriteLine($"{node.Name.PadRight(width)} {node.Role,-9} {contact}");
            }

            if (quorum.Trouble is not null)
            {
                Console.Out.WriteLine(quorum.Trouble);
            }

            return 0;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or TaskCanceledException)
        {
            // .NET lets a bare SocketException through when the other side resets a connection just made.
            await Console.Error.WriteLineAsync($"fed control: {url} cannot be reached: {(e is HttpRequestException ? HttpFailure.ReasonOf(e) : e.Message)}").ConfigureAwait(false);
            return ExitCode.Unreachable;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Another server, such as a proxy, has answered. InvalidOperationException: in an unknown character set.
            await Console.Error.WriteLineAsync($"fed control: the answer of {url} cannot be read. Is it the HTTP address of a region? {e.Message}").ConfigureAwait(false);
            return ExitCode.Error;
        }
        catch (InvalidDataException e)
        {
            await Console.Error.WriteLineAsync($"fed control: {e.Message}").ConfigureAwait(false);
            return UpCommand.UsageError;
        }
    }

    private static void Recover(FederationOptions options, string folder, string? from, bool isForced)
    {
        using var held = FolderLock.Take(options.DataFolder, FolderLock.OfFile);
        if (options.Regions[0].Control is null)
        {
            throw new InvalidDataException(
                "this process has no control node. To use its copy of the ledger, save it with `fed control backup`, and pass it to a control node with --from");
        }

        if (options.ControlQuorum.Count == 0)
        {
            RestoreSingle(options, folder, from);
            return;
        }

        var (node, others) = (NodeOf(options), options.ControlQuorum.Where(v => v.Key != NodeOf(options)).ToList());
        var up = others.Where(static v => Answers(v.Value)).Select(static v => v.Key).ToList();
        if (up.Count > 0 && !isForced)
        {
            throw new InvalidDataException(
                $"{string.Join(", ", up)} can be reached. If a majority of the control nodes can run, start them: nothing is lost. Otherwise stop these, or pass --force.");
        }

        var backup = from is null ? ControlRecovery.Read(folder, node, Clock.System) : ControlRecovery.Load(from);
        var address = options.ControlQuorum.FirstOrDefault(v => v.Key == node).Value
            ?? throw new InvalidDataException($"{node} is not in the configuration's control-nodes: name it there, in all regions");
        var before = ControlRecovery.Begin(folder, node, address, backup, Clock.System);
        Console.Out.WriteLine($"A new control quorum begins with {Describe(backup)}.");
        Console.Out.WriteLine("Later changes may be lost, even confirmed ones, if only the lost nodes had them.");
        if (before is not null)
        {
            Console.Out.WriteLine($"The previous folder was renamed to {before}.");
        }

        foreach (var (name, _) in others)
        {
            Console.Out.WriteLine($"On {name}: stop the node, rename the folder `control` in its data folder to "
                + $"`control{ControlRecovery.OldSuffix}`, and start the node again. It then joins the new quorum.");
        }

        Console.Out.WriteLine("Do the same with all other processes of the regions, such as gateways and brokers on machines of their own.");
    }

    /// <summary>For a federation without a control quorum: one node keeps the ledger.</summary>
    private static void RestoreSingle(FederationOptions options, string folder, string? from)
    {
        if (options.ControlNode is { } control)
        {
            throw new InvalidDataException(
                $"{control.Authority} keeps the ledger, because it is the first of the control-nodes. Run this there, or name {NodeOf(options)} first in all regions");
        }

        var backup = from is null ? ControlRecovery.Read(folder, NodeOf(options), Clock.System) : ControlRecovery.Load(from);
        if (from is null)
        {
            // This refuses the ledger of a control quorum, and says how to recover it.
            ControlStore.Open(folder, NodeOf(options), Clock.System, NullLogger.Instance).Dispose();
            throw new InvalidDataException("this node has the ledger and needs no other control node: start it. To return to a backup, name the file with --from");
        }

        var before = ControlRecovery.Begin(folder, NodeOf(options), address: null, backup, Clock.System);
        Console.Out.WriteLine($"The control ledger is restored: {Describe(backup)}.");
        Console.Out.WriteLine("Start the other control nodes before this one. Unless you have replaced a newer ledger here, it then takes "
            + "the newest copy that they have. Otherwise later changes are lost, except revocations.");
        if (before is not null)
        {
            Console.Out.WriteLine($"The previous folder was renamed to {before}.");
        }
    }

    private static string Describe(ControlBackup backup)
    {
        var image = backup.Image;
        var unconfirmed = backup.Unconfirmed == 0 ? "" : $"; the last {backup.Unconfirmed} entries may not have been confirmed";
        var lost = backup.LacksEntries
            ? $". It lacks changes that {backup.Node} had acknowledged, because the end of its log was damaged or removed: the copy of another node may have them" : "";
        return $"the state of {DateTimeOffset.FromUnixTimeMilliseconds(backup.TakenMs):yyyy-MM-dd HH:mm:ss} UTC from {backup.Node}: {image.Regions.Count} regions, "
            + $"{image.Topics.Count} topics, {image.Tenants.Tenants.Count} tenants{unconfirmed}{lost}";
    }

    private static string NodeOf(FederationOptions options) => options.ControlName;

    /// <summary>A proxy accepts connections also while the node behind it is down, and then closes them. A node waits for the request, also if it is frozen.</summary>
    internal static bool StaysOpen(Socket connection, TimeSpan time) => !connection.Poll(time, SelectMode.SelectRead) || connection.Available > 0;

    private static bool Answers(Uri address)
    {
        using var client = new TcpClient();
        try
        {
            return client.ConnectAsync(address.Host, address.Port).Wait(TimeSpan.FromSeconds(2)) && StaysOpen(client.Client, TimeSpan.FromSeconds(1));
        }
        catch (Exception e) when (e is AggregateException or SocketException)
        {
            return false;
        }
    }

    private static int Run(ParseResult parsed, Action<FederationOptions, string> action)
    {
        var path = parsed.GetValue(Config)!;
        var (options, mistakes) = RegionFile.Read(path, Environment.GetEnvironmentVariables());
        foreach (var mistake in mistakes)
        {
            Console.Error.WriteLine(mistake.ToString());
        }

        if (options is null)
        {
            return UpCommand.UsageError;
        }

        try
        {
            action(options, Path.Combine(options.DataFolder, "control"));
            return 0;
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException or FederationStartException)
        {
            Console.Error.WriteLine($"fed control: {e.Message}");
            return 1;
        }
    }
}

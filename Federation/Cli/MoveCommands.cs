using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed topic move`, `fed region drain` and `fed failover`: which region accepts the writes of a topic.</summary>
internal static class MoveCommands
{
    private static readonly Option<string?> To = new("--to") { Description = "The new home region (default: the region with the most complete mirror)", CustomParser = RegionNames.Read };
    private static readonly string[] Columns = ["TENANT", "TOPIC", "FROM", "TO", "STATE", "TOOK", "MISSING"];

    private static readonly Option<string?> OnlyTenant = new("--tenant")
    {
        Description = "Only this tenant's topics and clients (default: all tenants, also with a default tenant)",
    };

    private static readonly Option<bool> WithClients = new("--clients")
    {
        Description = "Leave no application behind: a failover also sends those that would not work elsewhere, and a drain fails for them",
    };

    private static readonly Option<bool> NoClients = new("--no-clients")
    {
        Description = "Move only the homes. Applications keep using the region, so start none of its consumers elsewhere",
    };

    /// <summary>`fed topic move`.</summary>
    public static Command BuildMove()
    {
        var names = new Argument<string[]>("name") { Description = "Topics; '*' matches any characters", Arity = ArgumentArity.OneOrMore };
        var tenant = new Option<string?>("--tenant") { Description = "The tenant that owns the topics (default: demo)" };
        var cancelMove = new Option<bool>("--cancel") { Description = "Cancel a move before the new home takes over; the old home then accepts writes again" };
        return new Command("move", "Moves the home of topics to another region without losing a record")
            { names, To, tenant, TopicCommands.Region, cancelMove }.WithMoveOptions()
            .Does(async (client, parsed, format, cancel) =>
            {
                var topics = parsed.GetValue(names)!;
                if (!parsed.GetValue(cancelMove))
                {
                    var body = new MoveBody { Topics = topics, To = parsed.GetValue(To), Tenant = parsed.GetValue(tenant) };
                    body = body with { From = parsed.GetValue(TopicCommands.Region) };
                    return await MoveAsync(client, body.With(parsed), format, cancel).ConfigureAwait(false);
                }

                var code = ExitCode.Ok;
                var cancelled = new List<MoveResource>();
                foreach (var topic in topics)
                {
                    try
                    {
                        var (moves, result) = await client.SendAsync(MoveCalls.Cancel(topic, parsed.GetValue(tenant)), cancel)
                            .ConfigureAwait(false);
                        code = code == ExitCode.Ok ? result : code;
                        cancelled.AddRange(moves.Moves);
                        Output.Say($"the move of {topic} is cancelled");
                    }
                    catch (CliException e) when (e.ExitCode == ExitCode.Conflict)
                    {
                        // One move that has already ended must not keep the others running.
                        code = e.ExitCode;
                        await parsed.InvocationConfiguration.Error.WriteLineAsync($"fed: {topic}: {e.Message}").ConfigureAwait(false);
                    }
                }

                if (format == Output.Json)
                {
                    Output.PrintJson(new MoveList([.. cancelled]), MoveJson.Default.MoveList, parsed.InvocationConfiguration.Output);
                }

                return code;
            });
    }

    /// <summary>`fed region drain`.</summary>
    public static Command BuildDrain()
    {
        var region = new Argument<string>("region") { Description = "The region to move all homes out of", CustomParser = RegionNames.Read };
        return new Command(
            "drain", "Moves all homes and applications out of a region, for maintenance. Topics without a mirror elsewhere stay")
            { region, To, OnlyTenant, WithClients, NoClients }.WithMoveOptions()
            .Does((client, parsed, format, cancel) => LeaveAsync(
                client,
                parsed,
                new MoveBody { From = parsed.GetValue(region), To = parsed.GetValue(To) }.With(parsed),
                format,
                cancel));
    }

    /// <summary>`fed failover`.</summary>
    public static Command BuildFailover()
    {
        var region = new Option<string>("--region") { Description = "The region that is lost", Required = true, CustomParser = RegionNames.Read };
        var cluster = new Option<string?>("--cluster") { Description = "Only this cluster of the region is lost (default: all its clusters)", CustomParser = RegionNames.Read };
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "Fail over even if the region does not answer. Records that only this region has are then missing. When it returns, it keeps them in a separate topic, which `fed moves` shows",
        };
        var duplicates = TopicCommands.AcceptDuplicates(
            "a new home on Apache Kafka may store a producer's last batches again, and that a bundle with Kafka is not cut atomically");
        return new Command("failover", "Moves a lost region's homes and applications. A region that still answers hands them over without loss.")
            {
                region, cluster, To, acceptLoss, duplicates, OnlyTenant, WithClients, NoClients, PlanCommand.Build(),
            }.WithTransactionOptions()
            .Does((client, parsed, format, cancel) => LeaveAsync(
                client,
                parsed,
                new MoveBody
                {
                    From = parsed.GetValue(region), Cluster = parsed.GetValue(cluster), To = parsed.GetValue(To), Failover = true,
                    AcceptLoss = parsed.GetValue(acceptLoss), AcceptDuplicates = parsed.GetValue(duplicates) ? true : null,
                }.With(parsed),
                format,
                cancel));
    }

    internal static void Print(MoveList moves, string format) =>
        Output.Print(moves, MoveJson.Default.MoveList, format, Columns, moves.Moves.Select(Row));

    internal static async Task<int> MoveAsync(ControlClient client, MoveBody body, string format, CancellationToken cancel)
    {
        await Differences.OfMoveAsync(client, body, cancel).ConfigureAwait(false);
        var (moves, code) = await BeginAsync(client, body, cancel).ConfigureAwait(false);
        Print(moves, format);
        Explain(moves);
        foreach (var topic in moves.Staying ?? [])
        {
            var region = body.From ?? "its region";

            // A region that is down cannot count its records again.
            var count = topic.Records is { } records ? $" Records: {records}{(body.Failover ? " at the last count" : "")}." : "";
            Output.Say($"{topic.Tenant}.{topic.Topic}: stays in {region}, because it has no mirror. "
                + $"It cannot be used while {region} is down.{count}");
        }

        Array.ForEach(moves.Unknown ?? [], static unknown => Output.Say($"Not known: {unknown}"));
        var (done, refused) = (moves.Moves.Count(m => m.State == "done"), moves.Moves.Count(m => m.State == "refused"));
        if (refused > 0)
        {
            Output.Say($"fed: {done} moved, {moves.Moves.Length - done - refused} still moving, {refused} not moved. "
                + "Nothing is moved back. Run the command again for the rest.");
        }

        return code == ExitCode.Partial && Array.Exists(moves.Moves, m => m.State == "refused") ? ExitCode.Conflict : code;
    }

    /// <summary>`fed moves`.</summary>
    public static Command BuildList()
    {
        var tenant = new Option<string?>("--tenant") { Description = "The tenant that owns the topics (default: all tenants)" };
        return new Command("moves", "Moves in progress, how long slow ones took, and records that are missing after failovers")
            {
                tenant, ForkCommands.BuildReconcile(), ForkCommands.BuildDiscard(), BuildClose(),
            }
            .Does(async (client, parsed, format, cancel) =>
            {
                var (moves, code) = await client.SendAsync(MoveCalls.List(parsed.GetValue(tenant), evidence: true), cancel)
                    .ConfigureAwait(false);
                Print(moves, format);
                Output.SayIfEmpty(parsed, moves.Moves, "No home is moving, and no topic got its home by a failover.");
                Explain(moves);
                foreach (var fork in (moves.Forks ?? []).Where(fork => fork.State != "lost" && !Array.Exists(moves.Moves, move =>
                    (move.Tenant, move.Fork) == (fork.Tenant, fork.Fork) && move.Loss is "kept" or "reconciled")))
                {
                    var records = fork.State == "reconciled" ? "records" : "records that the home lacks";
                    Output.Say($"{fork.Tenant}.{fork.Topic}: {fork.Region} still keeps {fork.Records} {records} as fork {fork.Fork}"
                        + (fork.State == "kept" ? "" : $" ({fork.State})"));
                }

                return code;
            });
    }

    private static Task<int> LeaveAsync(ControlClient client, ParseResult parsed, MoveBody body, string format, CancellationToken cancel)
    {
        body = body with { Tenant = parsed.GetValue(OnlyTenant) };
        if (body is { Tenant: not null, Cluster: not null })
        {
            throw new CliException("a tenant is on one cluster of a region: use --tenant or --cluster", ExitCode.Usage);
        }

        return (parsed.GetValue(WithClients), parsed.GetValue(NoClients)) switch
        {
            (true, true) => throw new CliException("use --clients or --no-clients, not both", ExitCode.Usage),
            (true, _) => Clients.SwitchRun.WithHomesAsync(client, body, parsed, format, cancel),
            (_, true) => MoveAsync(client, body, format, cancel),
            _ => Clients.SwitchRun.AfterHomesAsync(client, body, parsed, format, cancel),
        };
    }

    /// <summary>The region may be lost, or the request may time out, after some homes have moved.</summary>
    private static async Task<ControlAnswer<MoveList>> BeginAsync(ControlClient client, MoveBody body, CancellationToken cancel)
    {
        try
        {
            return await client.SendAsync(MoveCalls.Begin(body), cancel).ConfigureAwait(false);
        }
        catch (CliException e) when (e.ExitCode == ExitCode.Unreachable)
        {
            Output.Say("Moves that have begun continue. `fed moves` shows them, and `fed topic list` the present homes.");
            throw;
        }
    }

    /// <summary>`fed moves close`.</summary>
    private static Command BuildClose()
    {
        var name = new Argument<string>("topic") { Description = "The topic that may lack records" };
        var region = new Option<string>("--region") { Description = "The region that had them, as `fed moves` shows it under FROM", Required = true };
        var tenant = new Option<string?>("--tenant") { Description = "The tenant that owns the topic (default: demo)" };
        return new Command("close", "Accepts that the records in a loss report are missing. Deletes nothing: if the region returns with them, it still keeps them") { name, region, tenant }
            .Does(async (client, parsed, format, cancel) =>
            {
                var (topic, lost) = (parsed.GetValue(name)!, parsed.GetValue(region)!);
                var (moves, code) = await client.SendAsync(MoveCalls.CloseLoss(topic, lost, parsed.GetValue(tenant)), cancel)
                    .ConfigureAwait(false);
                Output.Say($"the loss report of {topic} about {lost} is closed");
                if (format == Output.Json)
                {
                    Output.PrintJson(moves, MoveJson.Default.MoveList, parsed.InvocationConfiguration.Output);
                }

                return code;
            });
    }

    /// <summary>Prints which records a failover left out, and how that is known.</summary>
    private static void Explain(MoveList moves)
    {
        foreach (var m in moves.Moves.Where(m => m is { Cause: not null, State: not "altering" }))
        {
            var restore = $"{(m.State == "done" ? "has copied" : "copies")} back the records that its mirrors have, if any";
            Output.Say($"{m.Tenant}.{m.Topic}: {m.To} {(m.From == m.To ? restore : "became the home by itself")}, because {m.Cause}.");
        }

        foreach (var region in moves.Moves.Where(static m => m is { Loss: "none", Evidence: "return" }).Select(static m => m.From).Distinct())
        {
            Output.Say($"none found: {region} has returned, and its disks have no further records. If they are from a backup, records that it acknowledged later may be missing.");
        }

        foreach (var m in moves.Moves.Where(static m => m.Loss == "none"))
        {
            Array.ForEach(m.Unknown ?? [], unknown => Output.Say($"{m.Tenant}.{m.Topic}: not known: {unknown}"));
        }

        foreach (var m in moves.Moves.Where(LossText.LacksRecords))
        {
            Output.Say($"{m.Tenant}.{m.Topic}: {LossText.Explain(m)}");
            foreach (var range in m.AtRisk ?? [])
            {
                Output.Say($"  partition {range.Partition}: {LossText.Offsets(m, range)}");
            }

            foreach (var unknown in m.Unknown ?? [])
            {
                Output.Say($"  Not known: {unknown}");
            }
        }
    }

    private static string[] Row(MoveResource m) =>
    [
        m.Tenant, m.Topic, m.From, m.To, m.Reason is null ? m.State : $"{m.State}: {m.Reason}", m.TookMs is { } took ? LossText.Duration(took) : "-",
        m.Loss switch { null => "-", "none" when m.Evidence == "return" => "none found", "kept" => $"{m.AtRisk!.Sum(r => r.To - r.From)}, kept in {m.From}", var loss => loss },
    ];
}

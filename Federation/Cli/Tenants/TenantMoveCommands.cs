using System.CommandLine;
using System.CommandLine.Parsing;
using Federation.Cli.Records;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>`fed tenant move`, `moves` and `clean-up`. The regions do the work, so ending a command ends no move.</summary>
internal static class TenantMoveCommands
{
    // A control node that is replaced answers again within this many looks.
    private const int MaxFailedLooks = 150;
    private const int MaxStuckLooks = 50;

    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(200);
    private static readonly string[] Columns = ["TENANT", "REGION", "FROM", "TO", "STATE", "TOPICS", "RECORDS", "LEFT", "WRITES-HELD"];
    private static readonly Argument<string> Name = new("name") { Description = "The tenant" };
    private static readonly Option<bool> Replace = new("--replace") { Description = "First delete the old copy that an earlier move has left on the target" };
    private static readonly Option<bool> KeepOld = new("--keep-old") { Description = "Keep the old copy on this product's brokers. One on Apache Kafka is always kept" };
    private static readonly Option<bool> Abort = new("--abort-transactions") { Description = "Abort transactions that stay open for half of --max-pause, which fences their producers" };
    private static readonly Option<long?> CommitWait = Time("--commit-wait", "How long consumers get no records at most, to commit before the switch and to join again after it (default: 6s)");
    private static readonly Option<long?> MaxPause = Time("--max-pause", "If the switch takes longer, writes continue on the old cluster, and the move tries again (default: 5s)");
    private static readonly Option<long?> Watch = Time("--watch", "How long the old cluster must stay unchanged while writes are held, to notice clients that bypass the gateways (default: 500ms)");
    private static readonly Option<bool> ReplaceOutdated = new("--replace-outdated")
    {
        Description = "In a move back to Apache Kafka, delete those old topics that cannot be continued",
    };

    private static readonly Option<bool> TargetDefaults = new("--target-defaults")
    {
        Description = "Use the target's auto.create.topics.enable and num.partitions instead of the tenant's present ones",
    };

    private static readonly Option[] Options = [Replace, ReplaceOutdated, KeepOld, TargetDefaults, Abort, CommitWait, MaxPause, Watch];

    /// <summary>Adds the options of moves to a command.</summary>
    public static Command WithOptions(Command command)
    {
        Array.ForEach(Options, command.Add);
        return command;
    }

    public static bool HasOptions(ParseResult parsed) => Array.Exists(Options, option => parsed.GetResult(option) is { Implicit: false });

    public static Command BuildMove()
    {
        var to = new Option<string?>("--to-cluster") { Description = "The cluster to move to", CustomParser = RegionNames.Read };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only check both clusters, and say what would differ" };
        var undo = new Option<bool>("--cancel") { Description = "Leave the tenant where it is, and delete the copies on the target" };
        var takeOver = new Option<bool>("--take-over")
        {
            Description = "After a loss: continue with the topics that the target already has. Nothing is copied or deleted",
        };
        var noWait = new Option<bool>("--no-wait") { Description = "Return when the move has begun" };
        var command = new Command("move", "Moves a tenant to another cluster of a region while its applications run, with identical offsets") { Name, to, dryRun, undo, noWait };
        command.Add(takeOver);
        return WithOptions(command).Does(async (client, parsed, format, cancel) =>
        {
            var (tenant, cluster, isUndone) = (parsed.GetValue(Name)!, parsed.GetValue(to), parsed.GetValue(undo));
            if (isUndone ? HasOptions(parsed) || parsed.GetValue(dryRun) || parsed.GetValue(takeOver) : cluster is null)
            {
                throw new CliException(isUndone ? "--cancel takes only --to-cluster and --no-wait" : "name the target with --to-cluster; `fed cluster list` shows the clusters", ExitCode.Usage);
            }

            var body = new MoveTenantBody
            {
                Cluster = cluster, DryRun = parsed.GetValue(dryRun), TakeOver = parsed.GetValue(takeOver) ? true : null,
            };
            var move = isUndone
                ? (await client.SendAsync(TenantMoveCalls.Cancel(tenant, cluster), cancel).ConfigureAwait(false)).Value
                : await BeginAsync(client, parsed, tenant, body, cancel).ConfigureAwait(false);
            var isUnfinished = IsUnfinishedTakeOver(body, move);
            move = parsed.GetValue(noWait) || parsed.GetValue(dryRun) || isUnfinished ? move
                : await FollowAsync(client, parsed, move, cancel).ConfigureAwait(false);
            Output.Print(move, TenantMoveJson.Default.TenantMoveResource, format, Columns, [Row(move)], parsed.InvocationConfiguration.Output);
            return isUnfinished ? ExitCode.Partial : move.State == "cancelled" && !isUndone ? ExitCode.Conflict : ExitCode.Ok;
        });
    }

    public static Command BuildList()
    {
        var name = new Argument<string?>("name") { Description = "Only this tenant", Arity = ArgumentArity.ZeroOrOne };
        return new Command("moves", "The running and the last moves of tenants, and what they have left on clusters") { name }.Does(async (client, parsed, format, cancel) =>
        {
            var list = await ListAsync(client, parsed.GetValue(name), cancel).ConfigureAwait(false);
            Output.Print(list, TenantMoveJson.Default.TenantMoveList, format, Columns, list.Moves.Select(Row), parsed.InvocationConfiguration.Output, keepsTenant: true);
            Output.SayIfEmpty(parsed, list.Moves, "No tenant has moved. `fed tenant move NAME --to-cluster CLUSTER` moves one.");
            foreach (var remark in list.Moves.Where(static move => move.Problem is not null).Select(static move => $"tenant {move.Tenant}: {move.Problem}").Concat(list.OldCopies.Select(Remark)))
            {
                Say(parsed, $"fed: {remark}");
            }

            return ExitCode.Ok;
        });
    }

    public static Command BuildCleanUp()
    {
        var cluster = new Option<string?>("--cluster") { Description = "The cluster that the tenant has left", CustomParser = RegionNames.Read, Required = true };
        var acceptLoss = new Option<bool>("--accept-loss") { Description = "Also if clients have written or committed there since the switch" };
        return new Command("clean-up", "Deletes the topics and groups that a tenant's move has left on a cluster")
        {
            Name, cluster, acceptLoss, NoWayBack.Option,
        }.Does(async (client, parsed, format, cancel) =>
        {
            var (tenant, from) = (parsed.GetValue(Name)!, parsed.GetValue(cluster)!);
            var call = TenantMoveCalls.DeleteOldCopy(tenant, from, parsed.GetValue(acceptLoss), parsed.GetValue(NoWayBack.Option));
            var (list, _) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            for (var stuck = 0; Array.Find(list.OldCopies, old => old.Cluster == from) is { } left; list = await ListAsync(client, tenant, cancel).ConfigureAwait(false))
            {
                var isRefused = left.State is "in-use" or "last-copy";
                if (isRefused || (left.Problem is not null && ++stuck > MaxStuckLooks))
                {
                    throw isRefused ? new CliException(left.Problem!, ExitCode.Conflict)
                        : new CliException($"{left.Problem}. The region keeps trying", ExitCode.Unreachable);
                }

                await Task.Delay(LookAgainAfter, cancel).ConfigureAwait(false);
            }

            Output.Print(list, TenantMoveJson.Default.TenantMoveList, format, ["TENANT", "CLUSTER", "OLD-COPY"], [[tenant, from, "deleted"]], parsed.InvocationConfiguration.Output);
            return ExitCode.Ok;
        });
    }

    /// <summary>Moves tenants off a cluster. One that is refused stays there, and the others still move. Returns the exit code.</summary>
    public static async Task<int> MoveAllAsync(ControlClient client, ParseResult parsed, string cluster, string[] tenants, CancellationToken cancel)
    {
        var code = ExitCode.Ok;
        foreach (var tenant in tenants)
        {
            try
            {
                var move = await BeginAsync(client, parsed, tenant, new() { From = cluster }, cancel).ConfigureAwait(false);
                code = (await FollowAsync(client, parsed, move, cancel).ConfigureAwait(false)).State == "done" ? code : ExitCode.Conflict;
            }
            catch (CliException e) when (e.ExitCode is ExitCode.Conflict or ExitCode.NotFound)
            {
                Say(parsed, $"fed: tenant {tenant} is not moved: {e.Message}");
                code = ExitCode.Conflict;
            }
        }

        return code;
    }

    internal static Option<long?> Time(string name, string description) => new(name) { Description = description, CustomParser = ReadMs };

    private static long? ReadMs(ArgumentResult argument)
    {
        if (!Durations.TryParse(argument.Tokens is [var token] ? token.Value : "", out var ms, out var why))
        {
            argument.AddError($"{(argument.Parent as OptionResult)?.Option.Name}: {why}");
        }

        return ms;
    }

    private static async Task<TenantMoveList> ListAsync(ControlClient client, string? tenant, CancellationToken cancel) =>
        (await client.SendAsync(TenantMoveCalls.List(tenant), cancel).ConfigureAwait(false)).Value;

    /// <summary>The region waits for a take-over before it answers.</summary>
    private static bool IsUnfinishedTakeOver(MoveTenantBody body, TenantMoveResource move) =>
        body is { TakeOver: true, DryRun: false } && move.State != "done";

    /// <summary>Says what will differ before anything is changed.</summary>
    private static async Task<TenantMoveResource> BeginAsync(ControlClient client, ParseResult parsed, string tenant, MoveTenantBody wanted, CancellationToken cancel)
    {
        var body = wanted with
        {
            TargetDefaults = parsed.GetValue(TargetDefaults) ? true : null,
            Replace = parsed.GetValue(Replace), KeepOld = parsed.GetValue(KeepOld), AbortTransactions = parsed.GetValue(Abort),
            ReplaceOutdated = parsed.GetValue(ReplaceOutdated) ? true : null,
            CommitWaitMs = parsed.GetValue(CommitWait), MaxPauseMs = parsed.GetValue(MaxPause), WatchMs = parsed.GetValue(Watch),
        };
        async Task<TenantMoveResource> PostAsync(MoveTenantBody one) =>
            (await client.SendAsync(TenantMoveCalls.Begin(tenant, one), cancel).ConfigureAwait(false)).Value;

        var plan = await PostAsync(body with { DryRun = true }).ConfigureAwait(false);
        Array.ForEach(plan.Notes ?? [], note => Say(parsed, $"fed: {note}"));
        var move = body.DryRun || plan.Number is not null ? plan : await PostAsync(body with { Cluster = plan.To, From = null }).ConfigureAwait(false);
        if (move.State == "done")
        {
            return move;
        }

        Say(parsed, move.Number is null ? $"tenant {tenant} can move to {move.To}; nothing was changed"
            : IsUnfinishedTakeOver(body, move) ? $"fed: {move.Problem}"
            : $"tenant {tenant} is moving from {move.From} to {move.To}, also if this command ends. `fed tenant move {tenant} --cancel` stops that");
        return move;
    }

    /// <summary>Shows the progress until the move has ended.</summary>
    private static async Task<TenantMoveResource> FollowAsync(ControlClient client, ParseResult parsed, TenantMoveResource move, CancellationToken cancel)
    {
        (double?, string) Progress() => move is { State: "copying", Records: > 0 and var all, LeftRecords: { } left }
            ? (1 - ((double)left / all), $"{left:N0} of {all:N0} records are left") : (null, move.State);
        ProgressBar? Bar() => Console.IsErrorRedirected ? null : new(Console.Error, Progress);

        var (bar, said) = (Bar(), new HashSet<string>(StringComparer.Ordinal));
        try
        {
            for (var failed = 0; move.State is not ("done" or "cancelled"); await Task.Delay(LookAgainAfter, cancel).ConfigureAwait(false))
            {
                try
                {
                    var now = Array.Find((await ListAsync(client, move.Tenant, cancel).ConfigureAwait(false)).Moves, one => one.Region == move.Region);
                    (move, failed) = (now?.Number == move.Number ? now! with { Topics = now.Topics ?? move.Topics, Records = now.Records ?? move.Records }
                        : throw new CliException($"tenant {move.Tenant} has another move by now; see `fed tenant moves`", ExitCode.Conflict), 0);
                }
                catch (CliException e) when (e.ExitCode == ExitCode.Unreachable && ++failed < MaxFailedLooks)
                {
                    move = move with { Problem = e.Message };
                }

                // Without a terminal, each tenth and each phase gets a line.
                var step = bar is not null || move.State is "done" or "cancelled" ? null : Progress().Item1 is { } part ? $"copying: {(int)(part * 10) * 10}%" : move.State;
                var waits = move is { State: not ("cancelled" or "done"), Problem: { } problem } ? $"fed: the move waits: {problem}" : null;
                var notes = failed > 0 ? [] : Array.ConvertAll(move.Notes ?? [], static note => $"fed: {note}");
                foreach (var line in new[] { step, waits }.OfType<string>().Concat(notes).Where(said.Add))
                {
                    bar?.Dispose();
                    Say(parsed, line);
                    bar = Bar();
                }
            }
        }
        finally
        {
            bar?.Dispose();
        }

        var remark = move.Problem is null ? "" : $": {move.Problem}";
        Say(parsed, move.State == "done" ? $"tenant {move.Tenant} is on cluster {move.To}{remark}"
            : $"the move is cancelled{remark}. Tenant {move.Tenant} stays on {move.From}");
        return move;
    }

    private static string Remark(OldCopyResource old) => old.Problem ?? $"{old.Cluster} still has {old.Topics} old topic(s) of tenant {old.Tenant}"
        + (old.State == "kept" ? $"; `fed tenant clean-up {old.Tenant} --cluster {old.Cluster}` deletes them" : ", which are being deleted");

    private static string[] Row(TenantMoveResource move) =>
    [
        move.Tenant, move.Region, move.From, move.To, move.State, $"{(object?)move.Topics ?? "-"}", $"{(object?)move.Records ?? "-"}", $"{(object?)move.LeftRecords ?? "-"}",
        move.HeldMs is { } ms ? $"{ms} ms" : "-",
    ];

    /// <summary>Brokers' error messages and clients' names are passed on, so they are made safe for terminals.</summary>
    private static void Say(ParseResult parsed, string text) => parsed.InvocationConfiguration.Error.WriteLine(TerminalText.Of(text));
}

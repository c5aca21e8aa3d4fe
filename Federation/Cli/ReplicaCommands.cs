using System.CommandLine;
using System.Globalization;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed cluster balance` and `fed topic reassign`: which brokers of a region have the replicas.</summary>
internal static class ReplicaCommands
{
    private const long BytesPerMegabyte = 1_000_000;
    private const int MovesAtOnce = 1000;
    private const int MaxAttempts = 10;
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromSeconds(1);
    private static readonly string[] Columns = ["PARTITION", "REPLICAS", "ADDED", "REMOVED"];

    private static readonly Option<int?> Replicas = new("--replicas")
    {
        Description = "The new number of replicas of each partition (default: it does not change)",
        CustomParser = NumberOption.ReadIfSaid,
    };
    private static readonly Option<bool> DryRun = new("--dry-run") { Description = "Only show what would move" };
    private static readonly Option<bool> Cancel = new("--cancel") { Description = "Cancel the moves in progress; the replicas stay where they were" };

    /// <summary>`fed cluster balance`.</summary>
    public static Command BuildBalance()
    {
        var without = BrokerList("--without", "Brokers that lose all replicas, for example before you remove them, separated by commas");
        var minInSync = new Option<int?>("--min-insync-replicas")
        {
            Description = "When all replicas have moved, set the cluster's min.insync.replicas to this. Use it after growing from one broker",
            CustomParser = NumberOption.ReadIfSaid,
        };
        return new Command("balance", "Moves replicas until the brokers have about equally many bytes, and spreads the leaders")
        {
            ClusterCommands.Cluster, without, Replicas, minInSync, DryRun, Cancel,
        }.Does(async (client, parsed, format, cancel) =>
        {
            var minimum = parsed.GetValue(minInSync);
            if (minimum is not null && (!(minimum >= 1 && minimum <= parsed.GetValue(Replicas)) || parsed.GetValue(Cancel)))
            {
                throw new CliException("--min-insync-replicas needs --replicas, takes 1 to that number, and cannot be used with --cancel", ExitCode.Usage);
            }

            var cluster = parsed.GetValue(ClusterCommands.Cluster);
            var code = await RunAsync(client, parsed, new MoveReplicasBody { Without = parsed.GetValue(without) }, cluster, format, cancel).ConfigureAwait(false);
            if (minimum is not null && !parsed.GetValue(DryRun))
            {
                await client.SendAsync(ClusterCalls.SetMinInSync(minimum.Value, cluster), cancel).ConfigureAwait(false);
                Output.Say($"Writes with acks=all wait for {minimum} replicas, unless their topic has a min.insync.replicas of its own.");
            }

            return code;
        });
    }

    /// <summary>`fed topic reassign`.</summary>
    public static Command BuildReassign(Argument<string> name, Option<string?> tenant)
    {
        var brokers = BrokerList("--brokers", "The brokers that have the replicas afterwards, separated by commas (default: all)");
        return new Command("reassign", "Spreads a topic's replicas evenly over brokers of the region, or changes their number")
        {
            name, tenant, brokers, Replicas, DryRun, Cancel,
        }.Does((client, parsed, format, cancel) => RunAsync(
            client,
            parsed,
            new MoveReplicasBody
            {
                Topic = parsed.GetValue(name),
                Tenant = parsed.GetValue(tenant),
                Brokers = parsed.GetValue(brokers) is { Length: > 0 } chosen ? chosen : null,
            },
            cluster: null,
            format,
            cancel));
    }

    /// <summary>Says how much the moves still have to copy.</summary>
    public static string Left(IReadOnlyCollection<ReplicaMove> moves) => moves.Any(static move => move.LeftBytes is null)
        ? "an unknown number of bytes left"
        : $"{Megabytes(moves.Sum(static move => move.LeftBytes!.Value))} MB left";

    private static string Megabytes(long bytes) => ((double)bytes / BytesPerMegabyte).ToString("#,0.#", CultureInfo.InvariantCulture);

    private static void SayBytes(ReplicaMoveList planned)
    {
        if (planned.Brokers is not { Length: > 0 } brokers)
        {
            return;
        }

        string Range(Func<BrokerBytes, long> bytes) => $"{Megabytes(brokers.Min(bytes))} to {Megabytes(brokers.Max(bytes))} MB";
        Output.Say($"The brokers have {Range(static broker => broker.Bytes)}.");
        if (planned.Moves.Sum(static move => move.LeftBytes ?? 0) is > 0 and var copied)
        {
            Output.Say($"The moves copy {Megabytes(copied)} MB. Then the brokers have {Range(static broker => broker.PlannedBytes)}.");
        }
    }

    private static async Task<int> RunAsync(ControlClient client, ParseResult parsed, MoveReplicasBody body, string? cluster, string format, CancellationToken cancel)
    {
        var tenant = body.Topic is null ? null : body.Tenant;
        var describe = ClusterCalls.Describe(body.Topic, tenant, cluster);
        var to = parsed.InvocationConfiguration.Output;
        if (parsed.GetValue(Cancel))
        {
            var (cancelled, _) = await client.SendAsync(ClusterCalls.CancelMoves(body.Topic, tenant, cluster), cancel)
                .ConfigureAwait(false);
            Print(cancelled, format, to);
            Output.Say($"{cancelled.Moves.Length} moves are cancelled");
            return ExitCode.Ok;
        }

        body = body with { Replicas = parsed.GetValue(Replicas), DryRun = parsed.GetValue(DryRun) };
        var planned = await BeginAsync(client, body, cluster, cancel).ConfigureAwait(false);
        Print(planned, format, to);
        SayBytes(planned);
        if (body.DryRun)
        {
            return ExitCode.Ok;
        }

        if (planned.Moves.Length > 0)
        {
            Output.Say(planned.Begun is { } atOnce
                ? $"The cluster moves the replicas of {atOnce} partitions at a time. After Ctrl+C, run the command again to continue."
                : "The cluster moves the replicas. Ctrl+C ends only this display; `fed cluster status` shows the progress.");
        }

        for (var moved = 0; planned.Moves.Length > 0;)
        {
            await UntilMovedAsync(client, describe, planned, moved, cancel).ConfigureAwait(false);
            if (planned.Begun is not { } begun)
            {
                break;
            }

            var left = await BeginAsync(client, body with { DryRun = true }, cluster, cancel).ConfigureAwait(false);
            if (WereCancelled(planned.Moves.Take(begun), left.Moves))
            {
                throw new CliException("the moves were cancelled, so no others begin; run the command again to continue", ExitCode.Conflict);
            }

            moved += begun;
            planned = await BeginAsync(client, body, cluster, cancel).ConfigureAwait(false);
        }

        await client.SendAsync(ClusterCalls.ElectLeaders(body.Topic, tenant, cluster), cancel).ConfigureAwait(false);
        Output.Say(planned.Brokers is null
            ? "Replicas and leaders are evenly spread."
            : "Replicas and leaders are evenly spread, as far as racks and the sizes of partitions allow.");
        return ExitCode.Ok;
    }

    /// <summary>Whether moves that had begun were cancelled: then a partition still has to get or lose the same replica.</summary>
    private static bool WereCancelled(IEnumerable<ReplicaMove> begun, IEnumerable<ReplicaMove> left)
    {
        return begun.SelectMany(Changes).Intersect(left.SelectMany(Changes)).Any();

        static IEnumerable<(string Topic, int Partition, int Broker, bool IsAdded)> Changes(ReplicaMove move) =>
            move.Adding.Select(broker => (move.Topic, move.Partition, broker, true)).Concat(move.Removing.Select(broker => (move.Topic, move.Partition, broker, false)));
    }

    /// <summary>Begins the moves, but not so many that the cluster takes too long to accept them.</summary>
    private static async Task<ReplicaMoveList> BeginAsync(ControlClient client, MoveReplicasBody body, string? cluster, CancellationToken cancel) =>
        (await client.SendAsync(ClusterCalls.MoveReplicas(body, MovesAtOnce, cluster), cancel).ConfigureAwait(false)).Value;

    /// <summary>Prints the progress until the moves that have begun are done. That takes as long as copying the replicas.</summary>
    /// <param name="before">How many partitions had moved before.</param>
    private static async Task UntilMovedAsync(
        ControlClient client, ControlCall<ClusterResource> describe, ReplicaMoveList planned, int before, CancellationToken cancel)
    {
        var said = "";
        var begun = planned.Begun ?? planned.Moves.Length;
        while (await MovesAsync(client, describe, cancel).ConfigureAwait(false) is { } moves)
        {
            var progress = $"{before + begun - moves.Length} of {before + planned.Moves.Length} partitions have moved"
                + (planned.Begun is null ? $", {Left(moves)}" : "");
            if (progress != said)
            {
                Output.Say(progress);
                said = progress;
            }

            await Task.Delay(LookAgainAfter, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>The moves in progress; null if there are none. A cluster that moves many replicas may not always answer in time.</summary>
    private static async Task<ReplicaMove[]?> MovesAsync(
        ControlClient client, ControlCall<ClusterResource> describe, CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return (await client.SendAsync(describe, cancel).ConfigureAwait(false)).Value.Moves;
            }
            catch (CliException e) when (e.ExitCode == ExitCode.Unreachable && attempt < MaxAttempts)
            {
                await Task.Delay(LookAgainAfter, cancel).ConfigureAwait(false);
            }
        }
    }

    private static void Print(ReplicaMoveList moves, string format, TextWriter to) => Output.Print(
        moves,
        ClusterJson.Default.ReplicaMoveList,
        format,
        Columns,
        moves.Moves.Select(static m => new[] { $"{m.Topic}-{m.Partition}", string.Join(',', m.Replicas), string.Join(',', m.Adding), string.Join(',', m.Removing) }),
        to);

    private static Option<int[]?> BrokerList(string name, string description) => new(name)
    {
        Description = description,
        CustomParser = argument =>
        {
            var ids = new List<int>();
            foreach (var text in argument.Tokens.SelectMany(static token => token.Value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)))
            {
                if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var id))
                {
                    argument.AddError($"{name} {text}: the ids of brokers are expected, as in 1,2,3");
                    break;
                }

                ids.Add(id);
            }

            return [.. ids];
        },
    };
}

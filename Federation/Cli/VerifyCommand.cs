using System.CommandLine;
using System.Diagnostics;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed mirror verify`: compares mirrors with their homes. One request runs for seconds only, so the command repeats it for the partitions that are incomplete.</summary>
internal static class VerifyCommand
{
    private const string Equal = "equal";
    private const string Differs = "differs";
    private const string Failed = "failed";
    private const string Incomplete = "incomplete";
    private const int DefaultSeconds = 600;

    // Keeps a request below the limit for bodies.
    private const int MaxRanges = 1000;

    public static Command Build()
    {
        var topic = new Argument<string?>("topic") { Description = "The topic (default: all topics with a mirror)", Arity = ArgumentArity.ZeroOrOne };
        var tenant = new Option<string?>("--tenant") { Description = "The tenant that owns the topic (default: demo; without a topic, all tenants)" };
        var megabytes = new Option<int?>("--max-mb") { Description = "Stop when the regions have read about this many megabytes (default: no limit)", CustomParser = NumberOption.ReadIfSaid };
        var seconds = new Option<long?>("--max-seconds") { Description = $"Stop after this time, as 5m or a number of seconds (default: {DefaultSeconds})", CustomParser = NumberOption.ReadSeconds };
        return new Command("verify", "Compares mirrors with their homes, and finds the first offset that differs. Ends with 9 if one does") { topic, tenant, megabytes, seconds }
            .Does(async (client, parsed, format, cancel) =>
            {
                if (parsed.GetValue(megabytes) <= 0 || parsed.GetValue(seconds) <= 0)
                {
                    throw new CliException("--max-mb and --max-seconds must be at least 1", ExitCode.Usage);
                }

                var first = new VerifyBody { Topic = parsed.GetValue(topic), Tenant = parsed.GetValue(tenant), MaxBytes = parsed.GetValue(megabytes) * 1_000_000L };
                var partitions = await CompareAsync(client, first, (parsed.GetValue(seconds) ?? DefaultSeconds) * 1000L, cancel).ConfigureAwait(false);
                Output.Print(new VerifyResult(partitions), VerifyJson.Default.VerifyResult, format,
                    ["TENANT", "TOPIC", "FROM", "TO", "STATE", "EQUAL", "BEHIND", "ERROR"],
                    partitions.GroupBy(static p => (p.Tenant, p.Topic, p.Region)).Select(static mirror => Row([.. mirror])));
                Output.SayIfEmpty(parsed, partitions, "No topic has a mirror.");
                if (format == Output.Table)
                {
                    Explain(partitions);
                }

                return StateOf(partitions) switch { Differs => ExitCode.Unhealthy, Failed => ExitCode.Unreachable, Incomplete => ExitCode.Partial, _ => ExitCode.Ok };
            });
    }

    private static async Task<VerifiedPartition[]> CompareAsync(ControlClient client, VerifyBody first, long limitMs, CancellationToken cancel)
    {
        var watch = Stopwatch.StartNew();
        async Task<VerifiedPartition[]> AskAsync(VerifyBody body) =>
            (await client.SendAsync(
            MirrorCalls.Verify(body with { TimeoutMs = (int)Math.Clamp(limitMs - watch.ElapsedMilliseconds, 1, VerifyBody.MaxTimeoutMs) }),
            cancel).ConfigureAwait(false)).Value.Partitions;

        var all = await AskAsync(first).ConfigureAwait(false);
        while (Enumerable.Range(0, all.Length).Where(at => all[at].State == Incomplete).Take(MaxRanges).ToList() is { Count: > 0 } open
            && watch.ElapsedMilliseconds < limitMs && first.MaxBytes - all.Sum(static p => p.ReadBytes) is (null or > 0) and var bytes)
        {
            VerifyRange[] ranges = [.. open.Select(at => all[at]).Select(static p => new VerifyRange(p.Tenant, p.Topic, p.Region, p.Partition, p.Next, p.To))];
            foreach (var (at, more) in open.Zip(await AskAsync(new() { Ranges = ranges, MaxBytes = bytes }).ConfigureAwait(false)))
            {
                var before = all[at];
                all[at] = more with { From = before.Next > before.From ? before.From : more.From, Skipped = before.Skipped + more.Skipped, ReadBytes = before.ReadBytes + more.ReadBytes };
            }
        }

        return all;
    }

    /// <summary>The worst state.</summary>
    private static string StateOf(IReadOnlyList<VerifiedPartition> partitions) =>
        Array.Find([Differs, Failed], state => partitions.Any(p => p.State == state)) ?? (partitions.All(static p => p.State == Equal) ? Equal : Incomplete);

    private static string[] Row(List<VerifiedPartition> mirror)
    {
        var state = StateOf(mirror);
        var worst = mirror.FindAll(p => p.State == state && p.Reason is not null);

        // Every difference is needed for the repair. Failures usually have one cause.
        var reasons = state == Differs ? worst.Select(static p => $"partition {p.Partition}: {p.Reason}") : worst.Select(static p => p.Reason!).Distinct().Take(3);
        return
        [
            mirror[0].Tenant, mirror[0].Topic, mirror[0].Home, mirror[0].Region, state, $"{mirror.Sum(static p => p.Next - p.From)}", $"{mirror.Sum(static p => p.Behind)}",
            string.Join("; ", reasons),
        ];
    }

    private static void Explain(VerifiedPartition[] partitions)
    {
        if (partitions.Sum(static p => p.Skipped) is > 0 and var skipped)
        {
            Output.Say($"Batches that were not compared, because compaction has removed or rewritten them in one region: {skipped}.");
        }

        if (partitions.Count(static p => p.State == Incomplete) is > 0 and var incomplete)
        {
            Output.Say($"Partitions that were not compared to their end: {incomplete}. Raise --max-seconds or --max-mb.");
        }

        if (partitions.Any(static p => p.State == Differs))
        {
            Output.Say("Do not delete the topic: each region may have the only copy of some records. "
                + "See docs/runbooks/repair-a-mirror.md.");
        }
    }
}

using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed moves reconcile` and `fed moves discard`: what happens to the records that a failover left out of a topic.</summary>
internal static class ForkCommands
{
    private static readonly string[] Columns = ["TENANT", "FORK", "REGION", "STATE", "RECORDS", "APPENDED", "PRESENT"];

    /// <summary>`fed moves reconcile`.</summary>
    public static Command BuildReconcile()
    {
        var (fork, tenant) = (Fork(), Tenant());
        var transactions = new Option<bool>("--with-transactions")
        {
            Description = "Also if the fork has committed transactions. Use it only if no application has repeated them since the failover",
        };
        return new Command("reconcile", "After a failover, appends the records that the returned region has kept to their topic, without those that producers have sent again")
            {
                fork, tenant, transactions,
            }
            .Does(async (client, parsed, format, cancel) =>
            {
                var call = MoveCalls.ReconcileFork(parsed.GetValue(fork)!, parsed.GetValue(tenant), parsed.GetValue(transactions));
                var (result, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
                Print(result, parsed, format);
                return code;
            });
    }

    /// <summary>`fed moves discard`.</summary>
    public static Command BuildDiscard()
    {
        var (fork, tenant, yes) = (Fork(), Tenant(), new Option<bool>("--yes") { Description = "Do not ask" });
        return new Command("discard", "After a failover, deletes the records that the returned region has kept")
        {
            fork, tenant, yes, NoWayBack.Option,
        }.Does(async (client, parsed, format, cancel) =>
        {
            var name = parsed.GetValue(fork)!;
            if (!parsed.GetValue(yes) && !TopicCommands.IsSure(name, "discard", "its records for good"))
            {
                return ExitCode.Error;
            }

            var call = MoveCalls.DiscardFork(name, parsed.GetValue(tenant), parsed.GetValue(NoWayBack.Option));
            var (result, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            Print(result, parsed, format);
            return code;
        });
    }

    private static Argument<string> Fork() => new("fork") { Description = "The fork that has the records, as `fed moves` shows it" };

    private static Option<string?> Tenant() => new("--tenant") { Description = "The tenant that owns the topic (default: the one that has the fork)" };

    private static void Print(ForkResource f, ParseResult parsed, string format)
    {
        var (appended, present) = f.WasReconciled ? (0, f.Appended + f.Present) : (f.Appended, f.Present);
        string[] row = [f.Tenant, f.Fork, f.Region, f.State, $"{f.Records}", $"{appended}", $"{present}"];
        Output.Print(f, MoveJson.Default.ForkResource, format, Columns, [row], parsed.InvocationConfiguration.Output);
        if (f.WasReconciled)
        {
            parsed.InvocationConfiguration.Error.WriteLine(
                $"Nothing was appended now. An earlier command has reconciled this fork, and has appended {f.Appended} of its records.");
        }

        if (f.State is "reconciling" or "discarding")
        {
            Output.Say(f.State == "discarding" ? $"{f.Region} deletes the topic when it runs"
                : $"{f.PartitionsDone} of {f.Partitions} partitions are done. Run the command again to see the progress. If there is none, `fed status` says why");
        }
    }
}

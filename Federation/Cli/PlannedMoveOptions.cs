using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>The options that `fed topic move`, `fed bundle move` and `fed region drain` share, and some with `fed failover`.</summary>
internal static class PlannedMoveOptions
{
    private static readonly Option<bool> AcceptWait = new("--accept-wait")
    {
        Description = "Move even if the new home lacks many records or is unreachable; producers wait until it has them all",
    };

    private static readonly Option<long?> MaxPause = Tenants.TenantMoveCommands.Time(
        "--max-pause", "How long the move waits for open transactions, while new ones wait (default: 15s; 750ms if it may abort them)");

    private static readonly Option<bool> Abort = new("--abort-transactions")
    {
        Description = "Abort transactions that are still open after --max-pause, instead of refusing the move. Their records are lost",
    };

    public static Command WithMoveOptions(this Command command)
    {
        command.Options.Add(AcceptWait);
        return command.WithTransactionOptions();
    }

    /// <summary>A failover of a region that still answers is a planned move.</summary>
    public static Command WithTransactionOptions(this Command command)
    {
        Array.ForEach<Option>([MaxPause, Abort], command.Options.Add);
        return command;
    }

    /// <summary>Leaves out the options that are not given.</summary>
    public static MoveBody With(this MoveBody body, ParseResult parsed) => body with
    {
        AcceptWait = parsed.GetValue(AcceptWait) ? true : null,
        MaxPauseMs = parsed.GetValue(MaxPause),
        AbortTransactions = parsed.GetValue(Abort) ? true : null,
    };
}

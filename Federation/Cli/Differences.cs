using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>Prints which guarantees a change lacks, for example on Apache Kafka, before a command makes it.</summary>
internal static class Differences
{
    public static Task OfMirrorsAsync(ControlClient client, string? tenant, string[]? regions, CancellationToken cancel) =>
        regions is null or [] ? Task.CompletedTask : SayAsync(client, MirrorCalls.Differences(regions, tenant), cancel);

    /// <summary>A bundle has no topic on Apache Kafka, and the route cannot choose the topics of a failback.</summary>
    public static Task OfMoveAsync(ControlClient client, MoveBody move, CancellationToken cancel) =>
        move is { Bundle: not null } or { Back: true } ? Task.CompletedTask : SayAsync(client, MoveCalls.Differences(move), cancel);

    private static async Task SayAsync(ControlClient client, ControlCall<DifferenceList> call, CancellationToken cancel)
    {
        try
        {
            var (list, _) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            Array.ForEach(list.Differences ?? [], static difference => Output.Say($"fed: {difference}"));
        }
        catch (CliException e) when (e.ExitCode != ExitCode.Unreachable)
        {
            // If something is wrong with the command, the change itself says what.
        }
    }
}

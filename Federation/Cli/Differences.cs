using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>Prints which guarantees a change lacks on Apache Kafka, before a command makes it.</summary>
internal static class Differences
{
    public static Task OfMirrorsAsync(ControlClient client, string? tenant, string[]? regions, CancellationToken cancel) =>
        regions is null or [] ? Task.CompletedTask : SayAsync(client, tenant, regions.Select(static region => ("mirror", (string?)region)), cancel);

    /// <summary>A bundle has no topic on Apache Kafka.</summary>
    public static Task OfMoveAsync(ControlClient client, MoveBody move, CancellationToken cancel) => move.Bundle is not null ? Task.CompletedTask : SayAsync(
        client,
        move.Tenant,
        [.. (move.Topics ?? []).Select(static topic => ("topic", (string?)topic)), ("from", move.From), ("cluster", move.Cluster), ("to", move.To), ("failover", move.Failover ? "true" : null)],
        cancel);

    private static async Task SayAsync(ControlClient client, string? tenant, IEnumerable<(string Name, string? Value)> parameters, CancellationToken cancel)
    {
        var query = string.Join('&', parameters.Where(static one => one.Value is not null).Select(static one => $"{one.Name}={Uri.EscapeDataString(one.Value!)}"));
        try
        {
            var (list, _) = await client.GetAsync(ControlClient.OfTenant($"/v1/differences?{query}", tenant), MoveJson.Default.DifferenceList, cancel).ConfigureAwait(false);
            Array.ForEach(list.Differences ?? [], static difference => Output.Say($"fed: {difference}"));
        }
        catch (CliException e) when (e.ExitCode != ExitCode.Unreachable)
        {
            // Older regions lack the route. If something is wrong with the command, the change itself says what.
        }
    }
}

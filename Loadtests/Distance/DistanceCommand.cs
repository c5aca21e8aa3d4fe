using Loadtests.Bench;
using Loadtests.Scenarios;

namespace Loadtests.Distance;

/// <summary>`distance`: measures mirrors with delayed packets, in a new network for each column, and prints one table.</summary>
internal static class DistanceCommand
{
    private static readonly TimeSpan ColumnTimeout = TimeSpan.FromHours(1);

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = DistanceOptions.Parse(arguments);
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
        {
            throw new LoadException("distance needs Linux and root, because it creates network namespaces and tun devices");
        }

        // Each has the name of a row, and a cell.
        var cells = new List<string[]>();
        try
        {
            foreach (var (roundTripMs, loss) in options.Columns)
            {
                var (network, title) = (new DistantNetwork(), $"{roundTripMs} ms{(loss > 0 ? $", {loss} % loss" : "")}");
                Console.Error.WriteLine($"measuring at {title}");
                var code = await UntilInterrupted.RunAsync(network, async () =>
                {
                    var clients = await network.StartAsync(roundTripMs, loss, arguments).ConfigureAwait(false);
                    var lines = (await clients.EndAsync(ColumnTimeout).ConfigureAwait(false)).Trim().Split('\n');
                    cells.AddRange([["round trip", title], ["---", "---:"], .. lines.Select(static line => line.Split('\t'))]);
                    return 0;
                }).ConfigureAwait(false);
                if (code != 0)
                {
                    return code;
                }
            }

            return 0;
        }
        finally
        {
            // A column that fails does not lose the earlier ones.
            foreach (var row in cells.GroupBy(static cell => cell[0], static cell => cell[^1]))
            {
                Console.WriteLine($"| {row.Key} | {string.Join(" | ", row)} |");
            }
        }
    }
}

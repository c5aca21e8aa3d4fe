using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Standalone.Regions;
using Hosting;

namespace Federation.Standalone.Up;

/// <summary>What earlier runs of `fed up` have created in a data folder. Options that the user leaves out get these values.</summary>
/// <param name="Regions">In the order in which they were added.</param>
/// <param name="Clusters">The most clusters in a region.</param>
/// <param name="Brokers">The most brokers in a cluster.</param>
internal sealed record UpFolder(IReadOnlyList<string> Regions, int Clusters, int Brokers)
{
    private static readonly string[] UsualRegions = ["eu", "us"];

    /// <summary>The regions to start without --regions.</summary>
    public IReadOnlyList<string> DefaultRegions => Regions.Except(UsualRegions).Any() ? Regions : UsualRegions;

    public static UpFolder Read(string data)
    {
        if (ReadLedger(Path.Combine(data, "control")) is not { } ledger)
        {
            return new([], Clusters: 1, Brokers: 1);
        }

        // A removed cluster still has its folder, and one that runs elsewhere has none.
        string[] regions = [.. ledger.Regions.OrderBy(static region => region.Value).Select(static region => region.Key)];
        bool HasCluster(string name) => ledger.FindCluster(name) is not null && Directory.Exists(FurtherCluster.FolderIn(data, name));
        int Highest(int max, Func<string, int, bool> exists) =>
            Enumerable.Range(1, max).Last(number => number == 1 || regions.Any(region => exists(region, number)));
        return new(
            regions,
            Highest(UpCommand.MaxClusters, (region, number) => HasCluster($"{region}-{number}")),
            Highest(UpCommand.MaxBrokers, (region, number) => Directory.Exists(Path.Combine(data, region, $"broker-{number}"))));
    }

    /// <summary>The options that would start what the given ones leave out; empty if they start everything.</summary>
    public IEnumerable<string> OptionsMissingIn(UpOptions options)
    {
        var started = options.Regions.Select(static region => region.Name).ToList();
        if (Regions.Except(started).Any())
        {
            yield return $"--regions {string.Join(',', Regions.Union(started))}";
        }

        if (options.Clusters < Clusters)
        {
            yield return $"--clusters {Clusters}";
        }

        if (options.Brokers < Brokers)
        {
            yield return $"--brokers {Brokers}";
        }
    }

    private static FederationImage? ReadLedger(string folder)
    {
        try
        {
            return Directory.Exists(folder) ? ControlRecovery.Read(folder, node: "", Clock.System).Image : null;
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            // The start opens the ledger too, and reports the problem.
            return null;
        }
    }
}

namespace Tests.Harness;

/// <summary>A region of a <see cref="TestFederation"/>: its name, and the roles of each of its machines.</summary>
/// <param name="Machines">For each machine, its roles with blanks between them. Brokers and gateways are numbered in this order.</param>
internal sealed record RegionPlan(string Name, params string[] Machines)
{
    /// <summary>The roles of a region other than brokers and gateways.</summary>
    public const string Services = "control link registry http quota";

    /// <summary>The bootstrap brokers of a cluster that the test runs itself, separated by commas. Null: the machines with the role broker.</summary>
    public string? Cluster { get; init; }

    /// <summary>Further clusters of this product's brokers: their names, and how many machines each has. `StartAsync` of the federation adds them.</summary>
    public IReadOnlyList<(string Name, int Brokers)> FurtherClusters { get; init; } = [];

    /// <summary>The same region with one more cluster. Its machines follow the others.</summary>
    public RegionPlan WithCluster(string name, int brokers = 1) => this with { FurtherClusters = [.. FurtherClusters, (name, brokers)] };

    /// <summary>A region as in production: a machine for each broker, gateways on the first ones, and the other roles on the very first.</summary>
    public static RegionPlan Of(string name, int brokers = 3, int gateways = 2) => new(
        name,
        [.. Enumerable.Range(0, Math.Max(brokers, gateways)).Select(i => $"{(i < brokers ? "broker" : "")} {(i < gateways ? "gateway" : "")} {(i == 0 ? Services : "")}")]);

    /// <summary>A region of one machine, for tests in which whole regions fail.</summary>
    public static RegionPlan Single(string name) => Of(name, brokers: 1, gateways: 1);

    /// <summary>A region of one machine in front of a cluster that the test runs itself.</summary>
    public static RegionPlan On(string name, string cluster) => new(name, "gateway control link http") { Cluster = cluster };
}

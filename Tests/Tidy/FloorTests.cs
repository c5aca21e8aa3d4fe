using System.Xml.Linq;
using Xunit;

namespace Tests.Tidy;

/// <summary>Who may reference whom (ARCHITECTURE.md, Floors). A reference that is not listed here needs an argument, not an exception.</summary>
public class FloorTests
{
    private static readonly Dictionary<string, string[]> Allowed = new()
    {
        ["Kernel"] = [],
        ["Protocol.Generator"] = [],
        ["Protocol.Wire"] = ["Kernel", "Protocol.Generator"],
        ["Protocol.Contracts"] = ["Kernel"],
        ["Protocol.Transport"] = ["Kernel", "Protocol.Wire"],
        ["Protocol.Channels"] = ["Protocol.Transport"],
        ["Consensus"] = ["Kernel"],
        ["Hosting"] = ["Kernel", "Consensus", "Protocol.Transport"],
        ["Broker.Core"] = ["Kernel", "Protocol.Wire"],
        ["Federation.Core"] = ["Kernel", "Protocol.Wire"],
        ["SchemaRegistry.Core"] = ["Kernel"],
        ["QuotaService.Core"] = ["Kernel"],

        // Converts records by the schemas as the registry parses them, for the command line and for HTTP.
        ["SchemaRegistry.Serdes"] = ["SchemaRegistry.Core", "Protocol.Wire"],

        // Gateways and the quota service renew their leases with the same code.
        ["QuotaService.Holder"] = ["QuotaService.Core", "Hosting", "Protocol.Contracts"],
        ["QuotaService.Service"] = ["QuotaService.Core", "QuotaService.Holder", "Hosting", "Protocol.Contracts", "Kernel"],
        ["SchemaRegistry.Service"] = ["SchemaRegistry.Core", "Hosting", "Protocol.Transport", "Protocol.Contracts", "Protocol.Wire", "Kernel"],
        ["Broker.Stores"] = ["Hosting", "Kernel"],
        ["Broker.Node"] = ["Broker.Core", "Broker.Stores", "Hosting", "Protocol.Transport", "Protocol.Wire", "Kernel"],

        // Gateways, links and control nodes follow a region's clusters with the same code.
        ["Federation.Clusters"] = ["Federation.Core", "Hosting", "Protocol.Transport"],

        // A gateway holds quota leases. QuotaService.Core has the rules for both sides: the gateway that holds a lease, and the quota service that grants it.
        ["Federation.Gateway"] = ["Federation.Core", "Federation.Clusters", "QuotaService.Core", "QuotaService.Holder", "Hosting", "Protocol.Transport", "Protocol.Channels", "Protocol.Contracts", "Protocol.Wire", "Kernel"],

        // It is a Kafka client of the gateway, so it must not use the gateway's code.
        ["Federation.Bridge"] = ["Federation.Core", "SchemaRegistry.Serdes", "Hosting", "Protocol.Transport", "Protocol.Contracts"],
        ["Federation.Mirror"] = ["Federation.Core", "Federation.Clusters", "Hosting", "Protocol.Transport", "Protocol.Channels", "Protocol.Contracts", "Protocol.Wire", "Kernel"],
        ["Federation.Control"] = ["Federation.Core", "Federation.Clusters", "QuotaService.Core", "Hosting", "Protocol.Transport", "Protocol.Channels", "Protocol.Contracts", "Protocol.Wire", "Kernel"],

        // It uses only the public APIs.
        ["Federation.Console"] = ["Protocol.Contracts", "Kernel"],
        ["Federation.Standalone"] = ["Broker.Node", "Federation.Gateway", "Federation.Bridge", "Federation.Console", "Federation.Mirror", "Federation.Control", "SchemaRegistry.Service", "QuotaService.Service", "Hosting", "Protocol.Contracts"],

        // It reads sizes and rates as quotas do.
        ["Federation.Cli"] = ["Protocol.Contracts", "SchemaRegistry.Serdes", "QuotaService.Core", "Kernel"],

        // Puts both programs into one package.
        ["Federation.Tool"] = ["Federation.Standalone", "Federation.Cli", "Loadtests"],
        ["Loadtests"] = ["Protocol.Wire", "Protocol.Transport", "Protocol.Contracts", "QuotaService.Core", "Kernel"],

        // Benchmarks internal code of these projects, so it may reference them, as their tests do.
        ["Loadtests.Micro"] = ["Broker.Node", "Federation.Gateway"],
    };

    private static readonly string[] Pure = ["Kernel", "Protocol.Wire", "Protocol.Contracts", "Consensus", "Broker.Core", "Federation.Core", "SchemaRegistry.Core", "QuotaService.Core"];

    [Fact]
    public void Every_project_references_only_what_its_floor_allows()
    {
        foreach (var (name, path, project) in Projects().Where(p => !p.Name.StartsWith("Tests.", StringComparison.Ordinal)))
        {
            Assert.True(Allowed.ContainsKey(name), $"{path} is not in the list of floors");
            var references = project.Descendants("ProjectReference")
                .Select(r => Path.GetFileNameWithoutExtension(r.Attribute("Include")!.Value.Replace('\\', '/')));
            foreach (var reference in references)
            {
                Assert.True(Allowed[name].Contains(reference), $"{name} may not reference {reference}");
            }
        }
    }

    [Fact]
    public void Every_listed_project_exists() => Assert.Empty(Allowed.Keys.Except(Projects().Select(p => p.Name)));

    [Fact]
    public void Pure_projects_say_so_and_the_rule_stands()
    {
        foreach (var (name, path, project) in Projects())
        {
            var isPure = project.Descendants("Floor").Any(f => f.Value == "Pure");
            Assert.True(isPure == Pure.Contains(name), $"{path}: Floor is {(isPure ? "" : "not ")}Pure");
        }

        var targets = Repository.Read("Directory.Build.targets");
        Assert.Contains("BannedSymbols.Pure.txt", targets, StringComparison.Ordinal);
        Assert.Contains("RS0030", targets, StringComparison.Ordinal);
    }

    [Fact]
    public void Versions_are_exact()
    {
        var versions = XDocument.Parse(Repository.Read("Directory.Packages.props")).Descendants("PackageVersion").ToList();
        Assert.NotEmpty(versions);
        Assert.All(versions, v => Assert.Matches(@"^\[[^,\]]+\]$", v.Attribute("Version")!.Value));
    }

    private static IEnumerable<(string Name, string Path, XDocument Project)> Projects() =>
        Repository.Files(".csproj").Select(path => (Path.GetFileNameWithoutExtension(path), path, XDocument.Parse(Repository.Read(path))));
}

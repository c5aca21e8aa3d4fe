using System.Collections;
using System.Text.RegularExpressions;
using Federation.Cli.Machines;
using Federation.Standalone.Run;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Tests.Unit.Operations;

/// <summary>The machines of compose.regions.yml, each with its file in deploy/regions and its variables.</summary>
public sealed class ComposeFileTests : IDisposable
{
    private readonly DirectoryInfo _certs = Directory.CreateTempSubdirectory("compose-");

    [Theory]
    [InlineData("eu-west", 0)]
    [InlineData("us-east", 100)]
    [InlineData("ap-south", 200)]
    public void Each_machine_passes_the_check_advertises_its_published_ports_and_is_observed(string region, int portOffset)
    {
        var compose = new YamlStream();
        compose.Load(new MergingParser(new Parser(new StringReader(Regex.Replace(Read("compose.regions.yml"), @"\$\{\w+:-(\w+)\}", "$1")))));
        var services = compose.Documents[0].RootNode["services"];
        using var authority = DevelopmentAuthority.OpenOrCreate(_certs.FullName);
        foreach (var (i, machine) in new[] { region, $"{region}-2", $"{region}-3" }.Index())
        {
            Assert.Contains(machine, $"{services["certs"]["command"]}".Split(' '));
            authority.Issue(Path.Combine(_certs.FullName, machine), machine, TimeSpan.FromDays(365), "127.0.0.1");
            var variables = ((YamlMappingNode)services[machine]["environment"]).Children.ToDictionary(static variable => $"{variable.Key}", static variable => $"{variable.Value}");
            var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", Read($"deploy/regions/{region}/region.yaml"), new Hashtable(variables)));
            Assert.Empty(mistakes);

            var own = options!.Regions[0];
            Assert.Equal((machine, machine, i + 1, i), (options.Node, options.ControlName, own.Brokers[0].NodeId, own.Gateways[0].Number));
            Assert.Equal($"{machine}:8080", own.Addresses.HttpInside!.Authority);
            Assert.Equal($"127.0.0.1:{9092 + portOffset + (10 * i)}", own.Addresses.Kafka);
            Assert.Equal(
                [$"{own.Addresses.Kafka}:9092", $"{own.Addresses.SignIn!.Address}:9093", $"{own.Addresses.Http!.Authority}:8080", $"{own.Http!.Grpc!.Url.Authority}:8084"],
                ((YamlSequenceNode)services[machine]["ports"]).Select(static port => $"{port}"));
            Assert.Contains($"\"{machine}:{own.Metrics!.Bind.Port}\"", Read("deploy/observe/prometheus.yml"), StringComparison.Ordinal);
        }
    }

    public void Dispose() => _certs.Delete(recursive: true);

    private string Read(string path) => File.ReadAllText(Path.Combine(SourceTree.Root, path)).Replace(" /certs/", $" {_certs.FullName}/", StringComparison.Ordinal);
}

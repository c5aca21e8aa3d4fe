using System.Collections;
using System.Text.RegularExpressions;
using Federation.Standalone.Run;
using YamlDotNet.RepresentationModel;

namespace Tests.Unit.Operations;

/// <summary>The addresses that `fed tenant create` prints for the regions of compose.regions.yml are for clients on the host.</summary>
public sealed class ComposeAddressesTests
{
    [Theory]
    [InlineData("eu-west")]
    [InlineData("us-east")]
    [InlineData("ap-south")]
    public void The_HTTP_address_is_the_published_one(string region)
    {
        var compose = new YamlStream();
        compose.Load(new StringReader(Regex.Replace(File.ReadAllText(Path.Combine(SourceTree.Root, "compose.regions.yml")), @"\$\{\w+:-(\w+)\}", "$1")));
        var service = compose.Documents[0].RootNode["services"][region];
        var variables = ((YamlMappingNode)service["environment"]).Children.Where(static variable => !$"{variable.Key}".StartsWith("FED_GATEWAY_", StringComparison.Ordinal));
        var environment = new Hashtable(variables.ToDictionary(static variable => $"{variable.Key}", static variable => $"{variable.Value}"));
        var text = $"region: {region}\nhost: {region}\nbind: '*'\n" + "broker: {listeners: {internal: {security: open}}}";
        var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", text, environment));
        Assert.True(options is not null, string.Join('\n', mistakes));

        var addresses = options.Regions[0].Addresses;
        Assert.Contains($"{addresses.Http!.Authority}:8080", ((YamlSequenceNode)service["ports"]).Select(static port => $"{port}"));
        Assert.Equal($"{region}:8080", addresses.HttpInside!.Authority);
    }
}

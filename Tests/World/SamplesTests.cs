using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>The samples do what they say, as a newcomer runs them: from their files, against two regions.</summary>
[Collection(nameof(TwoRegions))]
public sealed class SamplesTests(TwoRegions world)
{
    [Theory]
    [InlineData("avro", "read: BA117 from LHR to JFK")]
    [InlineData("json", "read: order 4711 over 1250 cents", Explicit = true)]
    [InlineData("protobuf", "read: LHR-JFK takes 07:30:00, a Protobuf schema", Explicit = true)]
    [InlineData("plain", "read: seat 12F", Explicit = true)]
    public async Task A_sample_writes_in_one_region_and_reads_in_the_other(string name, string says)
    {
        var path = Path.Combine(SourceTree.Root, "Samples", $"schema-{name}.cs");
        await FileApp.BuildAsync(path);
        var federation = world.Federation;
        await federation.FedAsync("topic", "create", $"sample-{name}", "--home", "eu", "--mirror", "us");
        var (code, output, errors) = await FileApp.RunAsync(path, federation.Gateway("eu"), federation.Registry("eu"), federation.Gateway("us"), federation.Registry("us"));
        Assert.True(code == 0, $"{path} ended with {code}:\n{errors}\n{output}");
        Assert.Contains($"written: sample-{name} [[0]] @", output, StringComparison.Ordinal);
        Assert.Contains(says, output, StringComparison.Ordinal);
        Assert.DoesNotContain("would be taken", output, StringComparison.Ordinal);
    }
}

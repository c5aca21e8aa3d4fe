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

    [Theory]
    [InlineData("curl.sh", "sample-curl", "\"value\":{\"to\":\"JFK\"}")]
    [InlineData("http.py", "sample-http-py", "read: BA117 to JFK")]
    [InlineData("grpc.py", "sample-grpc-py", "read: BA117 to JFK")]
    [InlineData("http.cs", "sample-http-cs", "read: BA117 to JFK", Explicit = true)]
    [InlineData("grpc.cs", "sample-grpc-cs", "read: BA117 to JFK", Explicit = true)]
    public async Task A_sample_needs_no_Kafka_client(string name, string topic, string says)
    {
        var (federation, path) = (world.Federation, Path.Combine(SourceTree.Root, "Samples", $"records-{name}"));
        await federation.CreateTopicAsync(topic);
        string[] urls = [federation.Url("eu"), federation.Url("us")];
        urls = name.StartsWith("grpc", StringComparison.Ordinal) ? await Task.WhenAll(urls.Select(RecordsEverywhere.GrpcOfAsync)) : urls;
        string output;
        switch (name)
        {
            case "curl.sh":
                RealParts.Program("curl");
                output = await Run.AsyncOk(RealParts.Program("sh"), [path, .. urls]);
                break;
            case "http.py":
                output = await Run.AsyncOk(RealParts.PythonWith("json"), [path, .. urls]);
                break;
            case "grpc.py":
                var (python, generated) = (RealParts.PythonWith("grpc, google.protobuf"), federation.DataFolder);
                await Run.AsyncOk(RealParts.Program("protoc"), ["-I", Path.Combine(SourceTree.Root, "Protocol", "Contracts"), $"--python_out={generated}", "records.proto"]);
                output = await Run.AsyncOk(python, [path, .. urls.Select(static url => new Uri(url).Authority)], null, new Dictionary<string, string> { ["PYTHONPATH"] = generated });
                break;
            default:
                await FileApp.BuildAsync(path);
                var ended = await FileApp.RunAsync(path, urls);
                Assert.True(ended.ExitCode == 0, $"{ended}");
                output = ended.Output;
                break;
        }

        Assert.StartsWith("written: ", output, StringComparison.Ordinal);
        Assert.Contains(says, output, StringComparison.Ordinal);
    }
}

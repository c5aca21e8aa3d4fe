using System.Text.Json;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Real files go in with `fed produce` in one region, and come out equal in the other.</summary>
[Collection(nameof(TwoRegions))]
public sealed class RealFilesTests(TwoRegions world)
{
    [Theory]
    [InlineData("flights-20k.json", "origin", Explicit = true)]
    [InlineData("zipcodes.csv", "state", Explicit = true)]
    public async Task A_file_comes_out_equal_with_fed_over_HTTP_and_over_gRPC(string file, string key)
    {
        var (federation, topic, isCsv) = (world.Federation, $"file-{file}", file.EndsWith(".csv", StringComparison.Ordinal));
        var expected = isCsv ? RealData.ZipCodes() : RealData.Flights();
        await federation.FedAsync("topic", "create", topic, "--partitions", "6", "--home", "eu", "--mirror", "us");
        await federation.FedAsync("produce", topic, RealParts.SharedFile($"data/{file}"), "--key-field", key);

        // The records of each key are in the order of the file.
        var read = await RecordsEverywhere.WithFedAsync(federation.Url("eu"), "us", topic, expected.Count);
        Assert.Equal(
            expected.OrderBy(static record => record.Key, StringComparer.Ordinal),
            read.OrderBy(static record => record.Key, StringComparer.Ordinal).Select(record => new KeyedRecord(record.Key, isCsv ? RowOf(record.Value) : record.Value)));
        Assert.Equal(read, await RecordsEverywhere.OverHttpAsync(federation.Url("us"), topic, expected.Count));
        Assert.Equal(read, await RecordsEverywhere.OverGrpcAsync(federation.Url("us"), topic, expected.Count));
    }

    private static string RowOf(string json) => string.Join(',', JsonElement.Parse(json).EnumerateObject().Select(static column => column.Value.GetString()));
}

using Protocol.Wire.Messages;

namespace Tests.Unit.Apis;

public class UpdateFeaturesApiTests
{
    private const string Feature = "eligible.leader.replicas.version";

    [Theory]
    [InlineData(Feature, 1, 1, null)]
    [InlineData(Feature, 1, 2, null)]
    [InlineData(Feature, 2, 1, "the highest level is 1")]
    [InlineData(Feature, 0, 1, "always keep eligible leader replicas")]
    [InlineData(Feature, 0, 2, "always keep eligible leader replicas")]
    [InlineData(Feature, 0, 3, "always keep eligible leader replicas")]
    [InlineData(Feature, -1, 2, "always keep eligible leader replicas")]
    [InlineData(Feature, 1, 0, "upgrade type 0 is unknown")]
    [InlineData(Feature, 1, 4, "upgrade type 4 is unknown")]
    [InlineData("metadata.version", 1, 1, "does not have the feature")]
    [InlineData("", 1, 1, "does not have the feature")]
    public async Task Only_the_present_level_is_accepted(string feature, short level, sbyte type, string? why)
    {
        using var apis = await ClusterApis.StartAsync();
        foreach (var isDryRun in new[] { true, false })
        {
            var request = new UpdateFeaturesRequest { ValidateOnly = isDryRun, FeatureUpdates = [new() { Feature = feature, MaxVersionLevel = level, UpgradeType = type }] };
            var answer = await apis.CallAsync<UpdateFeaturesRequest, UpdateFeaturesResponse>(request, 2);
            Assert.Equal(why is null ? 0 : 95, answer.ErrorCode);
            Assert.Contains(why ?? "", answer.ErrorMessage ?? "", StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(0, 1, false, 1)]
    [InlineData(2, 1, false, 1)]
    [InlineData(2, 1, true, 2)]
    [InlineData(2, 0, false, 0)]
    public async Task Clients_see_a_lowered_transaction_version(short version, short level, bool isDryRun, int seen)
    {
        using var apis = await ClusterApis.StartAsync();
        var update = new UpdateFeaturesRequest.FeatureUpdateKey { Feature = "transaction.version", MaxVersionLevel = level };
        (update.AllowDowngrade, update.UpgradeType) = version == 0 ? (true, (sbyte)1) : (false, (sbyte)2);
        Assert.Equal(0, (await apis.CallAsync<UpdateFeaturesRequest, UpdateFeaturesResponse>(new() { ValidateOnly = isDryRun, FeatureUpdates = [update] }, version)).ErrorCode);

        var answer = await apis.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new() { ClientSoftwareName = "test", ClientSoftwareVersion = "1" }, 4);
        Assert.Equal(seen == 0 ? [] : [seen], answer.FinalizedFeatures.Where(f => f.Name == update.Feature).Select(f => (int)f.MaxVersionLevel).ToArray());
        Assert.Contains(answer.SupportedFeatures, f => f is { Name: "transaction.version", MinVersion: 0, MaxVersion: 2 });
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 1)]
    [InlineData(2, 0)]
    public async Task Versions_before_2_have_a_result_for_each_feature_if_none_is_refused(short version, int results)
    {
        using var apis = await ClusterApis.StartAsync();
        var request = new UpdateFeaturesRequest { FeatureUpdates = [new() { Feature = Feature, MaxVersionLevel = 1 }] };
        Assert.Equal(results, (await apis.CallAsync<UpdateFeaturesRequest, UpdateFeaturesResponse>(request, version)).Results.Count);

        request.FeatureUpdates.Add(new() { Feature = "streams.version", MaxVersionLevel = 1 });
        var refused = await apis.CallAsync<UpdateFeaturesRequest, UpdateFeaturesResponse>(request, version);
        Assert.Equal(((short)95, 0), (refused.ErrorCode, refused.Results.Count));
    }
}

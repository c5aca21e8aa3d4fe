using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Running applications change regions. <see cref="ClientFailoverTests"/> has more libraries, and a distance.</summary>
[Collection(nameof(TenantRegions))]
public sealed class ClientSwitchTests(TenantRegions regions, ITestOutputHelper output)
{
    [Fact]
    public Task Java_and_librdkafka_follow_a_switch_and_come_back() =>
        new SwitchScenario(regions.Federation, output).ThereAndBackAsync([FollowingLibrary.Java, FollowingLibrary.Librdkafka]);
}

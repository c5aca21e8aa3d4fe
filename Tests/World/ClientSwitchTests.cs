using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Running applications change regions. <see cref="ClientFailoverTests"/> has more libraries, and a distance.</summary>
[Collection(nameof(TenantRegions))]
public sealed class ClientSwitchTests(TenantRegions regions, ITestOutputHelper output)
{
    private const string Setup = "socket.connection.setup.timeout";

    // The libraries' default timeouts: a busy machine would exceed those for a standby.
    private static readonly FollowingLibrary[] Libraries =
    [
        new("java", "java", "request.timeout.ms=30000", $"{Setup}.ms=10000", $"{Setup}.max.ms=30000", "reconnect.backoff.ms=50"),
        new("librdkafka", "librdkafka", "socket.timeout.ms=60000", $"{Setup}.ms=30000"),
    ];

    [Fact(Explicit = true)]
    public Task Java_and_librdkafka_follow_a_switch_and_come_back() =>
        new SwitchScenario(regions.Federation, output).ThereAndBackAsync(Libraries);
}

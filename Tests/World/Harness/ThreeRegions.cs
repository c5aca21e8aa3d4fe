using Xunit;

namespace Tests.World.Harness;

/// <summary>Three regions that the tests of a class share: processes, or with CONTAINERS=1 the containers of compose.regions.yml. Then run one class at a time.</summary>
public sealed class ThreeRegions : IAsyncLifetime
{
    private readonly RegionImage _image = new();
    private RegionTrio? _regions;

    /// <summary>The regions, for one test.</summary>
    internal RegionTrio ForTest() => _regions!;

    public async ValueTask InitializeAsync() =>
        _regions = TestSettings.Number("CONTAINERS", 0) == 1 ? await RegionContainers.StartAsync(_image) : await ProcessTrio.StartAsync();

    public async ValueTask DisposeAsync()
    {
        if (_regions is not null)
        {
            await _regions.DisposeAsync();
        }

        await _image.DisposeAsync();
    }
}

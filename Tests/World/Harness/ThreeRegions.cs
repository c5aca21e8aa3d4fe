using Xunit;

namespace Tests.World.Harness;

/// <summary>Three regions that the tests of a class share.</summary>
public sealed class ThreeRegions : IAsyncLifetime
{
    private RegionTrio? _regions;

    /// <summary>The regions, for one test.</summary>
    internal RegionTrio ForTest() => _regions!;

    public async ValueTask InitializeAsync() => _regions = await ProcessTrio.StartAsync();

    public async ValueTask DisposeAsync()
    {
        if (_regions is not null)
        {
            await _regions.DisposeAsync();
        }
    }
}

using Tests.World.Harness;
using Xunit;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(LongestFirst))]

namespace Tests.World.Harness;

/// <summary>Starts the test collections that take longest first, and the others in random order, as is usual. A long one that starts last would leave the other processors idle.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] Longest =
    [
        $".{nameof(RegionContainersTests)} ", nameof(TwoRegions), nameof(ApacheKafka), $".{nameof(DifferTests)} ",
        $".{nameof(FailoverTests)} ", $".{nameof(StoredDataTests)} ",
        $".{nameof(SharedCopyTests)} ", nameof(TenantRegions), $".{nameof(TieredStorageTests)} ",
        $".{nameof(UpgradeTests)} ", $".{nameof(MigrationTests)} ", $".{nameof(KafkaMirrorsTests)} ", $".{nameof(RemovalTests)} ",
        $".{nameof(LoseARegionTests)} ",
    ];

    IReadOnlyCollection<TTestCollection> ITestCollectionOrderer.OrderTestCollections<TTestCollection>(IReadOnlyCollection<TTestCollection> testCollections) =>
    [
        .. DefaultTestCollectionOrderer.Instance.OrderTestCollections(testCollections).OrderBy(static collection => PlaceOf(collection.TestCollectionDisplayName)),
    ];

    private static int PlaceOf(string name) => Array.FindIndex(Longest, part => name.Contains(part, StringComparison.Ordinal)) is >= 0 and var place ? place : Longest.Length;
}

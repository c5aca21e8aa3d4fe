using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Standalone.Parts;
using Kernel.Ids;

namespace Federation.Standalone;

/// <summary>
/// The addresses of all regions: this process's regions from its configuration, the others from the ledger. Without a node name, the process runs the whole
/// federation alone, and other regions in the ledger are ignored because they do not run anywhere. Thread-safe.
/// </summary>
internal sealed class AddressBook(FederationOptions options, IFederationView ledger)
{
    private readonly Dictionary<RegionId, RegionAddresses> _here = options.Regions.ToDictionary(static region => region.Region, HttpPart.AddressesOf);
    private volatile Entry? _newest;

    public IReadOnlyList<RegionAddresses> Regions
    {
        get
        {
            var image = ledger.Image;
            if (_newest is not { } newest || !newest.Describes(image))
            {
                _newest = newest = new(image, Of(image));
            }

            return newest.Regions;
        }
    }

    private IReadOnlyList<RegionAddresses> Of(FederationImage image) => options.Node is null
        ? [.. options.Regions.Select(region => _here[region.Region])]
        : [.. RegionAddresses.Of(image).Select(region => _here.TryGetValue(region.Region, out var here) ? Join(here, region) : region)];

    /// <summary>This process uses its own services. But only the active control node answers for the region, and the ledger says which one that is.</summary>
    private static RegionAddresses Join(RegionAddresses here, RegionAddresses announced) => here.Or(announced) with { Peers = announced.Peers ?? here.Peers };

    private sealed record Entry(FederationImage Image, IReadOnlyList<RegionAddresses> Regions)
    {
        /// <summary>Finding the addresses takes all processes of the federation, and most changes of the ledger are about topics and leases.</summary>
        public bool Describes(FederationImage image) =>
            ReferenceEquals(Image.Regions, image.Regions) && ReferenceEquals(Image.Nodes, image.Nodes) && ReferenceEquals(Image.Holders, image.Holders);
    }
}

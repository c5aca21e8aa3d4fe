using Federation.Core.Clusters;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Clusters;

/// <summary>Keeps the <see cref="ClusterImages"/> of a region up to date for all its clusters together, when the first of them is read. Thread-safe.</summary>
internal sealed class ClusterViews(RegionId region, IFederationView ledger)
{
    private readonly Lock _gate = new();
    private volatile ClusterImages _images = new(region);

    public IFederationView Of(string cluster) => new View(ledger, () => Images.Of(cluster));

    private ClusterImages Images
    {
        get
        {
            if (_images is var images && ReferenceEquals(images.Whole, ledger.Image))
            {
                return images;
            }

            lock (_gate)
            {
                // Read the ledger under the lock, so that no thread goes back to an earlier image.
                return ledger.Image is var image && ReferenceEquals(_images.Whole, image) ? _images : _images = _images.With(image);
            }
        }
    }

    private sealed class View(IFederationView ledger, Func<FederationImage> read) : IFederationView
    {
        private readonly ChangeFilter _changes = new(ledger, read, ClusterImages.Differ);

        public event Action? Changed { add => _changes.Add(value); remove => _changes.Remove(value); }

        public FederationImage Image => read();

        public string? Trouble => ledger.Trouble;
    }
}

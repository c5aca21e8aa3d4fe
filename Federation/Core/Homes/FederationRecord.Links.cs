namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>These processes share a region's mirrors from now on.</summary>
    public sealed record LinkProcessesChanged(string Region, IReadOnlyList<string> Processes) : FederationRecord;

    /// <summary>The limit for what one region sends to the mirrors in another was set or changed.</summary>
    /// <param name="BytesPerSecond">Null: it was removed.</param>
    public sealed record LinkLimitSet(string Source, string Destination, long? BytesPerSecond) : FederationRecord;
}

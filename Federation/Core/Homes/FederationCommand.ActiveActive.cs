using System.Text.Json.Serialization;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>Creates an active-active topic: the plain name, and one regional topic for each region, whose home is that region.</summary>
    /// <param name="Regions">The regions that write. Each one replicates the others' regional topics.</param>
    /// <param name="Partitions">Number of partitions of each regional topic.</param>
    /// <param name="Mirrors">Regions that only replicate.</param>
    /// <param name="Configs">Topic settings; the clusters validate them.</param>
    public sealed record JoinRegions(
        string Tenant, string Name, IReadOnlyList<string> Regions, int Partitions, IReadOnlyList<string> Mirrors, IReadOnlyDictionary<string, string> Configs)
        : FederationCommand
    {
        /// <summary>For each regional topic, the command that creates it.</summary>
        public IEnumerable<CreateTopic> Parts => Regions.Select(region => new CreateTopic(
            Tenant, ActiveActiveTopic.RegionalName(Name, region), Partitions, region, [.. Regions.Where(other => other != region), .. Mirrors], Configs));
    }

    /// <summary>
    /// More regions write to an active-active topic. Each gets a regional topic with as many partitions and the same settings as the others, and mirrors of the others'.
    /// Repeating it changes nothing.
    /// </summary>
    public sealed record AddWriters(string Tenant, string Name, IReadOnlyList<string> Regions) : FederationCommand;

    /// <summary>Deletes an active-active topic with all its regional topics.</summary>
    public sealed record PartRegions(string Tenant, string Name) : FederationCommand
    {
        /// <summary>The topic is deleted although other tenants read it.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool EndsGrants { get; init; }
    }
}

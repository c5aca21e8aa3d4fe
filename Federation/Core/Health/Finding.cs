using Kernel.Ids;

namespace Federation.Core.Health;

/// <summary>How urgent a finding is. The numbers are sent between regions.</summary>
public enum Severity
{
    /// <summary>Worth knowing. It does not make a region degraded.</summary>
    Notice = 0,

    /// <summary>Clients are served, but something is less safe than intended, or waits for an operator.</summary>
    Warning = 1,

    /// <summary>Clients are refused, or records are at risk.</summary>
    Critical = 2,
}

/// <summary>What a finding is about.</summary>
/// <param name="Kind">region, cluster, tenant, topic, group, broker, process, control or certificate.</param>
public sealed record FindingSubject(string Kind, string Name)
{
    /// <summary>The region that reports the finding. <see cref="Finding.In"/> fills in its name.</summary>
    public static readonly FindingSubject OwnRegion = Region("");

    /// <summary>The control ledger and its nodes.</summary>
    public static readonly FindingSubject Control = new("control", "ledger");

    public static FindingSubject Region(string name) => new("region", name);

    /// <param name="clusterName">The topic's name on the clusters, which begins with its tenant.</param>
    public static FindingSubject Topic(string clusterName) => new("topic", clusterName);

    /// <param name="clusterName">The group's name on the clusters, which begins with its tenant.</param>
    public static FindingSubject Group(string clusterName) => new("group", clusterName);

    /// <summary>One of several clusters of a region.</summary>
    public static FindingSubject Cluster(string name) => new("cluster", name);

    public static FindingSubject Tenant(string name) => new("tenant", name);

    public static FindingSubject Broker(int id) => new("broker", $"{id}");

    /// <param name="node">The name of the process in the ledger.</param>
    public static FindingSubject Process(string node) => new("process", node);

    public static FindingSubject Certificate(string file) => new("certificate", file);

    /// <summary>The tenant that the subject belongs to, or null, and the tenant's name for the subject.</summary>
    public (string? Tenant, string Name) Split() => Kind switch
    {
        "tenant" => (Name, Name),
        "topic" or "group" when QualifiedName.Parse(Name) is ({ Length: > 0 } tenant, var name) => (tenant, name),
        _ => (null, Name),
    };
}

/// <summary>Something that is stuck, damaged or at risk, with the step that repairs it. Create one with <see cref="FindingKind.About"/>. Immutable.</summary>
/// <param name="Code">Never changes, so scripts can rely on it. Regions with a newer version may send codes that <see cref="FindingKind"/> lacks.</param>
/// <param name="Evidence">What was observed. It names its subject, because it is also shown alone.</param>
/// <param name="Remedy">What an operator does about it. It must never destroy the only copy of a record.</param>
public sealed record Finding(string Code, Severity Severity, FindingSubject Subject, string Evidence, string Remedy)
{
    /// <summary>The region that has the problem; null if it concerns the whole federation.</summary>
    public string? Region { get; init; }

    /// <summary>Whether the problem is inferred from its evidence, which can also have a harmless cause. Otherwise it is measured.</summary>
    public bool IsLikely { get; init; }

    /// <summary>The number of affected partitions; 0 if the finding is not about partitions.</summary>
    public int Partitions { get; init; }

    /// <summary>The number of further findings with this code and region that <see cref="FindingSummary"/> has left out.</summary>
    public int More { get; init; }

    /// <summary>The evidence, and how many findings were left out.</summary>
    public string Text => More == 0 ? Evidence : $"{Evidence} (and {More} more of this kind)";

    /// <summary>The findings that need an operator, as sentences.</summary>
    public static IReadOnlyList<string> ToSentences(IEnumerable<Finding> findings) =>
        [.. findings.Where(static finding => finding.Severity >= Severity.Warning).Select(static finding => finding.Text)];

    /// <summary>The finding as a problem of a region.</summary>
    public Finding In(RegionId region) =>
        this with { Region = region.Name, Subject = Subject == FindingSubject.OwnRegion ? FindingSubject.Region(region.Name) : Subject };
}

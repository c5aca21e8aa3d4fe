using System.Globalization;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Health;

/// <summary>Parts of the findings' sentences.</summary>
internal static class Phrases
{
    private const int MaxArgumentChars = 100;

    /// <summary>"1 topic" or "2 topics".</summary>
    public static string Count(long count, string noun) => $"{count} {noun}{(count == 1 ? "" : "s")}";

    /// <summary>The arguments with which `fed` finds a topic, or one of its forks.</summary>
    public static string Arguments(FederatedTopic? topic, string? name = null) =>
        topic is null ? "TOPIC" : topic.Tenant == TenantId.Development ? name ?? topic.Name : $"{name ?? topic.Name} --tenant {topic.Tenant.Name}";

    /// <summary>The same for a topic or a group, by its name on the clusters.</summary>
    /// <param name="placeholder">See <see cref="AsArgument"/>.</param>
    public static string ArgumentsOf(string clusterName, string placeholder) => QualifiedName.Parse(clusterName) is var (tenant, name) && tenant == TenantId.Development.Name
        ? AsArgument(name, placeholder)
        : $"{AsArgument(name, placeholder)} --tenant {tenant}";

    /// <summary>A name in a command, or the placeholder if a shell could interpret it. Operators copy the command into one, and clients choose the name.</summary>
    public static string AsArgument(string name, string placeholder) =>
        name is [not '-', ..] && name.Length <= MaxArgumentChars && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-') ? name : placeholder;

    /// <summary>A text that a client has chosen, without characters that a terminal would interpret, and without those that mark a command in a finding.</summary>
    public static string Shown(string text) => string.Concat(MeasuredGroups.LabelOf(text).Select(static c =>
        c == '`' || char.GetUnicodeCategory(c) is UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator ? '?' : c));

    /// <summary>"topic orders of acme".</summary>
    public static string Named(FindingSubject subject) =>
        subject.Split() is ({ } tenant, var name) && subject.Kind != "tenant" ? $"{subject.Kind} {name} of {tenant}" : $"{subject.Kind} {subject.Name}";

    /// <summary>"90 s", "12 min", "5 h" or "3 days".</summary>
    public static string Roughly(double seconds) => seconds switch
    {
        < 120 => $"{seconds:0} s",
        < 120 * 60 => $"{seconds / 60:0} min",
        < 48 * 3600 => $"{seconds / 3600:0} h",
        _ => $"{seconds / 86_400:0} days",
    };

    /// <summary>"1.2 MB".</summary>
    public static string Bytes(double bytes) => bytes switch
    {
        >= 1e9 => $"{bytes / 1e9:0.#} GB",
        >= 1e6 => $"{bytes / 1e6:0.#} MB",
        >= 1e3 => $"{bytes / 1e3:0.#} kB",
        _ => Count((long)bytes, "byte"),
    };

    /// <summary>A further sentence for advice about a failover, if only removed mirrors have the topic; else empty.</summary>
    public static string HowToUseRemovedMirror(FederatedTopic topic) => topic.Mirrors.IsEmpty && topic.Replicas() is [var region, ..]
        ? $" {region} still has a removed mirror of {topic.ClusterName}. Before a failover, add it again with `fed topic alter {Arguments(topic)} --mirror {region}`."
        : "";
}

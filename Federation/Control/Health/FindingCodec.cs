using Federation.Core.Health;
using Protocol.Contracts.Peers;

namespace Federation.Control.Health;

/// <summary>Converts findings to messages between processes. The receiver knows the region.</summary>
internal static class FindingCodec
{
    public static FindingList Write(IEnumerable<Finding> findings) => new()
    {
        Findings =
        {
            findings.Select(static finding => new FindingMessage
            {
                Code = finding.Code, Severity = (int)finding.Severity, SubjectKind = finding.Subject.Kind, SubjectName = finding.Subject.Name,
                Evidence = finding.Evidence, Remedy = finding.Remedy, Partitions = finding.Partitions, More = finding.More, IsLikely = finding.IsLikely,
            }),
        },
    };

    /// <summary>A severity that this version does not know counts as critical.</summary>
    public static IReadOnlyList<Finding> Read(FindingList list) => FindingSummary.WithEachTenant(list.Findings.Select(static message =>
        new Finding(
            message.Code, Enum.IsDefined((Severity)message.Severity) ? (Severity)message.Severity : Severity.Critical, new(message.SubjectKind, message.SubjectName),
            message.Evidence, message.Remedy) { Partitions = message.Partitions, More = message.More, IsLikely = message.IsLikely }));
}

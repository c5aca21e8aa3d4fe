using System.Security.Cryptography;
using System.Text;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Kernel.Machines;

namespace Federation.Core.Events;

/// <summary>
/// The control ledger's rules for its outbox. An event is a record of the decision that causes it, so the log has both or neither. A part of
/// <see cref="FederationLedger"/>. Pure.
/// </summary>
public static class EventRules
{
    /// <summary>The control node that publishes events and watches findings: the first publisher that is active in a region that answers. Null if there is none.</summary>
    /// <param name="answers">Whether a region answers the node that asks.</param>
    public static string? FirstPublisher(FederationImage image, Func<string, bool> answers) => PublishersOf(image).FirstOrDefault(key =>
        key.Split('/', 2) is [var region, var node] && ActiveRoles.IsActive(image, region, ActiveRoles.Control, node) && answers(region));

    /// <summary>Adds the events that a decision causes to its records.</summary>
    internal static Decision<FederationRecord, FederationReply> WithEvents(FederationImage image, Decision<FederationRecord, FederationReply> decision, Now now) =>
        decision.Records.Count > 0 && PublishersOf(image).Any() && ChangeEvents.Of(image, decision.Records) is { Count: > 0 } events
            ? decision with { Records = [.. decision.Records, Numbered(image.Events, events, now)] }
            : decision;

    internal static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.OfEvents command, Now now)
    {
        var outbox = image.Events;
        FederationRecord? record = command switch
        {
            FederationCommand.SetPublisher set when outbox.Publishers.Contains(set.Node) != set.IsPublisher => new FederationRecord.PublisherSet(set.Node, set.IsPublisher),
            FederationCommand.ConfirmEvents confirm when outbox.Waiting.FirstOrDefault(waiting => waiting.Id == confirm.Last) is { } last => new FederationRecord.EventsPublished(last.Sequence),
            FederationCommand.NoteFindings when outbox.Waiting.Length >= EventOutbox.MaxWaiting => null,
            FederationCommand.NoteFindings note when EventsOf(outbox, note) is { Count: > 0 } events => Numbered(outbox, events, now),
            _ => null,
        };
        return new(record is null ? [] : [record], new FederationReply(FederationError.None));
    }

    internal static EventOutbox Apply(EventOutbox outbox, FederationRecord.OfEvents record) => record switch
    {
        FederationRecord.PublisherSet set => outbox with { Publishers = set.IsPublisher ? outbox.Publishers.Add(set.Node) : outbox.Publishers.Remove(set.Node) },
        FederationRecord.EventsAdded added => added.Events.Aggregate(outbox, Add),
        FederationRecord.EventsPublished published => outbox with { Waiting = [.. outbox.Waiting.SkipWhile(waiting => waiting.Sequence <= published.Sequence)], Dropped = 0 },
        _ => outbox,
    };

    /// <summary>Without those that an operator has removed. A federation in one process announces no nodes.</summary>
    private static IEnumerable<string> PublishersOf(FederationImage image) => image.Events.Publishers.Where(key => image.Nodes.IsEmpty || image.Nodes.ContainsKey(key));

    private static List<FederationEvent> EventsOf(EventOutbox outbox, FederationCommand.NoteFindings note) =>
    [
        .. note.Cleared.DistinctBy(static finding => finding.Key).Where(finding => outbox.Findings.ContainsKey(finding.Key))
            .Select(static finding => new FederationEvent(FederationEvent.FindingCleared) { Finding = finding }),
        .. note.Raised.DistinctBy(static finding => finding.Key).Where(finding => !outbox.Findings.ContainsKey(finding.Key)).Take(EventOutbox.MaxFindings - outbox.Findings.Count)
            .Select(static finding => new FederationEvent(FederationEvent.FindingRaised) { Finding = finding }),
    ];

    private static FederationRecord.EventsAdded Numbered(EventOutbox outbox, IEnumerable<FederationEvent> events, Now now) => new(
    [
        .. events.Select((each, i) => each with { Sequence = outbox.LastSequence + 1 + i, TimeMs = now.WallMs })
            .Select(static each => each with { Id = new(SHA256.HashData(Encoding.UTF8.GetBytes(each.ToString())).AsSpan(0, 16)) }),
    ]);

    private static EventOutbox Add(EventOutbox outbox, FederationEvent added) => outbox with
    {
        LastSequence = added.Sequence,
        Waiting = outbox.Waiting.Add(added),
        Findings = added.Finding is not { } finding ? outbox.Findings
            : added.Type == FederationEvent.FindingRaised ? outbox.Findings.SetItem(finding.Key, finding)
            : outbox.Findings.Remove(finding.Key),
    };
}

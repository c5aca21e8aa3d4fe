using System.Globalization;
using Federation.Core.Homes;
using Protocol.Contracts.Control;

namespace Federation.Control.Moves;

/// <summary>Describes <see cref="AcceptedLosses"/> as entries of the list of moves.</summary>
internal static class AcceptedLossList
{
    /// <summary>If the entry of a topic's last failover is about such a loss, it gets the details. The other losses are added.</summary>
    public static MoveResource[] AddTo(List<MoveResource> moves, IEnumerable<FederatedTopic> topics)
    {
        var settled = moves.Index().Where(static one => one.Item.Loss is "discarded" or "closed")
            .ToLookup(static one => (one.Item.Tenant, one.Item.Topic), static one => one.Index);
        foreach (var topic in topics)
        {
            foreach (var loss in AcceptedLosses.Of(topic))
            {
                var entry = Describe(topic, loss);
                var isOfLastMove = loss.FencingEpoch == LossReport.Of(topic).FencingEpoch;
                var at = settled[(entry.Tenant, entry.Topic)].FirstOrDefault(
                    i => isOfLastMove && (moves[i].From, moves[i].Loss) == (entry.From, entry.Loss), -1);
                if (at < 0)
                {
                    moves.Add(entry);
                }
                else
                {
                    moves[at] = moves[at] with { AtRisk = entry.AtRisk, Reason = entry.Reason };
                }
            }
        }

        return [.. moves];
    }

    private static MoveResource Describe(FederatedTopic topic, AcceptedLoss loss) => new()
    {
        Tenant = topic.Tenant.Name,
        Topic = topic.Name,
        From = loss.Region.Name,
        To = topic.Home.Name,
        State = "done",
        Loss = loss.Fork is null ? "closed" : "discarded",
        AtRisk = [.. loss.Ranges.Select(static range => new AtRiskResource(range.Partition, range.From, range.To))],
        Fork = loss.Fork is { } fork ? ForkRules.KeyOf(topic, fork) : null,
        Reason = loss.Acceptance is { } accepted
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"loss accepted by {accepted.Operator} on {DateTimeOffset.FromUnixTimeMilliseconds(accepted.AtMs):yyyy-MM-dd HH:mm} UTC")
            : "loss accepted by an operator",
    };
}

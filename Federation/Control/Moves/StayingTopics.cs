using System.IO.Enumeration;
using Federation.Core.Health;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Moves;

/// <summary>The topics that a request for a whole region or a pattern does not move, because they have no mirror.</summary>
/// <param name="Unknown">Why there may be more of them.</param>
internal sealed record StayingTopics(StayingTopic[] Topics, string[] Unknown)
{
    private const int MaxNamed = 20;

    /// <summary>Asks the old home, or uses its last answer.</summary>
    public static async Task<StayingTopics> FindAsync(ControlNode control, MoveBody body, CancellationToken cancel)
    {
        var federated = control.Moves.Staying(body).Select(static topic => new StayingTopic(topic.Tenant.Name, topic.Name));
        if (Array.FindAll(body.Topics ?? [], static name => name.AsSpan().ContainsAny("*?")) is [_, ..] patterns)
        {
            var list = await control.LocalTopics.ListAsync(body.Tenant ?? TenantId.Development.Name, cancel).ConfigureAwait(false);
            var matching = list.Local!.Where(one => one.Region == (body.From ?? one.Region) && one.Region != body.To
                && patterns.Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, one.Name, ignoreCase: false)));
            return new(
                [.. matching.Select(static one => new StayingTopic(one.Tenant, one.Name))],
                [.. list.Unreachable!.Select(static one => $"which topics clients have created in {one.Region}: it does not answer")]);
        }

        if (body is not { Topics: null or [], Bundle: null, From: { } from } || !control.Tenants.Ledger.Image.Regions.ContainsKey(from))
        {
            return new([.. federated], []);
        }

        var audience = new Audience(body.Tenant is null ? null : [body.Tenant]);
        var (topics, unknown) = await control.Inventory.ReadAsync(new(from), body.Cluster, audience, cancel).ConfigureAwait(false);
        var counted = topics.Select(static one => new StayingTopic(one.Tenant, one.Name) { Records = one.Records });
        return new StayingTopics([.. counted], [.. unknown]).And(federated);
    }

    /// <summary>Adds those of some topics that it lacks.</summary>
    public StayingTopics And(IEnumerable<StayingTopic> more) =>
        this with { Topics = [.. Topics.UnionBy(more, static one => (one.Tenant, one.Topic))] };

    /// <summary>Adds the topics to the message of a request that has moved nothing.</summary>
    public string After(string? message)
    {
        var names = string.Join(", ", Topics.Take(MaxNamed).Select(static one => $"{one.Tenant}.{one.Topic}"));
        var more = Topics.Length > MaxNamed ? $" and {Topics.Length - MaxNamed} more, which `fed failover plan` lists" : "";
        var staying = Topics.Length > 0 ? $". These topics stay, because they have no mirror: {names}{more}" : "";
        return message + staying + string.Concat(Unknown.Select(static unknown => $". Not known: {unknown}"));
    }
}

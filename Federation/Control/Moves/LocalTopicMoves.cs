using Federation.Control.Groups;
using Federation.Control.Topics;
using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Moves;

/// <summary>Prepares the move of topics that clients have created: they get a mirror in their new home.</summary>
internal static class LocalTopicMoves
{
    /// <summary>Only topics that the request names without a pattern get one. Throws <see cref="RefusedException"/>.</summary>
    public static async Task MirrorAsync(ControlNode control, MoveBody body, CancellationToken cancel)
    {
        if (body is not { Topics: [_, ..], Failover: false, Cluster: null } || HomeMoves.WhyRefused(body) is not null)
        {
            return;
        }

        var adoptions = new List<FederationCommand.CreateTopic>();
        foreach (var name in body.Topics.Where(static name => name?.AsSpan().ContainsAny("*?") == false).Distinct())
        {
            if (await FindAsync(control, body, name, cancel).ConfigureAwait(false) is { } topic)
            {
                adoptions.Add(body.To is { } to && to != topic.Home.Name ? LocalTopicAdmin.AdoptionOf(topic, [to])
                    : throw RefusedException.Conflict($"topic {name} is only in {topic.Home}: name another region with --to"));
            }
        }

        // If one topic is refused, none gets a mirror.
        foreach (var isDryRun in (bool[])[true, false])
        {
            var outcomes = await Task.WhenAll(adoptions.Select(one => control.Adoption.AdoptAsync(one, isDryRun, cancel)))
                .ConfigureAwait(false);
            if (Array.Find(outcomes, static outcome => outcome.Topic is null) is { } refusal)
            {
                throw RefusedException.Of(FederationReply.Refused(refusal.Error, refusal.Message!));
            }

            if (Array.Find(outcomes, static outcome => !outcome.IsComplete)?.Topic is { } late && body.AcceptWait != true)
            {
                throw RefusedException.Conflict(
                    $"topic {late.Name} has got a mirror in {body.To}, but nothing has moved yet: {late.Reason}. Try again later");
            }
        }
    }

    private static async Task<FederatedTopic?> FindAsync(ControlNode control, MoveBody body, string name, CancellationToken cancel)
    {
        try
        {
            var tenant = body.Tenant ?? TenantId.Development.Name;
            var found = await control.Finder.FindAsync(tenant, name, body.From, isChange: body.From is null, cancel).ConfigureAwait(false);
            return found.Local;
        }
        catch (RefusedException e) when (e.Refusal.Status == StatusCodes.Status404NotFound)
        {
            // The request's other topics still move.
            return null;
        }
    }
}

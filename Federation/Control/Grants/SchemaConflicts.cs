using System.Net.Sockets;
using System.Text.Json;
using Federation.Control.Groups;
using Federation.Control.Onboarding;
using Federation.Control.Topics;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Authentication;

namespace Federation.Control.Grants;

/// <summary>Asks a reader's schema registry where a shared topic conflicts with its own schemas. Thread-safe.</summary>
internal sealed class SchemaConflicts(ControlOptions options)
{
    private const int MaxNamedIds = 5;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>The warning about ids that collide.</summary>
    public static string Describe(TopicGrant grant, int[] ids)
    {
        var named = string.Join(", ", ids.Take(MaxNamedIds)) + (ids.Length > MaxNamedIds ? $" and {ids.Length - MaxNamedIds} more" : "");
        return $"{grant.Alias} and the own topics of {grant.Reader} have different schemas with the same id ({named}). "
            + $"A registry client that serves both may return wrong values: use a separate one for /contexts/{grant.Alias}";
    }

    /// <summary>Throws <see cref="RefusedException"/> if the alias would hide a subject of the reader, or if that is not known.</summary>
    public async Task CheckAsync(FederationImage image, string reader, string alias, CancellationToken cancel)
    {
        var hidden = await AskAsync(image, reader, alias, "hiddenSubjects", cancel).ConfigureAwait(false)
            ?? throw RefusedException.Unavailable($"no schema registry of {reader} answers, and it may have subjects for {alias}");
        if (hidden is [var first, ..])
        {
            throw RefusedException.Conflict($"tenant {reader} has the subject {first}, which {alias} would hide: choose another name");
        }
    }

    /// <summary>The warnings for a topic that was just attached.</summary>
    public async Task<string[]> WarningsAsync(FederationImage image, TopicGrant grant, CancellationToken cancel)
    {
        if (!image.Topics.ContainsKey(SchemaLogs.ClusterTopicOf(grant.Owner)))
        {
            return [];
        }

        // A registry in another process learns of the attachment a little later.
        var started = options.Clock.Monotonic;
        JsonElement[]? colliding;
        while ((colliding = await AskAsync(image, grant.Reader, grant.Alias!, "collidingIds", cancel).ConfigureAwait(false)) is null
            && options.Clock.Monotonic - started < Patience / 2)
        {
            await Task.Delay(PollInterval, options.Clock.Provider, cancel).ConfigureAwait(false);
        }

        return colliding switch
        {
            null => [$"the schema ids of {grant.Alias} could not be compared with those of {grant.Reader}, and may collide"],
            [] => [],
            var ids => [Describe(grant, Array.ConvertAll(ids, static id => id.GetInt32()))],
        };
    }

    /// <summary>A list from the first registry whose answer has it, beginning at the home; null if there is none.</summary>
    private async Task<JsonElement[]?> AskAsync(FederationImage image, string reader, string alias, string list, CancellationToken cancel)
    {
        if (image.Topics.GetValueOrDefault(SchemaLogs.ClusterTopicOf(reader)) is not { } log)
        {
            return [];
        }

        using var http = RegistryCheck.NewClient(options.SecureConnections);
        http.Timeout = Patience;
        http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", GatewayToken.HeaderOf(options.Secret.Span, reader));
        var regions = options.Regions().Where(one => one.Registry is not null && log.IsIn(one.Region));
        foreach (var region in regions.OrderByDescending(one => one.Region == log.Home))
        {
            try
            {
                var url = new Uri($"{RegistryCheck.InsideUrlOf(region, reader)}/shared-topics/{alias}");
                if (JsonElement.Parse(await http.GetStringAsync(url, cancel).ConfigureAwait(false)).TryGetProperty(list, out var found))
                {
                    return [.. found.EnumerateArray()];
                }
            }
            catch (Exception e) when (e is HttpRequestException or SocketException or JsonException or OperationCanceledException)
            {
                cancel.ThrowIfCancellationRequested();
            }
        }

        return null;
    }
}

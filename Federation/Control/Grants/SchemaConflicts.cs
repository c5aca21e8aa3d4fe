using System.Net.Sockets;
using System.Text.Json;
using Federation.Control.Groups;
using Federation.Control.Onboarding;
using Federation.Control.Topics;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Authentication;

namespace Federation.Control.Grants;

/// <summary>Asks schema registries where a shared topic conflicts with its reader's schemas. Thread-safe.</summary>
internal sealed class SchemaConflicts(ControlOptions options)
{
    private const int MaxNamedIds = 5;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(8);

    /// <summary>The warning about ids that collide.</summary>
    public static string Describe(TopicGrant grant, int[] ids) =>
        $"{grant.Alias} and the own topics of {grant.Reader} have different schemas with the same id ({Name(ids)}). "
        + $"A registry client that serves both may return wrong values: use a separate one for /contexts/{grant.Alias}";

    /// <summary>Throws <see cref="RefusedException"/> if the alias would hide a subject of the reader, or if that is not known.</summary>
    public async Task CheckAsync(FederationImage image, string reader, string alias, CancellationToken cancel)
    {
        var hidden = await AskAsync(image, reader, $"shared-topics/{alias}", "hiddenSubjects", cancel).ConfigureAwait(false)
            ?? throw RefusedException.Unavailable($"no schema registry of {reader} answers, and it may have subjects for {alias}");
        if (hidden is [var first, ..])
        {
            throw RefusedException.Conflict($"tenant {reader} has the subject {first}, which {alias} would hide: choose another name");
        }
    }

    /// <summary>
    /// Throws <see cref="RefusedException"/> unless the reader's usual registry address is right for the owner's records. All ids of the
    /// owner count: any of them can be in the topic, and a subject need not name it. A client may also read other owners' topics.
    /// </summary>
    public async Task CheckIdsAsync(FederationImage image, string reader, string owner, string alias, CancellationToken cancel)
    {
        if (!image.Topics.ContainsKey(SchemaLogs.ClusterTopicOf(owner)))
        {
            return;
        }

        var way = $"Give the deserializers of {alias} a registry client of their own, whose address ends with /contexts/{alias}, and "
            + "confirm that with --uses-context of `fed topic attach`";
        var others = image.GrantsTo(reader).Where(static grant => grant.Alias is not null).Select(static grant => grant.Owner);
        int[]? owners = null;
        foreach (var other in others.Prepend(reader).Except([owner]))
        {
            if (await IdsOfAsync(other).ConfigureAwait(false) is [_, ..] known
                && known.Intersect(owners ??= await IdsOfAsync(owner).ConfigureAwait(false)).ToArray() is [_, ..] both)
            {
                throw RefusedException.Conflict(
                    $"{owner} and {other} use the same schema ids ({Name(both)}), so consumers could read wrong values. {way}");
            }
        }

        async Task<int[]> IdsOfAsync(string tenant) => Array.ConvertAll(
            await AskAsync(image, tenant, "schema-ids", "ids", cancel).ConfigureAwait(false)
                ?? throw RefusedException.Unavailable($"no schema registry of {tenant} names its ids, and they may collide. {way}"),
            static id => id.GetInt32());
    }

    private static string Name(int[] ids) =>
        string.Join(", ", ids.Take(MaxNamedIds)) + (ids.Length > MaxNamedIds ? $" and {ids.Length - MaxNamedIds} more" : "");

    /// <summary>A list from the first registry whose answer has it, beginning at the home; null if there is none.</summary>
    private async Task<JsonElement[]?> AskAsync(FederationImage image, string tenant, string path, string list, CancellationToken cancel)
    {
        if (image.Topics.GetValueOrDefault(SchemaLogs.ClusterTopicOf(tenant)) is not { } log)
        {
            return [];
        }

        using var http = RegistryCheck.NewClient(options.SecureConnections);
        http.Timeout = Patience;
        http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", GatewayToken.HeaderOf(options.Secret.Span, tenant));
        var regions = options.Regions().Where(one => one.Registry is not null && log.IsIn(one.Region));
        foreach (var region in regions.OrderByDescending(one => one.Region == log.Home))
        {
            try
            {
                var url = new Uri($"{RegistryCheck.InsideUrlOf(region, tenant)}/{path}");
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

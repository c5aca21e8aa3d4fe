using Federation.Cli.Records.Passes;
using Protocol.Contracts.Control;

namespace Federation.Cli.Records;

/// <summary>Finds the topics of all regions of an active-active topic.</summary>
internal static class RegionalTopics
{
    /// <summary>Empty for other topics. Call it for a topic that exists.</summary>
    public static async Task<string[]> FindAsync(GatewayAccess access, string topic, CancellationToken cancel)
    {
        var all = await ListAsync(access, topic, cancel).ConfigureAwait(false);
        var alike = Array.FindAll(all, name => name.LastIndexOf('.') == topic.Length && name.StartsWith(topic, StringComparison.Ordinal));
        if (alike is [] || access.Http is null)
        {
            // Gateways list the regional topics, but not their common name.
            return all.Contains(topic) ? [] : [.. alike.Order(StringComparer.Ordinal)];
        }

        // They do list it on a connection that has used it, and HTTP requests share connections.
        using var control = access.Run.OpenControl();
        var found = await control.TryGetAsync(TopicCalls.Describe(topic, access.Tenant), cancel).ConfigureAwait(false);
        return [.. (found?.RegionalTopics ?? []).Select(static part => part.Name)];
    }

    /// <summary>The topics that --all-regions reads. A name such as orders.dlq only looks like that of a regional topic.</summary>
    public static async Task<string[]> ChooseAsync(GatewayAccess access, string topic, Action<string> say, CancellationToken cancel)
    {
        await TopicRules.FetchAsync(access, topic, cancel).ConfigureAwait(false);
        if (await FindAsync(access, topic, cancel).ConfigureAwait(false) is not [_, ..] found)
        {
            return [topic];
        }

        var regions = await access.RegionsAsync(cancel).ConfigureAwait(false);
        string[] chosen = [.. found.Intersect(regions.Select(region => $"{topic}.{region}"))];
        foreach (var other in found.Except(chosen))
        {
            say($"{other} is not read, because the known regions are {string.Join(", ", regions)}");
        }

        return chosen;
    }

    /// <summary>Whether a topic is known to be active-active. A failure to find that out must not stop the reader.</summary>
    public static async Task<bool> IsCommonNameAsync(GatewayAccess access, string topic, CancellationToken cancel)
    {
        try
        {
            return await FindAsync(access, topic, cancel).ConfigureAwait(false) is [_, ..];
        }
        catch (CliException)
        {
            return false;
        }
    }

    private static async Task<string[]> ListAsync(GatewayAccess access, string topic, CancellationToken cancel)
    {
        if (access.Http is { } http)
        {
            return await http.GetAsync("/kafka/topics", RecordsJson.Default.StringArray, cancel).ConfigureAwait(false);
        }

        using var queries = new TopicQueries(access, topic);
        return queries.ListTopics();
    }
}

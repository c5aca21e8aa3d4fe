using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Creates, alters and deletes topics.</summary>
internal static class TopicChanges
{
    public static async Task<Change> CreateAsync(Visit visit, Form form)
    {
        var regions = await visit.RegionsAsync();
        var tenant = form.Choice("tenant", "Tenant", (await visit.TenantsAsync()).Select(static name => (name, name)));
        var name = form.Required("name", "Name", example: "orders");
        var partitions = form.Number("partitions", "Partitions", "A classic group can use at most one consumer for each partition.", "1");
        var home = form.Choice("home", "Home", regions.Select(static region => (region, region)), "The region that accepts writes.");
        string[] mirrors = [.. form.Checks("mirror", "Mirrors", regions, "These regions get the same records at the same offsets.").Where(region => region != home)];
        var settings = form.Settings("settings", "Settings", "One name=value on each line, with Kafka's names.", "retention.ms=7d");
        return new("Create a topic", "A topic has its home in one region, and can have mirrors in others.", "Create topic", "/console/topics")
        {
            Command = new FedCommand("topic create", name).With("--tenant", tenant).With("--partitions", partitions).With("--home", home)
                .With("--mirror", string.Join(',', mirrors)).WithEach("--config", WordsOf(settings)),
            Run = async () =>
            {
                var body = new CreateTopicBody { Tenant = tenant, Name = name, Partitions = partitions, Home = home, Mirrors = mirrors, Configs = settings };
                var answer = await visit.Api.SendAsync(TopicCalls.Create(body));
                return OutcomeOf(answer, $"Topic {name} is created") with { Next = ("Open the topic", Address.Topic(answer.Value.Tenant, name)) };
            },
        };
    }

    public static async Task<Change> AlterAsync(Visit visit, Form form)
    {
        var topic = await FindAsync(visit);
        var settings = form.Settings("settings", "Settings", "One name=value on each line. The value default removes a setting. Other settings stay.", "retention.ms=30d");
        var partitions = form.Number("partitions", "Partitions", $"It has {topic.Partitions} now. With more partitions, keys go to other ones than before.");
        var mirrors = form.Checks("mirror", "Add mirrors", (await visit.RegionsAsync()).Except([topic.Home, .. topic.Mirrors]));
        return new($"Change {topic.Name}", "Leave empty what stays as it is.", "Change topic", AddressOf(topic, "settings"))
        {
            Command = new FedCommand("topic alter", topic.Name).With("--tenant", topic.Tenant).With("--partitions", partitions).With("--mirror", string.Join(',', mirrors))
                .With("--region", RegionOf(topic))
                .WithEach("--config", WordsOf(settings.Where(static setting => setting.Value != AlterTopicBody.DefaultValue)))
                .WithEach("--delete-config", settings.Keys.Where(name => settings[name] == AlterTopicBody.DefaultValue)),
            Run = async () => OutcomeOf(
                await visit.Api.SendAsync(TopicCalls.Alter(
                    topic.Name, topic.Tenant, new() { Configs = settings, Partitions = partitions, Mirrors = mirrors }, RegionOf(topic))),
                $"Topic {topic.Name} is changed"),
        };
    }

    public static async Task<Change> DeleteAsync(Visit visit, Form form)
    {
        var topic = await FindAsync(visit);
        var regions = string.Join(", ", topic.Mirrors.Prepend(topic.Home));
        var description = $"This deletes the topic with all its records in {regions}. It cannot be undone.";
        var grants = (await visit.Api.TryGetAsync(GrantCalls.List(topic.Tenant, topic.Name)))?.Grants ?? [];
        var attached = grants.Where(one => one.Owner == topic.Tenant && one.Alias is not null);
        var readers = string.Join(", ", attached.Select(static one => one.Reader).Distinct());
        var endsGrants = readers is not "" && form.Check("end-grants", "End the sharing", $"These tenants lose the topic: {readers}.");
        return new($"Delete {topic.Name}", description, "Delete topic", AddressOf(topic))
        {
            Command = new FedCommand("topic delete", topic.Name).With("--tenant", topic.Tenant).With("--region", RegionOf(topic))
                .WithFlag("--end-grants", endsGrants),
            Confirmation = topic.Name,
            Preview = async () =>
            {
                var groups = await visit.Api.GetAsync(GroupCalls.List(topic.Tenant, topic: topic.Name, limit: 10));
                return new($"the topic is read by {Show.Count(groups.Page?.Total ?? groups.Groups.Length, "group")}")
                {
                    Notes = groups.Troubles,
                    Table = [["Group", "Members"], .. groups.Groups.Select(static group => new[] { group.Name, $"{group.Regions.Sum(static region => region.Members)}" })],
                };
            },
            Run = async () => OutcomeOf(
                await visit.Api.SendAsync(TopicCalls.Delete(topic.Name, topic.Tenant, RegionOf(topic), endsGrants)),
                $"Topic {topic.Name} is deleted")
                with { Next = ("Show the topics", "/console/topics") },
        };
    }

    /// <summary>The topic of the address, with the name that the address has. The API describes an active-active topic by one of its regional topics.</summary>
    public static async Task<TopicResource> FindAsync(Visit visit, string? region = null) =>
        await visit.Api.GetAsync(TopicCalls.Describe(visit.Need("topic"), visit.Need("tenant"), region ?? visit["region"]))
            with { Name = visit.Need("topic") };

    /// <summary>The region of a client's topic, because another one may have a topic with its name; null for a federated topic.</summary>
    public static string? RegionOf(TopicResource topic) => topic.State == "local" ? topic.Home : null;

    public static string AddressOf(TopicResource topic, string? tab = null) =>
        Address.Topic(topic.Tenant, topic.Name, tab, RegionOf(topic));

    /// <summary>The address of one of the topic's forms.</summary>
    public static string FormOf(TopicResource topic, string form) =>
        Address.Of($"/console/topics/{form}?tenant={topic.Tenant}&topic={topic.Name}&region={RegionOf(topic)}");

    public static IEnumerable<string> WordsOf(IEnumerable<KeyValuePair<string, string>> pairs) => pairs.Select(static pair => $"{pair.Key}={pair.Value}");

    private static Outcome OutcomeOf(Answer<TopicResource> answer, string headline) => Outcome.Of(answer, headline, [answer.Value.Reason, .. answer.Value.Warnings ?? []]);
}

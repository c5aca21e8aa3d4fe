using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Changes which regions write to a topic and how it fails over, and verifies its mirrors.</summary>
internal static class MirrorChanges
{
    public static async Task<Change> CreateActiveActiveAsync(Visit visit, Form form)
    {
        var regions = await visit.RegionsAsync();
        var tenant = form.Choice("tenant", "Tenant", await visit.TenantsAsync());
        var name = form.Required("name", "Name", example: "orders");
        var body = new CreateTopicBody
        {
            Tenant = tenant,
            Name = name,
            Partitions = form.Number("partitions", "Partitions", "For each region.", "1"),
            ActiveActive = form.Checks("writer", "Regions that accept writes", regions, "At least two."),
            Configs = form.Settings("settings", "Settings", "One name=value on each line, with Kafka's names.", "retention.ms=7d"),
        };
        const string Description = "Each region writes to a topic NAME.REGION of its own, and has mirrors of the others.";
        return new("Create an active-active topic", Description, "Create topic", "/console/topics")
        {
            Command = new FedCommand("topic create", name).With("--tenant", tenant).With("--partitions", body.Partitions)
                .With("--active-active", string.Join(',', body.ActiveActive.DefaultIfEmpty("REGIONS")))
                .WithEach("--config", TopicChanges.WordsOf(body.Configs)),
            Run = async () => await SendAsync(visit, TopicCalls.Create(body), $"Topic {name} is created", body.ActiveActive)
                with { Next = ("Open the topic", Address.Topic(tenant!, name, "regions")) },
        };
    }

    public static Change AddWriter(Visit visit)
    {
        var (tenant, topic, region) = (visit.Need("tenant"), visit.Need("topic"), visit.Need("region"));
        var description = $"The region gets the topic {topic}.{region}, which its clients then use under the name {topic}.";
        var call = TopicCalls.Alter(topic, tenant, new() { ActiveActive = [region] });
        return new($"Let {region} write to {topic}", description, "Add region", Address.Topic(tenant, topic, "regions"))
        {
            Command = new FedCommand("topic alter", topic).With("--tenant", tenant).With("--active-active", region),
            Run = () => SendAsync(visit, call, $"Region {region} accepts writes", region),
        };
    }

    public static Change SetFailover(Visit visit, Form form)
    {
        var (tenant, topic, mode) = (visit.Need("tenant"), visit.Need("topic"), FailoverMode(form, present: null));
        const string Description = "After a failover, records that only the lost home has are missing until it returns.";
        return new($"Set the failover of {topic}", Description, "Set failover", Address.Topic(tenant, topic, "regions"))
        {
            Command = new FedCommand("topic alter", topic).With("--tenant", tenant).With("--failover", mode),
            Run = () => SendAsync(visit, TopicCalls.Alter(topic, tenant, new() { Failover = mode }), $"The failover mode is {mode}"),
        };
    }

    public static Change Verify(Visit visit)
    {
        var (tenant, topic) = (visit.Need("tenant"), visit.Need("topic"));
        var description = $"This compares each mirror with the home, for at most {Show.Duration(VerifyBody.MaxTimeoutMs)}.";
        return new($"Verify the mirrors of {topic}", description, "Verify mirrors", Address.Topic(tenant, topic, "regions"))
        {
            Command = new FedCommand("mirror verify", topic).With("--tenant", tenant),
            Run = async () =>
            {
                var all = (await visit.Api.SendAsync(MirrorCalls.Verify(new() { Tenant = tenant, Topic = topic }))).Value.Partitions;
                var equal = all.Count(static partition => partition.State == "equal");
                return new Outcome($"Found {equal} of {Show.Count(all.Length, "mirrored partition")} equal")
                {
                    IsComplete = equal == all.Length,
                    Notes = all.Any(static at => at.State == "incomplete") ? ["`fed mirror verify` can compare for longer."] : [],
                }.WithTable(
                    "Topic|Region|Partition|Equal up to|State", all.OrderBy(static at => at.State == "equal"),
                    static at => [at.Topic, at.Region, at.Partition, at.Next, Show.State(at.State, at.Reason)]);
            },
        };
    }

    /// <param name="present">The mode that stays unless the user chooses one; null if the user has to choose.</param>
    public static string? FailoverMode(Form form, string? present)
    {
        (string, string)[] modes = [("manual", "Manual: an operator decides"), ("auto", "Automatic: the control nodes decide")];
        return form.Choice(
            "failover", "Failover", present is null ? modes : modes.Prepend(("", $"As it is: {present}")),
            "With automatic failover, the home accepts writes only while it reaches a majority of the control nodes.");
    }

    /// <param name="regions">Those that get the topic. Their clusters may lack guarantees.</param>
    private static async Task<Outcome> SendAsync(Visit visit, ControlCall<TopicResource> call, string headline, params string[] regions)
    {
        var answer = await visit.Api.SendAsync(call);
        var lacking = regions.Length == 0 ? null : await visit.Api.TryGetAsync(MirrorCalls.Differences(regions, answer.Value.Tenant));
        return Outcome.Of(answer, headline, [answer.Value.Reason, .. answer.Value.Warnings ?? [], .. lacking?.Differences ?? []]);
    }
}

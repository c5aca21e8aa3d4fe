using Federation.WebConsole.Api;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Sets the rules for a tenant's topics.</summary>
internal static class PolicyChange
{
    /// <summary>The API reads and checks the values.</summary>
    public static readonly (string Name, string Label, string Hint)[] Rules =
    [
        ("mirrors", "Mirrors of new topics", "Regions, such as us,ap. Each new topic gets these mirrors, however it is created."),
        ("data-regions", "Regions that may store data", "Such as eu. What is elsewhere already is named, and not deleted."),
        ("acks", "Acknowledgements", "all or any."),
        ("idempotence", "Idempotence", "required or any."),
        ("max-batch", "Largest batch", "Such as 1MB."),
        ("max-record", "Largest record", "Such as 100KB."),
        ("max-retention", "Longest retention", "Such as 7d, or any."),
        ("topic-names", "Names of topics", "Such as orders-*,billing-*."),
        ("key-schema", "Schema of keys", "registered or any."),
        ("value-schema", "Schema of values", "registered or any."),
        ("sharing", "Shared topics", "on or off. With off, the tenant can neither grant nor attach topics."),
    ];

    public static Change Describe(Visit visit, Form form)
    {
        var tenant = visit.Need("tenant");
        var topic = form.Text("topic", "Topic", "Its rules replace the same rules of the tenant. Empty: all topics.");
        var rules = Rules.Select(rule => (rule.Name, Value: form.Text(rule.Name, rule.Label, rule.Hint)))
            .Where(static rule => rule.Value is not null).ToDictionary(static rule => rule.Name, static rule => rule.Value!);
        if (rules.Count == 0)
        {
            form.Refuse("the form changes nothing");
        }

        const string Description = "Leave empty what stays as it is. The value none removes a rule.";
        return new($"Set policies of {tenant}", Description, "Set policies", Address.Tenant(tenant, "policies"))
        {
            Command = new FedCommand("policy set", [topic is null ? tenant : $"{tenant}/{topic}", .. TopicChanges.WordsOf(rules)]),
            IsOfFederation = true,
            Run = async () =>
            {
                var answer = await visit.Api.SendAsync(TenantCalls.SetPolicy(tenant, new() { Topic = topic, Rules = rules }));
                return Outcome.Of(answer, "The policies are set", answer.Value.Warnings ?? []);
            },
        };
    }
}

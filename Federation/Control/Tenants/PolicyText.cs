using System.Globalization;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Policies;
using Kernel;
using Kernel.Ids;
using QuotaService.Core.Quotas;

namespace Federation.Control.Tenants;

/// <summary>Reads and writes policies as operators write them: `acks=all`, `max-batch=1MB`, `max-retention=7d`. Pure.</summary>
internal static class PolicyText
{
    /// <summary>The value that removes a rule.</summary>
    public const string None = "none";

    private const string Any = "any";
    private const string Registered = "registered";

    /// <summary>Reads rules by name. Returns null and the reason if one is invalid.</summary>
    /// <param name="topic">The topic; empty for all topics.</param>
    public static (FederationCommand.SetPolicy? Command, string? Why) Read(string tenant, string topic, IReadOnlyDictionary<string, string> rules)
    {
        if (rules.Count == 0)
        {
            return (null, $"no rule is named; write for example {TopicPolicy.AllAcksRule}=all");
        }

        var policy = TopicPolicy.None;
        var removed = new List<string>();
        foreach (var (written, text) in rules)
        {
            if (Choice.Find(written, TopicPolicy.Rules) is not { } name)
            {
                return (null, $"there is no rule '{written}'{Spelling.Hint(written, TopicPolicy.Rules)}");
            }

            // Names of topics are case-sensitive, so NONE is such a name.
            if (name == TopicPolicy.NamesRule ? text == None : Choice.Find(text, None) is not null)
            {
                removed.Add(name);
            }
            else if (With(policy, name, text ?? "") is { } changed)
            {
                policy = changed;
            }
            else
            {
                return (null, $"'{text}' is no value for {name}: write {FormOf(name)}, or {None} to remove the rule");
            }
        }

        return (new(tenant, topic, policy, removed), null);
    }

    /// <summary>The policy's rules by name.</summary>
    public static Dictionary<string, string> Describe(TopicPolicy policy)
    {
        var rules = new Dictionary<string, string>();
        Add(TopicPolicy.AllAcksRule, Word(policy.AllAcks, "all"));
        Add(TopicPolicy.IdempotenceRule, Word(policy.Idempotence, "required"));
        Add(TopicPolicy.MaxBatchRule, Amount(policy.MaxBatchBytes));
        Add(TopicPolicy.MaxRecordRule, Amount(policy.MaxRecordBytes));
        Add(TopicPolicy.MaxRetentionRule, policy.MaxRetentionMs is { } ms ? ms == TopicPolicy.AnyRetention ? Any : Durations.Text(ms) : null);
        Add(TopicPolicy.NamesRule, policy.Names);
        Add(TopicPolicy.KeySchemaRule, Word(policy.KeySchema, Registered));
        Add(TopicPolicy.ValueSchemaRule, Word(policy.ValueSchema, Registered));
        Add(TopicPolicy.MirrorsRule, policy.Mirrors is "" ? Any : policy.Mirrors);
        Add(TopicPolicy.DataRegionsRule, policy.DataRegions);
        Add(TopicPolicy.SharingRule, policy.Sharing switch { true => "on", false => "off", null => null });
        return rules;

        static string? Amount(long? bytes) => bytes is { } known ? Quantity.Text(known, isBytes: true, isRate: false) : null;

        static string? Word(bool? isRequired, string required) => isRequired is null ? null : isRequired.Value ? required : Any;

        void Add(string name, string? value)
        {
            if (value is not null)
            {
                rules.Add(name, value);
            }
        }
    }

    /// <summary>The policy with one more rule; null if the value is invalid.</summary>
    private static TopicPolicy? With(TopicPolicy policy, string name, string text) => name switch
    {
        TopicPolicy.AllAcksRule when IsRequired(text, "all") is { } required => policy with { AllAcks = required },
        TopicPolicy.IdempotenceRule when IsRequired(text, "required") is { } required => policy with { Idempotence = required },
        TopicPolicy.MaxBatchRule when Quantity.TryParse(text, isRate: false, out var bytes, out _) => policy with { MaxBatchBytes = bytes },
        TopicPolicy.MaxRecordRule when Quantity.TryParse(text, isRate: false, out var bytes, out _) => policy with { MaxRecordBytes = bytes },
        TopicPolicy.MaxRetentionRule when Milliseconds(text) is { } ms => policy with { MaxRetentionMs = ms },
        TopicPolicy.NamesRule => policy with { Names = text },
        TopicPolicy.KeySchemaRule when IsRequired(text, Registered) is { } required => policy with { KeySchema = required },
        TopicPolicy.ValueSchemaRule when IsRequired(text, Registered) is { } required => policy with { ValueSchema = required },
        TopicPolicy.MirrorsRule when Choice.Find(text, Any) is not null => policy with { Mirrors = "" },
        TopicPolicy.MirrorsRule when Regions(text) is { } regions => policy with { Mirrors = regions },
        TopicPolicy.DataRegionsRule when Regions(text) is { } regions => policy with { DataRegions = regions },
        TopicPolicy.SharingRule when Choice.Find(text, "on", "off") is { } word => policy with { Sharing = word == "on" },
        _ => null,
    };

    private static string FormOf(string name) => name switch
    {
        TopicPolicy.AllAcksRule => "all or any",
        TopicPolicy.IdempotenceRule => "required or any",
        TopicPolicy.MaxBatchRule or TopicPolicy.MaxRecordRule => "an amount, as 1MB",
        TopicPolicy.MaxRetentionRule => "a time, as 7d or 12h, or any",
        TopicPolicy.KeySchemaRule or TopicPolicy.ValueSchemaRule => "registered or any",
        TopicPolicy.MirrorsRule => "regions, as us,ap, or any",
        TopicPolicy.DataRegionsRule => "regions, as eu,us",
        TopicPolicy.SharingRule => "on or off",
        _ => "names of topics, as orders-*,billing-*",
    };

    /// <summary>Names of regions without spaces and repetitions; null if the text is something else.</summary>
    private static string? Regions(string text)
    {
        var names = text.Split(',', StringSplitOptions.TrimEntries);
        return names.All(static name => RegionId.IsLegal(name)) ? string.Join(',', names.Distinct()) : null;
    }

    /// <summary>True for the word of a rule, false for `any`, and null for other texts.</summary>
    private static bool? IsRequired(string text, string word) => Choice.Find(text, word, Any) is { } found ? found == word : null;

    /// <summary>Reads a duration, or `any`. Null if the text is something else.</summary>
    private static long? Milliseconds(string text) =>
        Choice.Find(text, Any) is not null ? TopicPolicy.AnyRetention : Durations.TryParse(text, out var ms, out _) ? ms : null;
}

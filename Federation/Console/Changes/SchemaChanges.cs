using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;

namespace Federation.WebConsole.Changes;

/// <summary>Registers schemas and sets their compatibility, with a pass for the tenant's registry.</summary>
internal static class SchemaChanges
{
    private static readonly (string Name, string Label)[] Types = [("AVRO", "Avro"), ("PROTOBUF", "Protobuf"), ("JSON", "JSON Schema")];

    private static readonly string[] Levels =
        ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"];

    /// <summary>If the address names a subject, the form begins with its latest version.</summary>
    public static async Task<Change> RegisterAsync(Visit visit, Form form)
    {
        var tenant = visit.Need("tenant");
        var api = await visit.OpenTenantAsync(tenant);
        if (!visit.IsPost && visit["subject"] is { } named
            && await api.TryGetAsync<SubjectVersion>($"/registry/subjects/{named}/versions/latest") is { } latest)
        {
            visit.Prefill(
                ("type", latest.SchemaType), ("schema", Kernel.PrettyText.Of(latest.Schema)),
                ("references", string.Join('\n', (latest.References ?? []).Select(WordOf))));
        }

        var subject = form.Required("subject", "Subject", "Serializers use TOPIC-value and TOPIC-key.", "orders-value");
        var body = new
        {
            SchemaType = form.Choice("type", "Type", Types),
            Schema = form.Area("schema", "Schema", example: """{"type": "record", "name": "Order", "fields": []}"""),
            References = ReferencesOf(form),
        };
        var normalizes = form.Check("normalize", "Normalize", "Texts with the same meaning become one version.");
        const string Description = "The schema becomes the subject's next version, if its compatibility level allows that.";
        return new("Register a schema", Description, "Register schema", PageOf(tenant, visit["subject"]))
        {
            Command = new FedCommand("schema register", subject, "-").WithInput(body.Schema).With("--type", body.SchemaType)
                .WithEach("--reference", body.References.Select(WordOf)).WithFlag("--normalize", normalizes).WithPass(visit),
            Preview = async () =>
            {
                var check = (await api.PostAsync<CompatibilityCheck>(
                    $"/registry/compatibility/subjects/{subject}/versions?verbose=true&normalize={normalizes}", body)).Value;
                return new($"the schema is {(check.IsCompatible ? "" : "not ")}compatible")
                {
                    IsComplete = check.IsCompatible,
                    Notes = check.Messages ?? [],
                };
            },
            Run = async () =>
            {
                var stored = await api.PostAsync<RegisteredSchema>($"/registry/subjects/{subject}/versions?normalize={normalizes}", body);
                return new($"The schema is registered with the id {stored.Value.Id}")
                    { Next = ("Open the subject", PageOf(tenant, subject)) };
            },
        };
    }

    /// <summary>Without a subject, this sets the level of all subjects that have none of their own.</summary>
    public static async Task<Change> SetCompatibilityAsync(Visit visit, Form form)
    {
        var (tenant, subject) = (visit.Need("tenant"), visit["subject"]);
        var api = await visit.OpenTenantAsync(tenant);
        var config = subject is null ? (FormattableString)$"/registry/config" : $"/registry/config/{subject}?defaultToGlobal=true";
        var present = (await api.GetAsync<SubjectConfig>(config)).CompatibilityLevel;
        visit.Prefill(("level", present));
        var level = form.Choice("level", "Compatibility", Levels, "BACKWARD: a new version reads the records of the one before. "
            + "FORWARD: the other way round. FULL: both. TRANSITIVE: with all earlier versions.");
        var title = subject is null
            ? $"Set the default compatibility of {tenant}"
            : $"Set the compatibility of {Show.Visible(subject, 300)}";
        return new(title, $"The level is {present} now. A change applies to later versions.", "Set compatibility", PageOf(tenant, subject))
        {
            Command = new FedCommand("schema compatibility", subject is null ? [] : [subject]).With("--level", level)
                .WithPass(visit),
            Run = async () =>
                Outcome.Of(await api.PutAsync<SubjectConfig>(config, new { Compatibility = level }), $"The compatibility is {level}"),
        };
    }

    private static string PageOf(string tenant, string? subject) =>
        Address.Of($"/console/{(subject is null ? "schemas" : "schema")}?tenant={tenant}&subject={subject}");

    private static string WordOf(SubjectReference reference) => $"{reference.Name}={reference.Subject}:{reference.Version}";

    private static List<SubjectReference> ReferencesOf(Form form)
    {
        var references = new List<SubjectReference>();
        foreach (var (name, target) in form.Pairs("references", "References", "One name=subject:version on each line.", "Money=money:1"))
        {
            var colon = target.LastIndexOf(':');
            if (colon > 0 && int.TryParse(target[(colon + 1)..], out var version))
            {
                references.Add(new(name, target[..colon], version));
            }
            else
            {
                form.Refuse($"the reference {name} needs a subject and the number of a version, such as money:1");
            }
        }

        return references;
    }
}

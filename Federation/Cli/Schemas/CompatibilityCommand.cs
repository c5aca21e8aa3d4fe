using System.CommandLine;

namespace Federation.Cli.Schemas;

/// <summary>The level that applies to a subject.</summary>
/// <param name="Subject">Null for the default of all subjects.</param>
/// <param name="Inherited">Whether the subject has no level of its own.</param>
internal sealed record LevelRow(string? Subject, string? Level, bool Inherited);

/// <summary>`fed schema compatibility`.</summary>
internal static class CompatibilityCommand
{
    private static readonly Argument<string?> Subject = new("subject")
    {
        Description = "The subject (default: the level of all subjects that have none of their own)", Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<string> Level = new Option<string>("--level") { Description = "The level to set" }
        .OneOf(CheckCommand.Levels);

    public static Command Build() =>
        new Command("compatibility", "Shows or sets the compatibility level that new versions must have") { Subject, Level }.Asks(RunAsync);

    private static async Task<int> RunAsync(SchemaSession session)
    {
        var (registry, json, cancel) = (session.Registry, RegistryJson.Plain, session.Cancel);
        var context = session.Context is null ? null : $":{session.Context}:";
        var subject = session.Parsed.GetValue(Subject) switch
        {
            null => context,
            "" => throw new CliException("the subject is empty", ExitCode.Usage),
            var text => session.Subject(text),
        };
        var path = subject is null ? "config" : $"config/{SubjectText.Segment(subject)}";
        if (session.Parsed.GetValue(Level) is { } wanted)
        {
            Dictionary<string, string> body = new() { ["compatibility"] = wanted };
            await registry.SendAsync(HttpMethod.Put, path, body, json.DictionaryStringString, json.JsonElement, cancel)
                .ConfigureAwait(false);
        }

        var type = json.DictionaryStringJsonElement;
        var own = await registry.TryGetAsync(path, type, cancel).ConfigureAwait(false);
        var config = await registry.GetAsync($"{path}?defaultToGlobal=true", type, cancel).ConfigureAwait(false);
        const string Member = "compatibilityLevel";
        var row = new LevelRow(subject, config.TryGetValue(Member, out var level) ? $"{level}" : null, own?.ContainsKey(Member) != true);
        string[] cells = [subject ?? "(default)", row.Level ?? "?", row.Inherited ? "yes" : "no"];
        Output.Print(row, json.LevelRow, session.Format, ["SUBJECT", "LEVEL", "INHERITED"], [cells], session.Out);
        return ExitCode.Ok;
    }
}

using System.CommandLine;
using System.Text;

namespace Federation.Cli.Schemas;

/// <summary>`fed schema export`: all versions with their ids, deleted ones too, all settings and keys, into one file.</summary>
internal static class ExportCommand
{
    private const string DefaultName = "schemas.jsonl";

    public static Command Build()
    {
        var prefix = new Option<string?>("--prefix") { Description = "Only subjects whose names begin with this text. The export then lacks the settings of contexts" };
        var target = new Option<string>("--out")
        {
            Description = $"The file, or a folder for {DefaultName} in it; - for standard output",
            DefaultValueFactory = _ => DefaultName,
        };
        return new Command("export", "Writes a whole registry, or one context of it, as JSON lines. Works with every registry that has Confluent's API") { prefix, target }
            .Asks(async session =>
            {
                var file = await ReadAsync(session, session.Parsed.GetValue(prefix)).ConfigureAwait(false);
                var path = session.Parsed.GetValue(target)!;
                if (path == "-")
                {
                    file.Write(session.Out);
                    return ExitCode.Ok;
                }

                path = Directory.Exists(path) ? Path.Combine(path, DefaultName) : path;
                WriteWhole(file, path);
                var report = new ExportReport(path, file.Schemas.Count, file.Schemas.Count(schema => schema.Deleted == true), file.Settings.Count);
                if (file.Keys.Count > 0)
                {
                    report = report with { Keys = file.Keys.Count };
                    session.Say($"encryption keys in the file: {file.Keys.Count}");
                }

                Output.Print(report, RegistryJson.Plain.ExportReport, session.Format, ["FILE", "SCHEMAS", "OF THEM DELETED", "SETTINGS"],
                    [[path, $"{report.Schemas}", $"{report.Deleted}", $"{report.Settings}"]], session.Out);
                return ExitCode.Ok;
            });
    }

    private static async Task<ExportFile> ReadAsync(SchemaSession session, string? prefix)
    {
        var search = SubjectText.Search(prefix, session.Context);

        // Without `complete`, a registry leaves out the subjects that the user may not read.
        var all = await session.Registry.SchemasAsync(search, "&deleted=true&aliases=true&complete=true", session.Cancel)
            .ConfigureAwait(false);
        HashSet<VersionKey>? live = null;
        if (all.Any(schema => schema.Deleted is null))
        {
            // A registry that does not mark what is deleted gives it apart.
            var rest = await session.Registry.SchemasAsync(search, "", session.Cancel).ConfigureAwait(false);
            live = [.. rest.Select(schema => new VersionKey(schema.Subject!, schema.Version))];
        }

        var lines = all.Select(schema => new ExportLine
        {
            Kind = ExportFile.SchemaKind,
            Subject = schema.Subject,
            Version = schema.Version,
            Id = schema.Id,
            SchemaType = schema.Type,
            References = schema.References,
            Metadata = schema.Metadata,
            RuleSet = schema.RuleSet,
            Schema = schema.Schema,
            Deleted = (live is null ? schema.Deleted == true : !live.Contains(new VersionKey(schema.Subject!, schema.Version))) ? true : null,
        });
        var ordered = ReferenceOrder.Of(lines);
        Warn(session, ordered);

        // Aliases have settings and perhaps no schema.
        var names = all.Select(schema => schema.Subject!).Concat(all.SelectMany(schema => schema.Aliases ?? [])).ToHashSet(StringComparer.Ordinal);
        var reader = new RegistrySettingsReader(session.Registry);
        if (await reader.NamesAsync(search, session.Cancel).ConfigureAwait(false) is { } listed)
        {
            names.UnionWith(listed.Where(name => string.IsNullOrEmpty(prefix) || name != ContextName(SubjectText.ContextOf(name))));
        }
        else
        {
            session.Say("this registry does not list settings, so those of subjects and contexts without schemas are not exported");
        }

        if (string.IsNullOrEmpty(prefix))
        {
            names.UnionWith(session.Context is { } only ? [ContextName(only)]
                : (await reader.ContextsAsync(session.Cancel).ConfigureAwait(false)).Select(ContextName).Append(SubjectText.Global));
        }
        else if (names.Count == 0)
        {
            throw new CliException($"no subject begins with '{prefix}'; nothing was written", ExitCode.NotFound);
        }

        var progress = new ProgressLine(session.Error, "settings", names.Count);
        return new ExportFile(ordered, await reader.AllAsync(names, progress, session.Cancel).ConfigureAwait(false))
        {
            Keys = await KeysAsync(session, search, ordered).ConfigureAwait(false),
        };
    }

    /// <summary>Other registries may refuse /dek-registry in any way. That only fails the export if a schema needs keys.</summary>
    private static async Task<List<ExportedKey>> KeysAsync(SchemaSession session, string search, List<ExportLine> schemas)
    {
        var encrypts = schemas.Exists(static line => line.RuleSet?.GetRawText().Contains("\"ENCRYPT", StringComparison.Ordinal) == true);
        try
        {
            var keys = await new KeyExport(session.Registry, session.Cancel).ReadAsync(search).ConfigureAwait(false);
            return keys.ConvertAll(key => key.WithoutSecrets(session.Say, "Clients that need them take them from their own settings"));
        }
        catch (CliException e) when (!encrypts)
        {
            session.Say($"no schema encrypts, and encryption keys are not exported: {e.Message}");
            return [];
        }
    }

    private static string ContextName(string context) => context == SubjectText.DefaultContext ? "" : $":{context}:";

    private static void Warn(SchemaSession session, List<ExportLine> schemas)
    {
        var known = schemas.Select(VersionKey.Of).ToHashSet();
        foreach (var missing in schemas.SelectMany(ReferenceOrder.Targets).Where(target => !known.Contains(target)).Distinct())
        {
            session.Say($"{missing} is not in the export, but schemas in it refer to it: the registry that imports the file has to have it");
        }
    }

    /// <summary>An export that fails must not leave half a file in place of a whole one.</summary>
    private static void WriteWhole(ExportFile file, string path)
    {
        var part = path + ".part";
        try
        {
            using (var writer = new StreamWriter(part, append: false, new UTF8Encoding(encoderShouldEmitUTF8Identifier: false)))
            {
                file.Write(writer);
            }

            File.Move(part, path, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException($"{path}: {e.Message}", ExitCode.Error);
        }
    }
}

/// <summary>What `fed schema export -o json` prints.</summary>
internal sealed record ExportReport(string File, int Schemas, int Deleted, int Settings, int? Keys = null);

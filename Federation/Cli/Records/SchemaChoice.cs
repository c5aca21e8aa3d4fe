using System.Globalization;
using Federation.Cli.Schemas;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records;

/// <summary>The schema that --schema or --key-schema names.</summary>
/// <param name="Schema">For a file, it has no id before <see cref="RegisterAsync"/>.</param>
/// <param name="File">Null if the schema is from the registry.</param>
internal sealed record SchemaChoice(RecordSchema Schema, string Subject, SchemaFile? File)
{
    public const string Forms = "latest, a version, SUBJECT:VERSION, id=ID, or a file (.avsc, .proto, .json) that is registered if it is new";

    /// <summary>Finds or reads the schema. Throws <see cref="CliException"/> and <see cref="SchemaLookupException"/>.</summary>
    /// <param name="subject">The subject unless the text names one.</param>
    public static async Task<SchemaChoice?> FindAsync(string? text, string subject, SchemaCatalog schemas, CancellationToken cancel)
    {
        if (text is null)
        {
            return null;
        }

        if (SchemaFile.TypeOf(text) is not null)
        {
            var file = SchemaFile.Read(text, type: null, references: null);
            SchemaTypes.TryParse(file.Type, out var type);
            return new(RecordSchema.Parse(0, type, SchemaSource.Of(file.Text)), subject, file);
        }

        if (text.StartsWith("id=", StringComparison.Ordinal))
        {
            return new(await schemas.ByIdAsync(NumberIn(text[3..]), subject, cancel).ConfigureAwait(false), subject, null);
        }

        var (named, version) = SubjectText.WithVersion(text) is (var own, { } given) ? (own, given) : (subject, text);
        return new(await schemas.ByVersionAsync(named, version == "latest" ? null : NumberIn(version), cancel).ConfigureAwait(false), named, null);

        int NumberIn(string digits) => int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
            : throw new CliException($"'{text}' names no schema; expected {Forms}", ExitCode.Usage);
    }

    /// <summary>The schema with its id. Throws <see cref="SchemaLookupException"/>.</summary>
    public async Task<RecordSchema> RegisterAsync(SchemaCatalog schemas, CancellationToken cancel) =>
        File is null ? Schema : await schemas.RegisterAsync(Subject, Schema.Type, File.Text, cancel).ConfigureAwait(false);
}

using CsCheck;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Contracts;
using SchemaRegistry.Core.Subjects.Records;
using Xunit;

namespace Tests.Registry.Subjects;

/// <summary>Look-ups of a text with which a version was found before.</summary>
public class SpellingTests
{
    private static readonly SubjectName Name = SubjectName.Parse("s");

    [Fact]
    public void A_spelling_is_parsed_once()
    {
        var image = RegistryImage.Empty.With(Version(1, "a b")).With(Version(2, "a b c"));
        var request = new SchemaRequest { Text = " a\n  b" };
        Assert.Equal(1, SchemaLookup.FindRequested(image, new SchemaParser(WordLanguage.Of), Name, request, false, RegistryConfig.Empty, false)?.Version);
        var unused = new SchemaParser(static _ => throw new InvalidOperationException("parsed again"));
        Assert.Equal(1, SchemaLookup.FindRequested(image, unused, Name, request, false, RegistryConfig.Empty, false)?.Version);
    }

    [Fact]
    public void Remembered_spellings_change_no_answer()
    {
        string[] texts = ["a b", "b a", " b  a", "a  b", "c"];
        var step = Gen.Select(Gen.Int[0, 9], Gen.Int[1, 4], Gen.Int[0, texts.Length - 1].Select(i => texts[i]), Gen.Int[0, 31]);
        step.List[1, 80].Sample(static steps =>
        {
            var (image, parser) = (RegistryImage.Empty, new SchemaParser(WordLanguage.Of));
            foreach (var (kind, version, text, flags) in steps)
            {
                var (normalize, withDeleted, latestOnly, isJson) = ((flags & 1) != 0, (flags & 2) != 0, (flags & 4) != 0, (flags & 8) != 0);
                var metadata = flags > 27 ? new SchemaMetadata(null, null, null).With("owner", "x") : null;
                if (kind < 3)
                {
                    image = image.With(kind == 0 && withDeleted ? new SchemaRecord("s", version, null) : Version(version, text, isJson, metadata, isDeleted: kind == 0));
                    continue;
                }

                var request = new SchemaRequest { Text = text, Type = isJson ? "JSON" : null, Metadata = metadata };
                var candidate = parser.Parse(image, Name.Context, request, normalize, ParseRules.Lookup);
                Assert.Same(
                    SchemaLookup.FindAsRegistered(image, parser, Name, candidate, RegistryConfig.Empty, withDeleted, latestOnly),
                    SchemaLookup.FindRequested(image, parser, Name, request, normalize, RegistryConfig.Empty, withDeleted, latestOnly));
            }
        }, iter: 500, threads: 1);
    }

    [Fact]
    public void A_stored_text_keeps_its_characters()
    {
        const string Text = "größe 大小 😀";
        var schema = Version(1, Text).Schema!.AsDeleted();
        Assert.Equal((Text, Text.Length), (schema.Text, schema.TextLength));
    }

    private static SchemaRecord Version(int version, string text, bool isJson = false, SchemaMetadata? metadata = null, bool isDeleted = false) => new("s", version,
        new StoredSchema("s", version, version, SchemaIdentity.Of(text, [], metadata, null), isJson ? SchemaType.Json : SchemaType.Avro, [], metadata, null, text, isDeleted, 0));
}

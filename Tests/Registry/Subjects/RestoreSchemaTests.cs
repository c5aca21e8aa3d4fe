using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Importing;
using SchemaRegistry.Core.Subjects.Records;
using Xunit;

namespace Tests.Registry.Subjects;

/// <summary>The schemas of a fork return to a registry that has continued without them.</summary>
public class RestoreSchemaTests
{
    private readonly LedgerRun _lost = new();
    private readonly LedgerRun _home = new();

    [Fact]
    public void Ids_and_references_return_and_the_latest_version_stays()
    {
        _lost.Register("s", "lost");
        _lost.Register("user", "@s", new() { References = [new("s", "s", 1)] });
        _home.Run(new RegisterSchema("s", new() { Text = "new" }, Normalize: false, Force: true) { LastFailover = 1 });

        Assert.All(Restore(), static reply => Assert.IsType<RegistryReply.Registered>(reply));
        Assert.All(Restore(), static reply => Assert.IsType<RegistryReply.Done>(reply));

        var user = _home.Image.Context(".").Schema(2)!;
        Assert.Equal(1, _home.Image.Schema(new("s", user.References[0].Version))!.Id);
        Assert.Equal("new", _home.Image.Subjects["s"].Latest!.Text);
        Assert.Null(_home.Image.Subjects["user"].Latest);
    }

    [Fact]
    public void An_id_that_names_another_schema_is_refused_with_what_refers_to_it()
    {
        _lost.Register("s", "lost");
        _lost.Register("user", "@s", new() { References = [new("s", "s", 1)] });
        _home.Register("s", "new");
        Assert.All(Restore(), static reply => Assert.IsType<RegistryReply.Refused>(reply));
    }

    [Fact]
    public void A_schema_that_was_deleted_permanently_does_not_return()
    {
        _lost.Register("s", "lost");
        Assert.Empty(RestoreSchema.For([.. Fork(), new SchemaRecord("s", 1, null)]));
    }

    private IEnumerable<SchemaRecord> Fork() => _lost.Image.Subjects.Values.SelectMany(static subject => subject.Versions.Values)
        .OrderBy(static schema => schema.Id).Select(static schema => new SchemaRecord(schema.Subject, schema.Version, schema));

    private List<RegistryReply> Restore() => RestoreSchema.For(Fork()).ConvertAll(_home.Run);
}

using CsCheck;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Importing;
using SchemaRegistry.Core.Subjects.Records;
using Xunit;

namespace Tests.Registry.Subjects;

/// <summary>An imported tenant's registry gets the schemas of its old one, while both are in use.</summary>
public class OldLogMergeTests
{
    private const int Block = OldLogMerge.IdBlock;
    private readonly LedgerRun _old = new();
    private readonly LedgerRun _own = new();
    private RegistryImage? _merged;

    [Fact]
    public void New_ids_are_above_the_old_ones_before_the_first_merge_and_after_the_cluster_is_removed()
    {
        Assert.Equal(Block + 1, Register(_own, "a", "a", hasOld: true).Id);
        Merge();
        Assert.Equal(Block + 1, Register(_own, ":.other:a", "b").Id);
        _own.Run(new RegisterSchema("b", new() { Text = "b" }, Normalize: false, Force: true) { LastFailover = 1 });
        Assert.Equal(Block + 2 + SchemaIds.GapPerEpoch, _own.Image.Subjects["b"].Latest!.Id);

        // After the tenant's schemas were copied back, the old registry continues above them.
        _old.Ledger.Apply(new HighestIdRecord(".", Block + 5));
        Merge();
        Assert.Equal((2 * Block) + 1, Register(_own, "c", "c").Id);
    }

    [Fact]
    public void A_colliding_id_is_reported_and_imported_only_when_the_tenant_has_deleted_its_schema()
    {
        Register(_own, "customers", "customer");
        Register(_old, "orders", "item");
        _old.Register("carts", "@o", new() { References = [new("o", "orders", 1)] });
        Register(_old, "other", "other");
        Assert.Equal([(1, "customers"), (2, null)], Merge().Collisions().Select(static pair => (pair.Old.Id, pair.Own?.Subject)));
        Assert.Equal(("customer", null, "other"), (TextOf(1), TextOf(2), TextOf(3)));

        _own.Run(new DeleteSubject("customers", IsPermanent: false));
        _own.Run(new DeleteSubject("customers", IsPermanent: true));
        Assert.Empty(Merge().Collisions());
        Assert.Equal(("item", "@o"), (TextOf(1), TextOf(2)));
    }

    [Fact]
    public void A_version_that_both_have_used_keeps_its_schema_and_references_lead_to_the_other_one()
    {
        Register(_own, "s", "ours", hasOld: true);
        Register(_old, "s", "theirs");
        _old.Register("user", "@s", new() { References = [new("s", "s", 1)] });
        Assert.Equal("theirs", Assert.Single(Merge().Displaced()).Text);
        Assert.Equal("ours", _own.Image.Subjects["s"].Latest!.Text);
        Assert.Equal("theirs", _own.Image.Schema(new("s", _own.Image.Subjects["user"].Latest!.References[0].Version))!.Text);
        Assert.Equal(1, Register(_own, "s", "theirs").Id);
        Assert.Empty(Merge().Displaced());
    }

    [Fact]
    public void The_same_schema_in_both_registries_is_no_conflict()
    {
        Register(_own, "s", "same", hasOld: true);
        Register(_old, "s", "same");
        Merge();
        Register(_old, "s", "next");
        Assert.Empty(Merge().Displaced());
        Assert.Equal(["next", "same"], _own.Image.Subjects["s"].LiveNewestFirst.Select(static schema => schema.Text));
    }

    [Fact]
    public void Changes_follow_but_modes_do_not_and_the_tenants_own_changes_stay()
    {
        Register(_old, "a", "a");
        Register(_old, "b", "b");
        _old.Ledger.Apply(new ConfigRecord(null, new() { Level = CompatibilityLevel.Full }));
        Merge();
        Assert.Equal(CompatibilityLevel.Full, _own.Image.Configs[""].Level);
        _own.Run(new ClearConfig(null));
        foreach (var isPermanent in (bool[])[false, true])
        {
            _own.Run(new DeleteSubject("a", isPermanent));
            _old.Run(new DeleteSubject("b", isPermanent));
        }

        _old.Ledger.Apply(new ConfigRecord("c", new() { Level = CompatibilityLevel.None }));
        _old.Run(new SetMode(null, "READONLY", Force: true));
        Merge();
        Assert.Equal((null, "b"), (TextOf(1), TextOf(2)));
        Assert.Null(_own.Image.Subjects["b"].Latest);
        Assert.Equal(["c"], _own.Image.Configs.Keys);
        Assert.Empty(_own.Image.Modes);
    }

    [Fact]
    public void Each_id_keeps_its_schema_whatever_both_registries_do() =>
        Gen.Select(Gen.Int[0, 8], Gen.Bool.Select(isFirst => isFirst ? "a" : "b"), Gen.Int[1, 4]).Array[1, 40].Sample(
            steps =>
            {
                var (test, given) = (new OldLogMergeTests(), new List<StoredSchema>());
                foreach (var (kind, subject, number) in steps.Append((8, "", 0)))
                {
                    _ = kind switch
                    {
                        < 3 => Register(test._old, subject, $"text{number}"),
                        3 => Register(test._own, subject, $"text{number}", hasOld: true),
                        4 or 5 => test._old.Run(new DeleteVersion(subject, $"{number}", IsPermanent: kind == 5)),
                        6 => (object)test._own.Run(new DeleteVersion(subject, $"{number}", IsPermanent: false)),
                        _ => null,
                    };
                    if (kind > 6)
                    {
                        given.AddRange(((LedgerRun[])[test._old, test._own])
                            .SelectMany(static run => run.Image.Subjects.Values).SelectMany(static one => one.Versions.Values));
                        Assert.Empty(test.Merge().Collisions());
                        Assert.All(given, schema => Assert.Equal(schema.Text, test.TextOf(schema.Id)));
                    }
                }
            },
            iter: 3000);

    private static StoredSchema Register(LedgerRun run, string subject, string text, bool hasOld = false) =>
        Assert.IsType<RegistryReply.Registered>(
            run.Run(new RegisterSchema(subject, new() { Text = text }, Normalize: false, Force: true) { HasOldRegistry = hasOld })).Schema;

    private string? TextOf(int id) => _own.Image.Context(".").Schema(id)?.Text;

    /// <summary>Writes one record of each plan, and restarts from a snapshot after it.</summary>
    private OldLogMerge Merge()
    {
        OldLogMerge Next() => new(_own.Ledger.Parser, _own.Image, _merged, _old.Image);
        for (var count = 0; Next().Plan().FirstOrDefault() is { } planned; count++)
        {
            Assert.InRange(count, 0, 100);
            Assert.IsType<RegistryReply.Done>(_own.Run(new AppendImported(0, [planned])));
            var snapshot = _own.Image.ToRecords().ToList();
            _own.Ledger.Reset();
            snapshot.ForEach(one => _own.Ledger.Apply(RecordCodec.Decode(RecordCodec.EncodeKey(one), RecordCodec.EncodeValue(one), 1)!));
        }

        _merged = _old.Image;
        return Next();
    }
}

using SchemaRegistry.Core.Keys;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Records;
using Xunit;

namespace Tests.Registry.Subjects;

public class KeyRulesTests
{
    private static readonly KeySet WithKek = KeySet.Empty.With(KeyRecord.Of(new(new("k"))));

    [Fact]
    public void Records_are_read_as_they_were_written_and_damaged_ones_throw_nothing()
    {
        var random = new Random(62);
        for (var i = 0; i < 2000; i++)
        {
            var text = new string(random.GetItems("a\"\\/ é{".AsSpan(), random.Next(1, 9)));
            var key = i % 2 == 0 ? Dek(i + 1, text) : new(new(text)) { KmsType = text, KmsKeyId = "i", Doc = text };
            var record = KeyRecord.Of(key with { TimestampMs = random.NextInt64(), Fingerprint = text, PendingAt = i % 3 == 0 ? i : null });
            byte[][] parts = [RecordCodec.EncodeKey(record), RecordCodec.EncodeValue(record)!];
            Assert.Equal(record, RecordCodec.Decode(parts[0], parts[1], timestampMs: 0));

            var part = parts[random.Next(2)];
            part[random.Next(part.Length)] = (byte)random.Next(256);
            Assert.True(RecordCodec.Decode(parts[0], parts[1], timestampMs: 0) is null or KeyRecord);
            Assert.InRange(OldKeyMerge.Apply(KeySet.Empty, parts[0], parts[1], timestampMs: 0).All.Count, 0, 1);
        }
    }

    [Fact]
    public void The_record_of_a_lost_race_is_repaired_before_compaction()
    {
        var winner = KeyRecord.Of(Dek(1, "AAAA"));
        Assert.Equal(winner, Assert.Single(RegistryImage.Empty.With(winner).Repairs(KeyRecord.Of(Dek(1, "BBBB")))));
    }

    [Fact]
    public void The_number_of_keys_is_limited()
    {
        var full = Enumerable.Range(2, KeyRules.MaxKeys - 1).Aggregate(WithKek, (keys, i) => keys.With(KeyRecord.Of(Dek(i, "AAAA"))));
        Assert.Equal(40972, CodeOf(full, new CreateKey(Dek(1, "AAAA"), Confirmed: null)));
    }

    [Fact]
    public void An_old_registry_changes_only_its_own_keys_and_rotates_them_alone()
    {
        var old = KeySet.Empty.With(KeyRecord.Of(Dek(1, "AAAA"))).With(KeyRecord.Of(Dek(2, "BBBB")));
        var own = WithKek.With(KeyRecord.Of(Dek(1, "CCCC")));
        own = own.With(Assert.Single(OldKeyMerge.Plan(own, old)));

        Assert.Empty(OldKeyMerge.Plan(own, old));
        Assert.Equal([true, false], old.All.Select(key => OldKeyMerge.Collides(own, key)));
        Assert.Equal("DDDD", Assert.Single(OldKeyMerge.Plan(own, old.With(KeyRecord.Of(Dek(2, "DDDD"))))).Key!.Material);
        Assert.Equal(42271, CodeOf(own, new CreateKey(Dek(3, "EEEE"), Confirmed: null) { HasOldRegistry = true }));
        Assert.Single(KeyRules.Decide(own, new CreateKey(Dek(3, "EEEE"), Confirmed: null), nowMs: 1).Records);
    }

    private static EncryptionKey Dek(int version, string material) => new(KeyId.OfDek("k", "s", null, version)) { Material = material };

    private static int CodeOf(KeySet keys, KeyCommand command) =>
        Assert.Throws<RegistryException>(() => KeyRules.Decide(keys, command, nowMs: 1)).Error.Code;
}

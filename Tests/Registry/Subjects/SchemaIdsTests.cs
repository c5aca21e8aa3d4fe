using CsCheck;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Records;
using Xunit;

namespace Tests.Registry.Subjects;

/// <summary>Schema ids after failovers that lose the last records of the log.</summary>
public class SchemaIdsTests
{
    /// <summary>Each new home continues a part of the log of any earlier home, as a region does that was cut off since then.</summary>
    [Fact]
    public void No_id_names_two_schemas_whatever_the_failovers_lose()
    {
        Gen.Select(Gen.Int[0, 100], Gen.Int[0, 100], Gen.Int[1, 3], Gen.Bool.Select(isOther => isOther ? ":.other:s" : "s").Array[0, 4]).Array[1, 6].Sample(homes =>
        {
            var given = new HashSet<(string Subject, int Id)>();
            var logs = new List<List<RegistryRecord[]>> { new() };
            var epoch = 0L;
            foreach (var (source, kept, epochs, subjects) in homes)
            {
                var log = logs[source % logs.Count];
                log = log[..(kept % (log.Count + 1))];
                var run = Replay(log.SelectMany(batch => batch));
                foreach (var subject in subjects)
                {
                    run.Log.Clear();
                    Assert.True(given.Add((subject, Register(run, subject, $"text{given.Count}", epoch))));
                    log.Add([.. run.Log]);
                }

                logs.Add(log);
                epoch += epochs;
            }
        });
    }

    [Fact]
    public void Ids_are_left_out_once_for_each_failover_also_after_a_snapshot()
    {
        var run = new LedgerRun();
        Assert.Equal(1, Register(run, "a", "a", 0));
        Assert.Equal(1, Register(run, "same", "a", 2));
        Assert.Equal(200_002, Register(run, "b", "b", 2));
        run = Replay(run.Image.ToRecords());
        Assert.Equal(200_003, Register(run, "c", "c", 2));
        Assert.Equal(300_004, Register(run, "d", "d", 3));
    }

    [Fact]
    public void A_failover_after_the_control_ledger_was_restored_leaves_out_ids_too()
    {
        var run = new LedgerRun();
        var id = Register(run, "a", "a", 5);
        Assert.Equal(id + 1 + SchemaIds.GapPerEpoch, Register(run, "b", "b", 2));
    }

    [Fact]
    public void A_failover_never_uses_up_the_ids()
    {
        var run = new LedgerRun();
        Assert.Equal(1 << 30, Register(run, "a", "a", long.MaxValue));
        Assert.Equal(int.MaxValue, SchemaIds.Next(ContextImage.Empty(".") with { HighestId = int.MaxValue - 1 }, 7));
    }

    private static LedgerRun Replay(IEnumerable<RegistryRecord> records)
    {
        var run = new LedgerRun();
        foreach (var record in records)
        {
            var value = RecordCodec.EncodeValue(record);
            run.Ledger.Apply(RecordCodec.Decode(RecordCodec.EncodeKey(record), value, 1)!);
        }

        return run;
    }

    private static int Register(LedgerRun run, string subject, string text, long lastFailover) => Assert.IsType<RegistryReply.Registered>(
        run.Run(new RegisterSchema(subject, new SchemaRequest { Text = text }, Normalize: false, Force: true) { LastFailover = lastFailover })).Schema.Id;
}

using System.Buffers;
using Broker.Node.Journaling;

namespace Tests.Unit.Storage;

public class JournalFormatTests
{
    private const long Id = 0x0102030405060708;

    private static readonly JournalEntry Entry = new(new(new("00112233-4455-6677-8899-aabbccddeeff"), "t-0"), 5, 9, new byte[] { 1, 2 });

    /// <summary>A broker may crash before an upgrade, so later releases must read these bytes.</summary>
    [Fact]
    public void The_stored_format_stays_the_same()
    {
        var stored = Convert.FromHexString(
            "010203040506070829D4D1CB0000002701" + "00112233445566778899AABBCCDDEEFF000000000000000500000009000000020003742D300102");
        Assert.Equal(stored, Block(Encode([Entry])));
        Assert.Equal(Encode([Entry]), Encode(JournalFormat.Read(stored, Id)));
        Assert.Empty(JournalFormat.Read(stored, Id + 2));
    }

    [Fact]
    public void Only_the_last_block_may_be_torn()
    {
        var block = Block(Encode([Entry]));
        for (var at = 0; at < block.Length; at++)
        {
            byte[] changed = [.. block[..at], (byte)~block[at], .. block[(at + 1)..]];
            Assert.Single(Read([.. block, .. block[..at]]));
            Assert.Single(Read([.. block, .. changed]));
            Assert.Throws<InvalidDataException>(() => Read([.. changed, .. block]));
        }
    }

    [Fact]
    public void Any_entries_with_a_valid_checksum_are_read_or_refused()
    {
        var random = new Random(60);
        for (var i = 0; i < 5000; i++)
        {
            var entries = Encode([Entry, Entry, Entry]);
            random.NextBytes(entries.AsSpan(random.Next(entries.Length - 2), 2));
            var block = Block(entries[..^(random.Next(2) * random.Next(entries.Length))]);
            var failure = Record.Exception(() => Assert.All(Read(block), static e => Assert.True(e.Position >= 0 && e.BaseOffset >= 0)));
            Assert.True(failure is null or InvalidDataException, $"{i}: {failure}");
        }
    }

    private static JournalEntry[] Read(byte[] file) => [.. JournalFormat.Read(file, Id)];

    private static byte[] Encode(IEnumerable<JournalEntry> entries)
    {
        var bytes = new ArrayBufferWriter<byte>();
        entries.ToList().ForEach(entry => JournalFormat.WriteEntry(bytes, entry));
        return bytes.WrittenSpan.ToArray();
    }

    private static byte[] Block(byte[] entries)
    {
        var block = new byte[JournalFormat.BlockHeaderBytes + entries.Length];
        JournalFormat.WriteBlock(block, Id, entries);
        return block;
    }
}

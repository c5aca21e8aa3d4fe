using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using Kernel.Machines;

namespace Tests.Unit.Quorum;

/// <summary>A small ledger: a list of different words.</summary>
internal sealed class Words : IImageLedger<string, string, string, Words.State>
{
    public State Image { get; private set; } = new([]);

    public Decision<string, string> Decide(string command, Now now) =>
        Image.All.Contains(command) ? new([], $"{command} is there") : new([command], $"{command} is number {Image.All.Count}");

    public void Apply(string record) => Image = new State(Image.All.Add(record));

    public void Return(State image) => Image = image;

    public sealed record State(ImmutableList<string> All);

    internal sealed class Codec(int level = 1, int oldestLevel = 1) : ILedgerCodec<string, State>
    {
        public int Level => level;

        public int OldestLevel => oldestLevel;

        /// <summary>Called before an image is written. Tests use it to simulate a disk that fails.</summary>
        public Action OnWriteImage { get; init; } = static () => { };

        // Words in capitals are a record type that level 2 introduced.
        public int LevelOf(string record) => record.All(char.IsUpper) ? 2 : 1;

        public void WriteRecord(IBufferWriter<byte> to, string record) => to.Write(Encoding.UTF8.GetBytes(record));

        public string ReadRecord(ReadOnlySpan<byte> bytes) => Encoding.UTF8.GetString(bytes);

        public void WriteImage(IBufferWriter<byte> to, State image)
        {
            OnWriteImage();
            to.Write(Encoding.UTF8.GetBytes(string.Join('\n', image.All)));
        }

        public State ReadImage(ReadOnlySpan<byte> bytes) =>
            new(bytes.IsEmpty ? [] : [.. Encoding.UTF8.GetString(bytes).Split('\n')]);
    }
}

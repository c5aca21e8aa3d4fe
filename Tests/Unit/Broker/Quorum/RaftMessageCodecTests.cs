using System.Buffers;
using System.Collections.Immutable;
using Consensus;
using CsCheck;

namespace Tests.Unit.Quorum;

public class RaftMessageCodecTests
{
    private static readonly Gen<ReplicaKey> Key = Gen.Select(Gen.Int[0, 9], Gen.Guid, (id, directory) => new ReplicaKey(id, directory));
    private static readonly Gen<Voter> Voter = Gen.Select(Key, Gen.OneOf("", "host:19092", "[::1]:1"), (key, endpoint) => new Voter(key, endpoint));
    private static readonly Gen<Voter?> Leader = Gen.Select(Gen.Bool, Voter, (has, voter) => has ? voter : null);
    private static readonly Gen<LogPosition> Position = Gen.Select(Gen.Long, Gen.Int, (offset, epoch) => new LogPosition(offset, epoch));
    private static readonly Gen<LogPosition?> Optional = Gen.Select(Gen.Bool, Position, (has, position) => has ? position : (LogPosition?)null);
    private static readonly Gen<FetchError> Error = Gen.Int[0, 3].Select(e => (FetchError)e);

    private static readonly Gen<LogEntry> Entry = Gen.Select(Gen.Int[0, 99], Gen.Bool, Gen.Byte.Array[0, 40], Voter, (epoch, isConfig, payload, voter) => isConfig
        ? new LogEntry(epoch, EntryKind.Config, default, new QuorumConfig([voter], 1))
        : new LogEntry(epoch, EntryKind.Records, payload));

    private static readonly Gen<RaftMessage> Message = Gen.OneOf<RaftMessage>(
        Gen.Select(Key, Key, Gen.Int, Gen.Int, Gen.Long, Gen.Bool, (a, b, c, d, e, f) => (RaftMessage)new RaftMessage.VoteRequest(a, b, c, d, e, f)),
        Gen.Select(Key, Gen.Int, Leader, Gen.Bool, Gen.Bool, (a, b, c, d, e) => (RaftMessage)new RaftMessage.VoteResponse(a, b, c, d, e)),
        Gen.Select(Voter, Key, Gen.Int, (a, b, c) => (RaftMessage)new RaftMessage.BeginQuorumEpochRequest(a, b, c)),
        Gen.Select(Gen.Int, Leader, (a, b) => (RaftMessage)new RaftMessage.BeginQuorumEpochResponse(a, b)),
        Gen.Select(Key, Gen.Int, Key.Array[0, 3], (a, b, c) => (RaftMessage)new RaftMessage.EndQuorumEpochRequest(a, b, [.. c])),
        Gen.Select(Key, Gen.Long, Gen.Int, Gen.Long, Gen.Int, Gen.Long, Gen.Int, (a, b, c, d, e, f, g) => (RaftMessage)new RaftMessage.FetchRequest(a, b, c, d, e, f, g)),
        Gen.Select(Gen.Select(Gen.Long, Error, Gen.Int, Leader), Gen.Select(Gen.Long, Optional, Optional, Entry.Array[0, 4]), (a, b) => (RaftMessage)
            new RaftMessage.FetchResponse(a.Item1, a.Item2, a.Item3, a.Item4, b.Item1, b.Item2, b.Item3, b.Item4)),
        Gen.Select(Key, Gen.Long, Gen.Int, Position, Gen.Long, (a, b, c, d, e) => (RaftMessage)new RaftMessage.FetchSnapshotRequest(a, b, c, d, e)),
        Gen.Select(Gen.Select(Gen.Long, Error, Gen.Int, Leader), Gen.Select(Position, Gen.Long, Gen.Long, Gen.Byte.Array[0, 60]), (a, b) => (RaftMessage)
            new RaftMessage.FetchSnapshotResponse(a.Item1, a.Item2, a.Item3, a.Item4, b.Item1, b.Item2, b.Item3, b.Item4)));

    [Fact]
    public void What_was_written_is_read() =>
        Message.Sample(message => Assert.Empty(Differences.Between(message, RaftMessageCodec.Read(Encode(message)))), iter: 3000);

    [Fact]
    public void Other_bytes_are_refused() => Gen.Select(Message, Gen.Int[0, 200], Gen.Byte, Gen.Int[0, 200]).Sample((message, at, value, cut) =>
    {
        var bytes = Encode(message);
        bytes[at % bytes.Length] = value;
        try
        {
            RaftMessageCodec.Read(bytes.AsSpan(0, Math.Max(0, bytes.Length - cut)));
        }
        catch (InvalidDataException)
        {
            // The codec may throw only this exception.
        }
    }, iter: 3000);

    private static byte[] Encode(RaftMessage message)
    {
        var to = new ArrayBufferWriter<byte>();
        RaftMessageCodec.Write(to, message);
        return to.WrittenSpan.ToArray();
    }
}

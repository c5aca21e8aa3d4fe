using Consensus;
using Hosting.Ledgers;

namespace Tests.Unit.Quorum;

/// <summary>A replica that forgets a vote could vote twice in an epoch.</summary>
public sealed class VoteFileTests : IDisposable
{
    private const int CopyBytes = 4096;
    private static readonly ReplicaIdentity Identity = new(Guid.NewGuid(), new ReplicaKey(1, Guid.NewGuid()));
    private static readonly VoteState Before = new(4, new ReplicaKey(2, Guid.NewGuid()));
    private static readonly VoteState After = new(5, new ReplicaKey(3, Guid.NewGuid()));
    private readonly string _folder = Directory.CreateTempSubdirectory("vote-").FullName;
    private readonly byte[] _before;
    private readonly byte[] _after;

    public VoteFileTests()
    {
        using var file = VoteFile.Create(_folder, Identity, new VoteState(0, null));
        file.Save(Before);
        _before = Read();
        file.Save(After);
        _after = Read();
    }

    private string FilePath => Path.Combine(_folder, VoteFile.Name);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void The_vote_survives_damage_to_either_copy(int copy)
    {
        _after[(copy * CopyBytes) + 60] ^= 1;
        AssertVote(After, _after);

        // Opening the file has repaired it, so it survives damage to the other copy too.
        var repaired = Read();
        repaired[((1 - copy) * CopyBytes) + 60] ^= 1;
        AssertVote(After, repaired);
    }

    /// <summary>A replica sends its vote only after both copies are durable, so it has not sent the new one.</summary>
    [Fact]
    public void The_vote_before_is_valid_if_the_write_of_the_first_copy_was_interrupted() => AssertVote(Before, [.. _after[..30], .. _before[30..]]);

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public void The_new_vote_is_valid_if_the_write_of_the_second_copy_was_interrupted(int written)
    {
        var end = CopyBytes + written;
        AssertVote(After, [.. _after[..end], .. _before[end..]]);

        // Opening the file has written the new vote to both copies.
        var repaired = Read();
        repaired[60] ^= 1;
        AssertVote(After, repaired);
    }

    /// <summary>A new file of an older version has one copy. Later, each vote replaced the older of the two.</summary>
    [Fact]
    public void A_file_of_an_older_version_gets_a_second_copy_of_its_vote()
    {
        AssertVote(After, [.. _after[..CopyBytes], .. new byte[CopyBytes]]);
        var repaired = Read();
        repaired[60] ^= 1;
        AssertVote(After, repaired);
    }

    [Fact]
    public void A_file_without_a_valid_copy_is_refused()
    {
        _after[60] ^= 1;
        _after[CopyBytes + 60] ^= 1;
        File.WriteAllBytes(FilePath, _after);
        Assert.Contains(FilePath, Assert.Throws<InvalidDataException>(() => VoteFile.Open(_folder)).Message, StringComparison.Ordinal);
        Assert.Equal(_after, Read());
    }

    private void AssertVote(VoteState expected, byte[] content)
    {
        File.WriteAllBytes(FilePath, content);
        using var file = VoteFile.Open(_folder);
        Assert.Equal((expected, Identity), (file.Vote, file.Identity));
    }

    /// <summary>Reads the file while it is open for writing.</summary>
    private byte[] Read()
    {
        using var file = new FileStream(FilePath, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        var bytes = new byte[file.Length];
        file.ReadExactly(bytes);
        return bytes;
    }
}

using Federation.Core.Groups;

namespace Tests.Unit.Mirroring;

/// <summary>Two producers have an offset for the same group and partition, in the records 10 and 20.</summary>
public sealed class OpenCommitsTests
{
    private static readonly GroupCommit Commit = new("group", "topic", 0, 5, -1, "", 1);

    private readonly OpenCommits _open = new();

    public OpenCommitsTests()
    {
        _open.Add(producerId: 1, new(10, 0), Commit, 10);
        _open.Add(producerId: 2, new(20, 0), Commit, 20);
    }

    [Fact]
    public void The_next_reader_begins_at_the_first_open_transaction()
    {
        Assert.Equal(10, _open.Start?.Offset);
        Assert.Empty(_open.End(1, isCommit: false));
        Assert.Equal(20, _open.Start?.Offset);
        Assert.True(Assert.Single(_open.End(2, isCommit: true)).Commit.IsTransactional);
        Assert.Null(_open.Start);
    }

    [Fact]
    public void A_record_replaces_only_earlier_ones_of_its_group_and_partition()
    {
        _open.Replace(Commit, 15);
        _open.Replace(Commit with { Partition = 1 }, 25);
        Assert.Empty(_open.End(1, isCommit: true));
        Assert.Equal(20, Assert.Single(_open.End(2, isCommit: true)).Offset);
    }
}

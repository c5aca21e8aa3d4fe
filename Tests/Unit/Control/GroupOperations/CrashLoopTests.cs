using Federation.Core.Consumers;
using Federation.Core.Health;

namespace Tests.Unit.GroupOperations;

/// <summary>Crash loops, and healthy groups that look like them.</summary>
public sealed class CrashLoopTests
{
    private readonly WatchedCluster _cluster = new(partitions: 2);
    private int _members;

    public CrashLoopTests()
    {
        _cluster.Write(1000);
        _cluster.Committed[0] = 500;
        _cluster.Run();
    }

    private IReadOnlyList<CrashLoop> Loops => _cluster.Described.CrashLoops;

    [Fact]
    public void Three_members_that_end_at_one_offset_are_a_loop_until_the_offset_moves()
    {
        Restart(2);
        Assert.Empty(Loops);
        Restart(1);
        Assert.Equal(new CrashLoop(WatchedCluster.Partition(0), 500, 999, HasCommitted: true, 3, TimeSpan.FromSeconds(12), "app", OthersAdvanced: false), Assert.Single(Loops));
        Assert.Equal(LagStatus.Stalled, _cluster.Lag.Status);

        // Records that are written later cannot be the cause.
        _cluster.Write(5000);
        Restart(1);
        Assert.Equal((999, 4), (Loops[0].To, Loops[0].Members));

        _cluster.Committed[0] = 501;
        _cluster.Run();
        Assert.Empty(Loops);
    }

    [Fact]
    public void The_finding_has_the_range_the_evidence_and_the_command()
    {
        Restart(3);
        var finding = GroupChecks.Of(_cluster.Described)!;
        Assert.Equal(("group-crash-loop", Severity.Notice, FindingSubject.Group("acme.billing")), (finding.Code, finding.Severity, finding.Subject));
        Assert.Contains("Suspect offsets: orders:0:500-999. 3 members in a row", finding.Evidence, StringComparison.Ordinal);
        Assert.Contains("a bad release or a failed dependency is as likely", finding.Evidence, StringComparison.Ordinal);
        Assert.Contains("`fed group park billing orders:0:OFFSET --tenant acme`", finding.Remedy, StringComparison.Ordinal);

        _cluster.Write(10, partition: 1);
        _cluster.Committed[1] = 10;
        _cluster.Run();
        Assert.Contains("Other partitions of the group have advanced", GroupChecks.Of(_cluster.Described)!.Evidence, StringComparison.Ordinal);
    }

    [Fact]
    public void A_name_that_a_client_has_chosen_reaches_neither_a_terminal_nor_a_shell()
    {
        Restart(3);
        var finding = GroupChecks.Of(_cluster.Described with { Name = "acme.$(reboot)\u001b[2J" })!;
        Assert.DoesNotContain('\u001b', finding.Evidence + finding.Subject.Name);
        Assert.Contains("`fed group park GROUP orders", finding.Remedy, StringComparison.Ordinal);
    }

    [Fact]
    public void A_group_that_has_never_committed_is_suspect_from_the_start_of_the_log()
    {
        (_cluster.Committed[0], _cluster.Logs[0]) = (-1, new(100, 1000));
        _cluster.Run();
        Restart(3);
        Assert.Equal((100, 999, false), (Assert.Single(Loops).From, Loops[0].To, Loops[0].HasCommitted));
    }

    [Fact]
    public void Without_a_commit_restarts_are_a_loop_only_if_a_member_has_not_left_its_group()
    {
        (_cluster.Committed[0], _cluster.ExpiredMembers) = (-1, 7);
        _cluster.Run();
        Restart(5);
        Assert.Empty(Loops);
        Restart(1, beforeEnd: () => _cluster.ExpiredMembers++);
        Assert.Single(Loops);
    }

    [Fact]
    public void Restarts_behind_an_open_transaction_are_no_loop()
    {
        (_cluster.Committed[0], _cluster.Read) = (600, static offset => new(offset, null, 0) { Transaction = new(7, "import") });
        Restart(5);
        Assert.Empty(Loops);
    }

    /// <summary>A member that has crashed stays until its session ends. Its successor waits for that, and crashes before the next sample.</summary>
    [Fact]
    public void Members_that_are_only_seen_during_rebalances_count()
    {
        for (var i = 0; i < 4; i++)
        {
            _cluster.Members[$"{i}"] = null;
            _cluster.Run(10);
            _cluster.Members.Remove($"{i - 1}");
        }

        _cluster.Run();
        Assert.Equal(WatchedCluster.Partition(0), Assert.Single(Loops).Partition);
    }

    [Fact]
    public void A_loop_is_forgotten_when_no_member_has_ended_for_half_an_hour()
    {
        Restart(3);
        _cluster.Run((int)CrashWatch.Window.TotalSeconds);
        Assert.Empty(Loops);
    }

    [Fact]
    public void Members_that_make_progress_before_they_end_are_no_loop()
    {
        Restart(10, each: () => _cluster.Committed[0]++);
        Assert.Empty(Loops);
    }

    [Fact]
    public void Restarts_on_an_idle_topic_are_no_loop_also_if_it_ends_with_a_marker()
    {
        (_cluster.Committed[0], _cluster.Read) = (999, static _ => new(1000, null, 0));
        Restart(10);
        Assert.Empty(Loops);
    }

    [Fact]
    public void Members_that_are_shut_down_one_after_the_other_are_no_loop()
    {
        string[] members = ["a", "b", "c", "d", "e"];
        Array.ForEach(members, member => _cluster.Members[member] = []);
        foreach (var member in members)
        {
            _cluster.Members[member] = [0, 1];
            _cluster.Run(2);
            _cluster.Members.Remove(member);
        }

        _cluster.Run();
        Assert.Empty(Loops);
    }

    [Fact]
    public void A_slow_member_is_not_blamed_for_others_that_come_and_go()
    {
        _cluster.Members["slow"] = [0];
        _cluster.Run();
        Restart(5, [1]);
        for (var i = 0; i < 5; i++)
        {
            (_cluster.Members["slow"], _cluster.Members[$"brief{i}"]) = (null, null);
            _cluster.Run();
            _cluster.Members.Remove($"brief{i}");
            _cluster.Run();
        }

        Assert.Empty(Loops);
        Assert.Equal(LagStatus.Stalled, _cluster.Lag.Status);
    }

    [Fact]
    public void A_partition_that_moves_between_running_members_is_no_loop()
    {
        for (var i = 0; i < 5; i++)
        {
            (_cluster.Members[$"{i - 1}"], _cluster.Members[$"{i}"]) = ([], [0]);
            _cluster.Run(5);
        }

        Assert.Empty(Loops);
    }

    [Fact]
    public void Members_that_end_during_outages_or_while_the_partition_has_no_leader_are_no_loop()
    {
        Restart(5, each: null, beforeEnd: _cluster.Watch.NoteOutage);
        _cluster.Logs[0] = null;
        Restart(5);
        _cluster.Logs[0] = new(0, 1000);
        _cluster.Run();
        Assert.Empty(Loops);
    }

    [Fact]
    public void A_job_that_runs_once_an_hour_is_no_loop()
    {
        for (var i = 0; i < 4; i++)
        {
            Restart(1);
            _cluster.Run(3600);
        }

        Restart(1);
        Assert.Empty(Loops);
    }

    [Fact]
    public void A_share_group_has_no_loops()
    {
        var share = new WatchedCluster { Type = GroupType.Share };
        share.Write(10);
        share.Run(10, () =>
        {
            share.Members.Clear();
            share.Members[$"{_members++}"] = [0];
        });
        Assert.Empty(share.Described.CrashLoops);
    }

    /// <summary>One member after the other gets the partitions, runs for five seconds, and ends.</summary>
    private void Restart(int times, int[]? partitions = null, Action? each = null, Action? beforeEnd = null)
    {
        for (var i = 0; i < times; i++)
        {
            var member = $"member{_members++}";
            _cluster.Members[member] = partitions ?? [0, 1];
            _cluster.Run(5, each);
            beforeEnd?.Invoke();
            _cluster.Members.Remove(member);
            _cluster.Run();
        }
    }
}

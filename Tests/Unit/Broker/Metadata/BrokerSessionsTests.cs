using Broker.Core.Metadata;
using Kernel.Machines;

namespace Tests.Unit.Metadata;

public class BrokerSessionsTests
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    private readonly BrokerSessions _sessions = new(TimeSpan.FromSeconds(3), TimeSpan.FromMilliseconds(300));

    private readonly HashSet<int> _listening = [];

    private static Instant At(int ms) => new(ms * TimeSpan.TicksPerMillisecond);

    private IEnumerable<int> CheckUntil(int fromMs, int untilMs)
    {
        for (var ms = fromMs; ms <= untilMs; ms += 100)
        {
            foreach (var (id, epoch) in _sessions.TakeProbes(At(ms)).Where(probe => !_listening.Contains(probe.NodeId)))
            {
                _sessions.Unreachable(id, epoch, At(ms));
            }

            foreach (var (id, _) in _sessions.Check(At(ms), Tick))
            {
                yield return id;
            }
        }
    }

    [Fact]
    public void A_silent_broker_is_found_after_its_session()
    {
        _sessions.Touch(1, 5, At(0));
        _sessions.Touch(2, 6, At(0));
        Assert.Empty(CheckUntil(0, 2000));
        _sessions.Touch(2, 6, At(2000));
        Assert.Equal([1], CheckUntil(2100, 3100));
        Assert.False(_sessions.IsAlive(1, At(3100)));
        _sessions.Remove(1, 5);
        Assert.Empty(CheckUntil(3200, 5000));
    }

    [Fact]
    public void A_broken_connection_shortens_the_session_until_the_next_heartbeat()
    {
        _sessions.Touch(1, 5, At(0));
        _sessions.Disconnected(1, 4, At(100));
        Assert.Empty(CheckUntil(0, 500));
        _sessions.Disconnected(1, 5, At(500));
        _sessions.Touch(1, 5, At(700));
        Assert.Empty(CheckUntil(600, 1200));
        _sessions.Disconnected(1, 5, At(1200));
        Assert.Equal([1], CheckUntil(1300, 1600));
    }

    [Fact]
    public void A_controller_that_was_paused_fences_nobody_for_its_own_silence()
    {
        _sessions.Touch(1, 5, At(0));
        Assert.Empty(CheckUntil(0, 1000));
        Assert.Empty(_sessions.Check(At(60_000), Tick));
        Assert.Equal([1], CheckUntil(60_100, 62_100).Distinct());
    }

    [Fact]
    public void An_overloaded_controller_still_fences_a_dead_broker()
    {
        _sessions.Touch(1, 5, At(0));
        _sessions.Touch(2, 6, At(0));
        var fenced = new List<int>();
        for (var ms = 0; ms <= 8000; ms += 500)
        {
            _sessions.Touch(2, 6, At(ms));
            fenced.AddRange(_sessions.Check(At(ms), Tick).Select(static silent => silent.NodeId));
        }

        Assert.Equal([1], fenced.Distinct());
    }

    [Fact]
    public void An_older_process_does_not_keep_the_session_of_a_newer_one()
    {
        _sessions.Touch(1, 5, At(0));
        _sessions.Touch(1, 4, At(2900));
        Assert.Equal([1], CheckUntil(0, 3100));
    }

    [Fact]
    public void The_previous_controller_is_expected_sooner_than_the_others()
    {
        _sessions.Expect(1, 5, At(0), isSuspect: true);
        _sessions.Expect(2, 6, At(0));
        Assert.Equal([1], CheckUntil(0, 400));
        _sessions.Touch(1, 5, At(900));
        Assert.Empty(CheckUntil(500, 2900));
    }

    [Fact]
    public void A_slow_broker_whose_port_is_open_keeps_its_whole_session()
    {
        _listening.UnionWith([1, 2]);
        _sessions.Expect(1, 5, At(0), isSuspect: true);
        _sessions.Touch(2, 6, At(0));
        _sessions.Disconnected(2, 6, At(0));
        Assert.Empty(CheckUntil(0, 3000));
        Assert.Equal([1, 2], CheckUntil(3100, 3100));
    }

    [Fact]
    public void A_probe_that_fails_after_a_heartbeat_ends_no_session()
    {
        _sessions.Expect(1, 5, At(0), isSuspect: true);
        Assert.Equal([(1, 5L)], _sessions.TakeProbes(At(300)));
        Assert.Empty(_sessions.TakeProbes(At(400)));
        _sessions.Touch(1, 5, At(500));
        _sessions.Unreachable(1, 5, At(800));
        Assert.Empty(CheckUntil(800, 3500));
    }
}

using System.Buffers;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.Regions;
using Kernel.Machines;

namespace Tests.Unit.Links;

/// <summary>Three link processes of us with their elections, of which only the first has the role control.</summary>
public class LinkMembershipTests
{
    private readonly LinkLedger _ledger = new();
    private readonly Dictionary<string, (LinkMembership Membership, RoleElection Election)> _running = [];
    private Func<string, string, bool> _hears = static (_, _) => true;
    private bool _hasQuorum = true;
    private Instant _now;
    private int _changes;

    public LinkMembershipTests()
    {
        Start("us");
        Run(seconds: 5);
        Assert.Equal(("", 0), (Sharers, _changes));
        Start("us-2");
        Start("us-3");
    }

    private string Sharers => string.Join(' ', LinkRules.SharersOf(_ledger.Image, "us"));

    [Theory]
    [InlineData("us-2", 4, "us us-3")]
    [InlineData("us", 7, "us-2 us-3")]
    public void The_partitions_of_a_process_that_stops_answering_go_to_the_others_until_it_returns(string lost, int seconds, string left)
    {
        Run(seconds: 2);
        Assert.Equal("us us-2 us-3", Sharers);
        _running.Remove(lost, out var frozen);
        Run(seconds);
        Assert.Equal(left, Sharers);

        // It has heard nothing meanwhile, and removes no one for that.
        _running.Add(lost, frozen);
        Run(seconds: 10);
        Assert.Equal(("us us-2 us-3", 3), (Sharers, _changes));
    }

    [Fact]
    public void A_holder_that_was_frozen_or_without_a_quorum_removes_no_one()
    {
        Run(seconds: 2);
        _now += TimeSpan.FromSeconds(4);
        _hears = static (_, _) => false;
        Run(seconds: 1);
        _hasQuorum = false;
        Run(seconds: 20);
        _hasQuorum = true;
        Run(seconds: 1);
        _hears = static (_, _) => true;
        Run(seconds: 5);
        Assert.Equal(("us us-2 us-3", 1), (Sharers, _changes));
    }

    [Fact]
    public void Processes_that_cannot_reach_each_other_do_not_take_turns()
    {
        Run(seconds: 2);
        _hears = static (a, b) => (a == "us") == (b == "us");
        Run(seconds: 60);
        Assert.Equal(("us", 2), (Sharers, _changes));
        Assert.Equal(FederationError.Conflict, _ledger.Try(new FederationCommand.ChangeLinkProcesses("us", "us-2", ["us-2"], ["us"])).Error);
        Assert.Equal(FederationError.Conflict, _ledger.Try(new FederationCommand.ChangeLinkProcesses("us", "us", [], ["us"])).Error);
    }

    [Fact]
    public void A_process_that_stops_in_order_leaves_at_once()
    {
        Run(seconds: 2);
        _running.Remove("us-3", out var stopped);
        _ledger.Do(stopped.Membership.Leave(_ledger.Image)!);
        Run(seconds: 10);
        Assert.Equal(("us us-2", 1), (Sharers, _changes));
    }

    [Fact]
    public void No_process_claims_the_role_link_by_itself_and_the_records_about_links_are_stored()
    {
        Assert.All(_running.Values, process => Assert.Null(process.Election.Next(_ledger.Image, true, static _ => true, _now + TimeSpan.FromHours(1))));
        var codec = new ControlCodec();
        foreach (var record in new FederationRecord[] { new FederationRecord.LinkProcessesChanged("us", ["us", "us-2"]), new FederationRecord.LinkLimitSet("eu", "us", 5000) })
        {
            var bytes = new ArrayBufferWriter<byte>();
            codec.WriteRecord(bytes, record);
            _ledger.Change(image =>
            {
                var ledger = new FederationLedger();
                ledger.Return(image);
                ledger.Apply(codec.ReadRecord(bytes.WrittenSpan));
                bytes.Clear();
                codec.WriteImage(bytes, ledger.Image);
                return codec.ReadImage(bytes.WrittenSpan);
            });
        }

        Assert.Equal(("us us-2", 5000L), (Sharers, LinkRules.LimitOf(_ledger.Image, LinkLedger.Eu, LinkLedger.Us)));
    }

    [Theory]
    [InlineData("eu", "ap", 5000, FederationError.NotFound)]
    [InlineData("eu", "eu", 5000, FederationError.Invalid)]
    [InlineData("eu", "us", 10, FederationError.Invalid)]
    [InlineData("eu", "us", -1, FederationError.Invalid)]
    public void A_wrong_limit_is_refused(string source, string destination, long limit, FederationError error) =>
        Assert.Equal(error, _ledger.Try(new FederationCommand.SetLinkLimit(source, destination, limit)).Error);

    private void Start(string node)
    {
        _ledger.Announce("us", node);
        _running.Add(node, (new("us", node), new("us", node)));
    }

    private void Run(int seconds)
    {
        for (var end = _now + TimeSpan.FromSeconds(seconds); _now < end; _now += LinkMembership.Interval)
        {
            foreach (var (node, (membership, election)) in _running)
            {
                if (election.Next(_ledger.Image, _hasQuorum, static _ => true, _now) is { } claim && _hasQuorum)
                {
                    _ledger.Try(claim);
                }

                if (membership.Next(_ledger.Image, _hasQuorum, _now) is { } change)
                {
                    _ledger.Do(change);
                    _changes++;
                }

                foreach (var other in _running.Keys.Where(other => _hasQuorum && (other == node || _hears(node, other))))
                {
                    membership.Works(other, _now);
                }
            }
        }
    }
}

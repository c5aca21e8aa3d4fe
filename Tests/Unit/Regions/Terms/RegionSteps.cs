using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Terms;

/// <summary>What producers, links, clusters and operators can do next in a history. The production ledger decides their commands.</summary>
internal sealed class RegionSteps(History state)
{
    private const string Tenant = "demo";
    private const string Orders = "orders";

    private readonly FederatedTopic _topic = state.Ledger.Topic;
    private readonly Budget _left = state.Left;
    private readonly int _home = state.Home;
    private readonly int _mirror = 1 - state.Home;

    private Region Home => state[_home];

    private Region Mirror => state[_mirror];

    private int Shared => Log.Shared(Home.Log, Mirror.Log);

    private bool Follows => _topic is { Move: null, Cuts.IsEmpty: true } && !Mirror.IsDeleted;

    /// <summary>Whether both regions have the same records, and know that.</summary>
    public bool IsSettled =>
        Follows && Shared == Home.End && Shared == Mirror.End && Home.Gateway == state.Ledger && Mirror.Gateway == state.Ledger;

    public IEnumerable<(string Step, History Next)> All() =>
        Enumerable.Range(0, 2).SelectMany(OfRegion).Concat(OfHomes()).Concat(OfMirror());

    private static History Promoted(History state, int index)
    {
        var (region, epoch) = (state[index], state.Ledger.Topic.FencingEpoch);
        var elections = region.IsKafka ? region.Elections : Math.Max(HomeEpochs.FirstLeaderEpochOf(epoch), region.LeaderEpoch + 1);
        var ledger = state.Ledger.After($"promoted {region.End}", _ => new NotePromoted(Tenant, Orders, region.Id, epoch, [region.End]));
        return state.With(index, region with { AcceptsWrites = true, Elections = elections }) with { Ledger = ledger };
    }

    private IEnumerable<(string, History)> OfRegion(int index)
    {
        var region = state[index];
        var written = state.With(index, region with { Log = new(region.Log, _left.Writes + _left.DirectWrites, region.LeaderEpoch) });
        if (_left.Writes > 0 && region.AcceptsWrites)
        {
            yield return ($"write in {region.Id}", written with { Left = _left with { Writes = _left.Writes - 1 } });
        }
        else if (_left.DirectWrites > 0 && region.IsKafka && index == _mirror && Follows && !region.AcceptsWrites)
        {
            yield return ($"write to the mirror in {region.Id}", written with { Left = _left with { DirectWrites = 0 }, MayGoBack = true });
        }

        if (_left.Elections > 0 && index == state.Consumer.Region && !region.IsDeleted)
        {
            var elected = state.With(index, region with { Elections = region.Elections + 1 });
            yield return ($"election in {region.Id}", elected with { Left = _left with { Elections = _left.Elections - 1 } });
        }

        if (region.Gateway != state.Ledger && index == state.Consumer.Region)
        {
            yield return ($"the gateway of {region.Id} reads the ledger", state.With(index, region with { Gateway = state.Ledger }));
        }
    }

    private IEnumerable<(string, History)> OfHomes()
    {
        var (epoch, to, fewer) = (_topic.FencingEpoch, Mirror.Id, _left with { Homes = _left.Homes - 1 });
        if (_topic.IsStartUnknown)
        {
            var fenced =
                state.Ledger.After($"start {Home.End}", _ => new NoteFenced(Tenant, Orders, epoch, [Home.End]) { IsFailover = true });
            yield return ($"{Home.Id} reports its start", state with { Ledger = fenced });
        }
        else if (_topic.Move is not null)
        {
            yield return ($"{Home.Id} accepts writes", Promoted(state, _home));
        }
        else if (_left.Homes > 0 && Follows && Shared == Mirror.End)
        {
            var lost = state.Ledger.After("failover", _ => new FailOverTopic(Tenant, Orders, Home.Id.Name, to.Name));
            yield return ($"failover to {to}", state with { Ledger = lost, Left = fewer, MayGoBack = true });
            if (Shared == Home.End)
            {
                var moved = state.Ledger.After(
                    $"move {Shared}", _ => new MoveTopic(Tenant, Orders, to.Name), _ => new NoteFenced(Tenant, Orders, epoch, [Shared]),
                    _ => new NoteDrained(Tenant, Orders, to, epoch));
                yield return ($"move to {to}",
                    state.With(_home, Home with { AcceptsWrites = false }) with { Ledger = moved, Left = fewer });
            }
        }

        // A planned switch waits for the mirror. The clients of a lost region do not. Nothing helps a consumer that leaves a mirror with
        // the records of a client that has bypassed the gateways, before the link has found them.
        var (from, target) = (state[state.Consumer.Region], state[1 - state.Consumer.Region]);
        if (_left.Switches > 0 && !(Follows && Shared < Mirror.End) && (target == Home || (Follows && target.End >= from.End)))
        {
            var ledger = state.Ledger.AfterSwitch(from.Id, target.Id, target.LeaderEpoch);
            var switched = state.With(1 - state.Consumer.Region, target with { Gateway = ledger }) with
            {
                Ledger = ledger, Consumer = state.Consumer with { Region = 1 - state.Consumer.Region },
                Left = _left with { Switches = _left.Switches - 1 },
            };
            yield return ($"switch to {target.Id}", switched with { Consumer = new ConsumerSteps(switched).Refresh() });
        }
    }

    private IEnumerable<(string, History)> OfMirror()
    {
        var (mirror, epoch, shared) = (Mirror, _topic.FencingEpoch, Shared);
        IReadOnlyList<OffsetRange> ranges = [new(0, shared, mirror.End)];
        if (Follows && shared == mirror.End && shared < Home.End)
        {
            var record = Log.Cut(Home.Log, shared + 1)!;
            var copied = mirror.IsKafka ? mirror.Elections : !_topic.IsRebuilt ? record.Epoch
                : Math.Max(mirror.Log?.Epoch ?? 0, HomeEpochRule.Of(_topic, 0).InMirror(shared, record.Epoch));
            yield return ($"copy to {mirror.Id}", state.With(_mirror, mirror with { Log = new(mirror.Log, record.Id, copied) }));
        }
        else if (Follows && shared < mirror.End)
        {
            var diverged = state.Ledger.After(
                $"diverged {ranges[0]}", topic => new NoteDiverged(Tenant, Orders, topic.HomeId!.Value, epoch, mirror.Id, 1, ranges),
                topic => new NotePromoted(Tenant, Orders, topic.Home, topic.FencingEpoch, []));
            yield return ($"the link finds other records in {mirror.Id}", state with { Ledger = diverged });
        }
        else if (_topic is { Move: null, Cuts: [var cut] })
        {
            var from = (int)Math.Min(shared, cut.At(0));
            yield return from < mirror.End ? Truncate(cut, [new(0, from, mirror.End)]) : Rejoin(cut);
        }
    }

    private (string, History) Truncate(ReplicaCut cut, IReadOnlyList<OffsetRange> ranges)
    {
        var (mirror, name) = (Mirror, TopicFork.NameOf(_topic, cut.Region, cut.FencingEpoch));
        var kept = state.Ledger.After(
            $"fork {ranges[0]}",
            _ => new NoteFork(Tenant, Orders, cut.Region, cut.FencingEpoch, ranges, name) { IsInPlace = mirror.IsKafka });
        mirror = mirror.IsKafka ? mirror with { Log = null, Elections = 0, IsDeleted = true }
            : mirror with
            {
                Log = Log.Cut(mirror.Log, ranges[0].From), Elections = mirror.LeaderEpoch + 1, FencingEpoch = cut.FencingEpoch,
            };
        var ledger = !mirror.IsKafka ? kept
            : kept.After("discard", _ => new SettleFork(Tenant, Orders, name, Discard: true), _ => new NoteDiscarded(Tenant, Orders, name));
        return ($"{mirror.Id} removes its fork", state.With(_mirror, mirror with { AcceptsWrites = false }) with { Ledger = ledger });
    }

    private (string, History) Rejoin(ReplicaCut cut)
    {
        var mirror = Mirror;
        var ledger = state.Ledger.After(
            $"rejoin {mirror.IsDeleted}", _ => new NoteRejoined(Tenant, Orders, cut.Region, cut.FencingEpoch, mirror.IsDeleted));
        var id = new Guid((int)cut.FencingEpoch, 0, 0, new byte[8]);
        ledger = !mirror.IsDeleted ? ledger : ledger.After(
            "replica",
            topic => new NoteKafkaReplica(Tenant, Orders, topic.HomeId!.Value, topic.FencingEpoch, cut.Region, id, IsFilling: false));

        // A gateway serves no topic on Apache Kafka whose id it does not know.
        var after = mirror with { AcceptsWrites = false, IsDeleted = false, Gateway = mirror.IsDeleted ? ledger : mirror.Gateway };
        return ($"{mirror.Id} follows again", state.With(_mirror, after) with { Ledger = ledger });
    }
}

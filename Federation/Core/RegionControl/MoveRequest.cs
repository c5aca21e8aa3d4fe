using Federation.Core.Bundles;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.Moves;
using Federation.Core.Regions;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// The procedure for an operator's request to move topics' homes: chooses the new homes, writes the moves to the ledger, and waits for them. A failover begins as a planned
/// move, so that a home that still answers loses nothing. The regions' <see cref="HomeTasks"/> carry out the moves. A bundle moves if its commit log is among
/// the topics.
/// </summary>
/// <param name="to">The new home of all topics; null: for each topic, the region with the most complete mirror.</param>
public sealed class MoveRequest(IReadOnlyList<FederatedTopic> topics, string? to)
{
    /// <summary>How long a request waits for its moves. A failover waits as long again after it has given up the old home. Slower moves continue.</summary>
    public static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(20);

    /// <summary>
    /// How long a failover waits for the next step of any of its moves: the old home refuses writes and reports its end offsets, or the replica has copied some of its
    /// last records. If the old home still answers, no record is lost, however many topics it hands over. If not, producers wait this much longer, or twice as long
    /// if the replica still lacks records that the old home has reported.
    /// </summary>
    private static readonly TimeSpan FenceLimit = TimeSpan.FromSeconds(1.5);

    /// <summary>A little longer than a lease, so that an automatic failover comes first.</summary>
    private static readonly TimeSpan LeaseWait = HomeLease.Duration + TimeSpan.FromSeconds(2);

    /// <summary>Longer than a coordinator takes to notice that members with the default session timeout are gone.</summary>
    private static readonly TimeSpan OffsetsTimeout = TimeSpan.FromSeconds(18);

    private readonly List<TopicOutcome> _moves = [];
    private RegionMachine _machine = null!;
    private MirrorReports _reports = null!;
    private FederationImage _before = FederationImage.Empty;
    private Kernel.Machines.Instant _began;

    // Whether the last wait has ended although the moves still make progress.
    private bool _isMoving;

    /// <summary>The topics' home may be lost.</summary>
    public bool IsFailover { get; init; }

    /// <summary>A home that does not answer is given up.</summary>
    public bool AcceptsLoss { get; init; }

    /// <summary>It is given up also if records may be stored or processed twice, because of Apache Kafka.</summary>
    public bool AcceptsDuplicates { get; init; }

    /// <summary>The moves begin even if the new homes lack many records.</summary>
    public bool AcceptsWait { get; init; }

    /// <inheritdoc cref="TopicMove.Transactions"/>
    internal TransactionWait? Transactions { get; init; }

    /// <summary>What has become of each topic, once the procedure has ended.</summary>
    public IReadOnlyList<TopicOutcome> Outcomes => [.. _moves.SelectMany(move => move.WithMembers(_before))];

    /// <summary>Why the move of a topic is not complete although it has its new home, by its name on the clusters.</summary>
    internal Dictionary<string, string> MissingOffsets { get; } = [];

    /// <summary>The procedure. Run it once.</summary>
    public IEnumerable<RegionCall> Run(RegionMachine machine)
    {
        (_machine, _before, _began) = (machine, machine.Image, machine.Now);
        if (to is null)
        {
            yield return ReadMirrors();
        }

        _moves.AddRange(TopicOutcome.Leading(_before, topics).Select(topic => (to ?? _reports.MostComplete(_before.LedBy(topic))?.Name) is { } home ? new TopicOutcome(topic, home)
            : new(topic, "") { Refusal = $"{NameOf(topic)} is replicated to no other region" }));
        if (!(IsFailover && AcceptsLoss))
        {
            yield return All.One(MoveReadiness.CheckOldHomes(MoveReadiness.ToCheck(_moves)));
        }

        if (!IsFailover && !AcceptsWait)
        {
            var units = _moves.ConvertAll(move => move.WithMembers(_before).ToList());
            yield return All.One(MoveReadiness.WaitForMirrors(machine, MoveReadiness.ToCheck(units.SelectMany(static unit => unit))));
            units.ForEach(static unit => unit[0].Refusal = unit.Find(static move => move.Refusal is not null)?.Refusal);
        }

        if (!IsFailover)
        {
            yield return All.One(Settings.TravelCheck.Refuse(machine, MoveReadiness.ToCheck(_moves), AcceptsWait));
        }

        yield return new All(Begun().Select(move => move.Decide(
            new FederationCommand.MoveTopic(move.Topic.Tenant.Name, move.Topic.Name, move.To) { Transactions = Transactions })));
        yield return All.One(IsFailover ? WaitForOldHome() : Wait(WaitLimit, stepLimit: null));
        if (IsFailover && !_isMoving)
        {
            // The regions' last reports may be older than the loss of the home.
            yield return ReadMirrors();
            yield return new All(_moves.Select(GiveUpOldHome));
            yield return All.One(Wait(WaitLimit, stepLimit: null));
        }

        Begun().ForEach(NoteOtherHome);
        var moved = Begun().Where(move => !IsFailover && TopicOf(move) is { Move: null, LastMove.IsFailover: false } topic
            && topic.Home != move.Topic.Home);
        var readers =
            from move in moved
            from topic in _before.LedBy(move.Topic)
            from reader in _before.ReadersOf(topic)
            where _before.IsReadIn(topic, reader, topic.Home) && _before.IsReadIn(topic, reader, new(move.To))
            group _before.AsReadBy(topic, reader) by (Reader: reader, topic.Home, move.To) into same
            select AwaitOffsetsOf(same.Key.Reader, same.Key.Home, new(same.Key.To), same);
        var owners = moved.GroupBy(static move => (move.Topic.Home, move.To))
            .Select(same => AwaitOffsets(same.Key.Home, [.. same], isRepeated: false));
        var repeated = Begun().Where(IsRepeated).GroupBy(static move => (move.Topic.LastMove!.From, move.To))
            .Select(same => AwaitOffsets(same.Key.From, [.. same], isRepeated: true));
        yield return new All(owners.Concat(repeated).Concat(readers));
    }

    /// <summary>
    /// Whether an earlier planned move has given the topic this home, and may have ended without the offsets. The former home of a bundle
    /// with a cut gets no later offsets, so it cannot be compared.
    /// </summary>
    private bool IsRepeated(TopicOutcome move) => !IsFailover && move.Topic is { Move: null, LastMove: { IsFailover: false } last } topic
        && topic.Home.Name == move.To && topic.Mirrors.Contains(last.From) && _before.CutBundleOf(topic) is null;

    /// <summary>Producers do not wait for this: the new home accepts writes already.</summary>
    /// <param name="moves">To the same region.</param>
    private IEnumerable<RegionCall> AwaitOffsets(RegionId from, List<TopicOutcome> moves, bool isRepeated)
    {
        var members = moves.SelectMany(move => _before.LedBy(move.Topic));
        var comparison = new OffsetComparison(_machine, from, new(moves[0].To), members) { IsRepeated = isRepeated };
        yield return All.One(comparison.Run(OffsetsTimeout));
        foreach (var (topic, problem) in comparison.Problems())
        {
            MissingOffsets[topic] = $"{moves[0].To} accepts writes, but {problem}. Compare the regions with `fed group describe` before "
                + "consumers move";
        }
    }

    /// <summary>The same for a reader's groups. The owner learns neither their names nor the state of the reader's clusters.</summary>
    private IEnumerable<RegionCall> AwaitOffsetsOf(string reader, RegionId from, RegionId home, IEnumerable<FederatedTopic> shared)
    {
        var comparison = new OffsetComparison(_machine, from, home, shared) { Tenant = reader };
        yield return All.One(comparison.Run(OffsetsTimeout));
        foreach (var topic in comparison.Problems().Keys)
        {
            MissingOffsets.TryAdd(topic, $"{home} accepts writes, but may lack the last commits of tenant {reader}, which reads the topic");
        }
    }

    /// <summary>While this request waits, another one can cancel a move, and a failover can choose another home.</summary>
    private void NoteOtherHome(TopicOutcome move)
    {
        if (TopicOf(move) is not { Move: null or { IsCancelled: true } or { IsFailover: true } } topic || topic.Home.Name == move.To)
        {
            return;
        }

        if (topic.Home == move.Topic.Home)
        {
            move.Refusal = $"the move of {NameOf(move.Topic)} was cancelled, and its home is still {topic.Home}"
                + (topic.RefusedMove is { } refused ? $": {refused.Reason}" : "");
        }
        else if (to is null)
        {
            move.To = topic.Home.Name;
        }
        else
        {
            move.Refusal = $"meanwhile, another move or failover has made {topic.Home} the home of {NameOf(move.Topic)}";
        }
    }

    private string NameOf(FederatedTopic topic) => topic.IsCommitLog && _before.BundleOf(topic) is { } bundle ? $"bundle {bundle.Name}" : $"topic {topic.Name}";

    private All ReadMirrors() =>
        All.One(MirrorReports.Read(_machine.Image, [.. TopicOutcome.Leading(_machine.Image, topics).SelectMany(_machine.Image.LedBy)], read => _reports = read));

    private List<TopicOutcome> Begun() => _moves.FindAll(static move => move.Refusal is null);

    private IEnumerable<FederatedTopic> Present() => Begun().Select(TopicOf).OfType<FederatedTopic>().SelectMany(_machine.Image.LedBy);

    private FederatedTopic? TopicOf(TopicOutcome move) => TopicIn(_machine.Image, move);

    /// <summary>The move's topic in an image; null if it was deleted, even if another one has its name.</summary>
    private static FederatedTopic? TopicIn(FederationImage image, TopicOutcome move) =>
        image.Topics.GetValueOrDefault(move.Topic.ClusterName) is { } topic && (move.Topic.HomeId is null || move.Topic.HomeId == topic.HomeId) ? topic : null;

    private static long LeaseOf(FederationImage image, FederatedTopic topic) =>
        image.Leases.GetValueOrDefault(image.PlacementOf(topic.Home, topic.Tenant.Name));

    /// <summary>How many steps some moves still have to make.</summary>
    private static int StepsLeft(FederationImage image, List<TopicOutcome> moves) => moves.Select(move => TopicIn(image, move)).OfType<FederatedTopic>()
        .SelectMany(image.LedBy).Sum(static topic => topic.Move is { } move ? MovePhase.Promoting - move.Phase + 1 : 0);

    /// <summary>The moves whose steps may differ between two images. Counting all for each image would grow with the square of their number.</summary>
    /// <param name="moves">By the names of their topics on the clusters.</param>
    private static List<TopicOutcome> Changed(ILookup<string, TopicOutcome> moves, FederationImage before, FederationImage image)
    {
        var names = !ReferenceEquals(image.Bundles, before.Bundles) ? moves.Select(static move => move.Key) : image.TopicsChangedSince(before)
            .SelectMany(change => image.BundleOf(change.After ?? change.Before!) is { } bundle ? [change.Name, bundle.LogClusterName] : new[] { change.Name });
        return [.. names.Distinct().SelectMany(name => moves[name])];
    }

    /// <summary>Waits until all moves have ended, or the old home does not hand over the others.</summary>
    private IEnumerable<RegionCall> WaitForOldHome()
    {
        var end = _machine.Now + WaitLimit;
        var (fewest, rounds) = ((Steps: int.MaxValue, Records: long.MaxValue), 0);
        while (_machine.Now < end)
        {
            yield return All.One(Wait(end - _machine.Now, RoundTrip.Longest(_before).Scale(FenceLimit)));
            if (_isMoving)
            {
                yield break;
            }

            var awaitsTransactions = false;
            yield return All.One(AskAboutTransactions(() => awaitsTransactions = true));

            // If the last transaction has just ended, the old home still needs the time for its next step.
            var roundsBefore = rounds;
            rounds = Present().Sum(static topic => topic.Move is { AwaitedTransaction: null } move ? move.Round : 0);
            if (awaitsTransactions || rounds > roundsBefore)
            {
                continue;
            }

            // Copying the last records can take longer than the limit for a step. If the old home were given up meanwhile, the other records would be missing.
            var (steps, draining) = (StepsLeft(_machine.Image, Begun()), Present().Where(static topic => topic.Move is { Phase: MovePhase.Draining }).ToList());
            var read = new ReadReports([.. draining.Select(static topic => topic.Move!.To).Distinct()]);
            yield return read;
            var left = (Steps: steps, Records: draining.Sum(topic => read.Result.CountMissing(topic, topic.Move!.To)));
            if (left.Records == 0 || left.CompareTo(fewest) >= 0)
            {
                yield break;
            }

            fewest = left;
        }

        _isMoving = true;
    }

    /// <summary>Finds out whether the old home still answers, and waits for open transactions. A failover would abort them.</summary>
    private IEnumerable<RegionCall> AskAboutTransactions(Action isWaiting)
    {
        // A home that has not cancelled its move or aborted them in time is stuck.
        var waitedMs = (_machine.Now - _began - RoundTrip.Longest(_before).Scale(2 * FenceLimit)).TotalMilliseconds;
        var questions = Present()
            .Where(topic => topic is { HomeId: not null, Move: { AwaitedTransaction: not null } move }
                && waitedMs < (move.Transactions ?? TransactionWait.Default).MaxPauseMs)
            .DistinctBy(topic => _machine.Image.PlacementOf(topic.Home, topic.Tenant.Name))
            .Select(static one => new ReadReplicas(one.Home, [one.HomeId!.Value]) { Limit = TopicOutcome.AnswerLimit, MayFail = true })
            .ToList();
        yield return All.Calls(questions);
        if (questions.Exists(static question => question.Failure is null))
        {
            isWaiting();
        }
    }

    /// <summary>Waits until all moves have ended, at most for some time.</summary>
    /// <param name="stepLimit">Also ends if no move has made a step for this long; null for no such limit.</param>
    private IEnumerable<RegionCall> Wait(TimeSpan limit, TimeSpan? stepLimit)
    {
        var end = _machine.Now + limit;
        var (fewest, stuck) = (int.MaxValue, end);
        var (moves, seen, left) = (Begun().ToLookup(static move => move.Topic.ClusterName), _machine.Image, StepsLeft(_machine.Image, Begun()));
        while (true)
        {
            var (image, now) = (_machine.Image, _machine.Now);
            var changed = Changed(moves, seen, image);
            (left, seen) = (left + StepsLeft(image, changed) - StepsLeft(seen, changed), image);
            if (left < fewest)
            {
                (fewest, stuck) = (left, now + (stepLimit ?? TimeSpan.MaxValue));
            }

            if (left == 0 || now >= end || now >= stuck)
            {
                _isMoving = left > 0 && now < stuck;
                yield break;
            }

            yield return new Pause((stuck < end ? stuck : end) - now, image);
        }
    }

    /// <summary>Handles a topic that its old home did not hand over in time. If the request accepts loss, the mirror becomes the home; else the move is cancelled.</summary>
    private IEnumerable<RegionCall> GiveUpOldHome(TopicOutcome move)
    {
        // A leased topic gets another home from LostRegions, when the lease of the old one has ended. If the mirrors lack too much for
        // that, this request decides. Like LostRegions, it first has to see no renewal for the whole time of a lease.
        var (from, lease) = (move.Topic.Home, LeaseOf(_before, move.Topic));
        bool AwaitsLease(FederationImage image) => AcceptsLoss && LeaseOf(image, move.Topic) == lease
            && TopicIn(image, move) is { } leased && leased.Home == from && image.FailsOverByItself(leased);
        var leaseEnd = _began + RoundTrip.Longest(_before).Scale(LeaseWait);
        yield return new Pause(leaseEnd - _machine.Now) { Until = image => !AwaitsLease(image) };
        var hasLeaseEnded = AwaitsLease(_machine.Image) && _machine.Now >= leaseEnd;

        // If the request accepts loss, continue even if an earlier move blocked this one: the lost region cannot undo it.
        if ((move.Refusal is not null && !AcceptsLoss) || TopicOf(move) is not { } topic || topic.Home != from
            || (_machine.Image.FailsOverByItself(topic) && !hasLeaseEnded))
        {
            yield break;
        }

        if (move.Refusal is null && topic is { Move: null, RefusedMove: { } refused }
            && (!AcceptsLoss || MoveProcedure.IsForTransaction(refused)))
        {
            // The home has answered, and its reason is reported.
            yield break;
        }

        bool? hasMirror = null;
        if (AcceptsLoss)
        {
            yield return All.One(move.FindMirror(topic, _reports, found => hasMirror = found));
        }

        var repeats = AcceptsDuplicates ? null : WhyRepeats(topic, move.To);
        if (AcceptsLoss && hasMirror != false && repeats is null)
        {
            var failover = move.Failover(_machine.Image, topic, _reports) with { Lease = hasLeaseEnded ? lease : null };
            yield return All.One(move.Decide(failover));
            yield break;
        }

        if (move.Refusal is null)
        {
            yield return new Execute(new FederationCommand.CancelMove(topic.Tenant.Name, topic.Name));
        }

        var loss = $"{from} does not hand over {NameOf(topic)}; records that only {from} has would be missing: "
            + "accept that with --accept-loss";
        var duplicates = $"{repeats}: accept that with --accept-duplicates";
        move.Refusal = (AcceptsLoss, hasMirror, repeats is not null) switch
        {
            (false, _, false) => loss,
            (false, _, true) => $"{loss}. {duplicates}",
            (true, false, _) => $"{move.To} has no mirror of {NameOf(topic)} yet, so it cannot become its home",
            _ => duplicates,
        };
    }

    /// <summary>Why a failover may store or process records twice; null if it cannot.</summary>
    private string? WhyRepeats(FederatedTopic topic, string home) => topic switch
    {
        { IsCommitLog: true } when !topic.HasCut() => $"{NameOf(topic)} is or was on Apache Kafka, so {home} may have parts of its last "
            + "transactions, and its groups may repeat or skip their input",

        // Operators have accepted this for a topic with automatic failover. The registry's writes cannot be repeated.
        { Failover: FailoverMode.Manual, IsSchemaLog: false } when _machine.Image.LedBy(topic).Any(member => member.IsOnKafka(new(home))) =>
            $"{home} has {NameOf(topic)} on Apache Kafka, which would store again what {topic.Home} has stored without an acknowledgement",
        _ => null,
    };
}

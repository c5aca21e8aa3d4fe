using System.Collections.Concurrent;
using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;

namespace Tests.Unit.Mirroring;

/// <summary>
/// Searches all histories of three regions with up to three schemas, one record and one failover of the schema log. Any step may be
/// delayed for ever, so each state is also one in which a region is lost. The registry's wait has a timeout, so it rules out no history.
/// </summary>
public sealed class SchemaOrderTests
{
    private const int MaxSchemas = 3;
    private static readonly int[] Regions = [0, 1, 2];
    private static readonly RegionId[] Ids = [new("eu"), new("us"), new("ap")];
    private static readonly ConcurrentDictionary<Ledger, FederatedTopic> Topics = new();

    public enum Rule
    {
        Real,
        OnlyTheRegistryWaits,
        CheckBeforeTheFetch,
        OnlyOffsets,
    }

    /// <summary>The steps of a failover in the ledger.</summary>
    private enum Step
    {
        None,
        Begun,
        StartKnown,
        Done,
    }

    [Fact]
    public void No_record_is_mirrored_without_its_schema_and_none_is_held_for_ever()
    {
        var states = Search(Rule.Real).ToList();
        TestContext.Current.TestOutputHelper?.WriteLine($"{states.Count} states");
        Assert.DoesNotContain(states, static state => state.IsUndecodable);
        Assert.Contains(states, static state => state is { IsAppended: true, Ledger.Step: Step.Done });
        Assert.All(states.Select(static state => state.Settled()).Distinct(), static state => Assert.Null(
            SchemaOrder.WhyHeld(state.Ledger.Log, Id(state.Mirror), state.Logs[state.Mirror].Length, state.Check(Rule.Real))));
    }

    [Theory]
    [InlineData(Rule.OnlyTheRegistryWaits)]
    [InlineData(Rule.CheckBeforeTheFetch)]
    [InlineData(Rule.OnlyOffsets)]
    public void A_simpler_rule_mirrors_a_record_without_its_schema(Rule rule) =>
        Assert.NotNull(Search(rule).FirstOrDefault(static state => state.IsUndecodable));

    [Fact]
    public void A_region_without_a_schema_log_does_not_wait() =>
        Assert.Null(SchemaOrder.WhyHeld(default(Ledger).Log, new("elsewhere"), end: 0, new(End: 5, Failover: 0)));

    private static RegionId Id(int region) => Ids[region];

    private static IEnumerable<State> Search(Rule rule)
    {
        var seen = Regions.SelectMany(source => Regions.Where(mirror => mirror != source).Select(mirror => new State(source, mirror)))
            .ToHashSet();
        for (var open = new Queue<State>(seen); open.TryDequeue(out var state);)
        {
            foreach (var next in state.IsAppended ? [] : state.SchemaSteps().Concat(state.RecordSteps(rule)).Where(seen.Add))
            {
                open.Enqueue(next);
                yield return next;
            }
        }
    }

    /// <summary>Each region's replica of the schema log. A letter is a schema.</summary>
    private sealed record Logs(string First, string Second, string Third)
    {
        public string this[int region] => region switch { 0 => First, 1 => Second, _ => Third };

        public Logs With(int region, string log) => new(region == 0 ? log : First, region == 1 ? log : Second, region == 2 ? log : Third);
    }

    /// <param name="Cuts">A bit for each region that has to truncate.</param>
    private readonly record struct Ledger(Step Step, int Home, int Start, int Cuts)
    {
        public FederatedTopic Log => Topics.GetOrAdd(this, static ledger => ledger.NewLog());

        public bool HasCut(int region) => (Cuts & (1 << region)) != 0;

        private FederatedTopic NewLog()
        {
            var (start, mirrors) = (Start, Regions.Except([Home]).Select(Id));
            var move = new TopicMove(Id(0), Id(Home), MovePhase.Promoting, StartedMs: 0, IsFailover: true);
            return new(new("demo"), "_schemas", 1, Id(Home), [.. mirrors], 2, ImmutableSortedDictionary<string, string>.Empty)
            {
                LastFailover = Step == Step.None ? 0 : 2,
                Move = Step switch { Step.Begun => move, Step.StartKnown => move with { FencedEnds = [start] }, _ => null },
                Cuts = [.. Regions.Where(HasCut).Select(region => new ReplicaCut(Id(region), 2, [start]))],
            };
        }
    }

    /// <param name="Source">The home of the record's topic. The first home of the schemas is region 0.</param>
    private sealed record State(int Source, int Mirror)
    {
        public Logs Logs { get; init; } = new("", "", "");
        public int Schemas { get; init; }
        public Ledger Ledger { get; init; }

        /// <summary>The ledger as the mirror's link knows it.</summary>
        public Ledger Image { get; init; }

        /// <summary>What that link has read as the end of its region's replica, with this image.</summary>
        public int KnownEnd { get; init; }

        /// <summary>The schema of the record, once it is written.</summary>
        public char? Record { get; init; }
        public bool IsFetched { get; init; }
        public SchemaNeed? Need { get; init; }
        public bool IsAppended { get; init; }

        /// <summary>A schema that the failover of its own log has lost is in a fork, and no mirror gets it.</summary>
        public bool IsUndecodable => IsAppended && !Has(Mirror) && (Has(Ledger.Home) || Ledger.Step == Step.None);

        public SchemaNeed Check(Rule rule) =>
            rule == Rule.OnlyOffsets ? new(Logs[Source].Length, 0) : SchemaOrder.NeedOf(Ledger.Log, Id(Source), Logs[Source].Length);

        /// <summary>The failover has ended, and the mirror has caught up. The source may still have to truncate.</summary>
        public State Settled()
        {
            var state = this;
            while (state.Ledger.Step is Step.Begun or Step.StartKnown)
            {
                state = state.FailoverSteps().Single();
            }

            var ledger = state.Ledger with { Cuts = state.Ledger.Cuts & ~(1 << Mirror) };
            return new(Source, Mirror) { Ledger = ledger, Logs = Logs.With(Mirror, Logs[ledger.Home]) };
        }

        public IEnumerable<State> RecordSteps(Rule rule)
        {
            foreach (var schema in Record is null ? Logs[Source] : "")
            {
                yield return this with { Record = schema };
            }

            yield return this with { IsFetched = Record is not null };
            if (IsFetched || rule == Rule.CheckBeforeTheFetch)
            {
                yield return this with { Need = Check(rule) };
            }

            yield return this with { Image = Ledger, KnownEnd = Image == Ledger ? KnownEnd : 0 };
            yield return this with { KnownEnd = Logs[Mirror].Length };
            var mayAppend = rule switch
            {
                Rule.OnlyTheRegistryWaits => true,
                Rule.OnlyOffsets => KnownEnd >= Need?.End,
                _ => Need is { } need && SchemaOrder.WhyHeld(Image.Log, Id(Mirror), KnownEnd, need) is null,
            };
            if (IsFetched && mayAppend)
            {
                // What the link knows no longer matters.
                yield return new(Source, Mirror) { Logs = Logs, Ledger = Ledger, Record = Record, IsAppended = true };
            }
        }

        public IEnumerable<State> SchemaSteps()
        {
            var home = Logs[Ledger.Home];
            if (Schemas < MaxSchemas && Ledger.Step != Step.Begun)
            {
                yield return this with { Logs = Logs.With(Ledger.Home, home + (char)('a' + Schemas)), Schemas = Schemas + 1 };
            }

            foreach (var region in Regions)
            {
                var log = Logs[region];
                if (Ledger.HasCut(region))
                {
                    var truncated = Logs.With(region, log[..Math.Min(log.Length, Ledger.Start)]);
                    yield return this with { Logs = truncated, Ledger = Ledger with { Cuts = Ledger.Cuts & ~(1 << region) } };
                }
                else if (Ledger.Step is Step.None or Step.Done && log.Length < home.Length)
                {
                    yield return this with { Logs = Logs.With(region, home[..(log.Length + 1)]) };
                }
            }

            foreach (var next in FailoverSteps())
            {
                yield return next;
            }
        }

        private IEnumerable<State> FailoverSteps() => Ledger.Step switch
        {
            Step.None => Regions.Skip(1).Select(home => this with { Ledger = new(Step.Begun, home, 0, 0) }),
            Step.Begun => [this with { Ledger = Ledger with { Step = Step.StartKnown, Start = Logs[Ledger.Home].Length } }],
            Step.StartKnown => [this with { Ledger = Ledger with { Step = Step.Done, Cuts = 0b111 & ~(1 << Ledger.Home) } }],
            _ => [],
        };

        private bool Has(int region) => Logs[region].Contains(Record!.Value, StringComparison.Ordinal);
    }
}

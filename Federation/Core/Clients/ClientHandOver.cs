using Federation.Core.Bundles;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Clients;

/// <summary>
/// The procedure that prepares one region for the clients of another. Meanwhile, the old region's gateways give them no records, and ask
/// the members of groups to leave. It changes nothing that keeps them from continuing there. Create one for each change. Pure.
/// </summary>
internal sealed class ClientHandOver(RegionMachine machine, string tenant, ClientRouting routing, RegionId from, RegionId to)
{
    /// <summary>How long the steps may take, beside the wait for commits.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(25);

    public static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(8);

    private const int GroupsAtOnce = 8;
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    /// <summary>Two heartbeats. Members that take longer have crashed, or bypass the gateways.</summary>
    private static readonly TimeSpan ReconnectLimit = TimeSpan.FromSeconds(10);

    private readonly long _version = machine.Image.Version;
    private readonly Instant _end = machine.Now + Limit + TimeSpan.FromMilliseconds(routing.Change!.CommitWaitMs);
    private readonly SortedSet<string> _groups = new(StringComparer.Ordinal);
    private RegionClients _clients = null!;
    private IReadOnlyDictionary<string, int>? _epochs;

    /// <summary>The groups whose members had not left in time.</summary>
    public List<string> Removed { get; } = [];

    /// <summary>Read it just before the routes change, because homes may move until then.</summary>
    public RegionShift Shift => Terms.EpochShifts.Needed(machine.Image, tenant, (from.Name, to.Name), _epochs);

    private List<FederatedTopic> Topics =>
    [
        .. machine.Image.OwnAndSharedTopics(tenant).Where(topic =>
            topic.HomeId is not null && machine.Image.IsReadIn(topic, tenant, from) && machine.Image.IsReadIn(topic, tenant, to)),
    ];

    /// <summary>Fails with the reason if the clients have to stay.</summary>
    public IEnumerable<RegionCall> Run()
    {
        var readEpochs = Ask(() => new ReadTenantFacts(to, tenant), facts => _epochs = facts.AllEpochs());
        if (routing.Change!.Skipped.Contains(from.Name))
        {
            yield return readEpochs;
            yield break;
        }

        yield return All.One(AwaitGateways().Concat(AwaitPrincipals()));
        yield return new All([AwaitMembers().Concat(AwaitOffsets()), AwaitRecords(), AwaitSharedRecords(), [readEpochs]]);
    }

    private IEnumerable<RegionCall> AwaitGateways()
    {
        while (true)
        {
            yield return Ask(() => new ReadClients(from, tenant), clients => _clients = clients);
            if (_clients.Version >= _version)
            {
                yield break;
            }

            yield return Wait($"a gateway of {from} has not confirmed the switch");
        }
    }

    /// <summary>A gateway that has restarted learns whose groups these are when their members connect again.</summary>
    private IEnumerable<RegionCall> AwaitPrincipals()
    {
        if (GoesThisWay(principal: null))
        {
            yield break;
        }

        List<string> groups = [];
        yield return Ask(
            () => new ReadTenantFacts(from, tenant),
            facts => groups.AddRange(facts.Groups.Keys.Select(static group => QualifiedName.Parse(group).Name)));
        groups.RemoveAll(group => machine.Image.BundleOfId(tenant, group) is not null);
        var end = machine.Now + ReconnectLimit;
        while (machine.Now < end && groups.Except(_clients.Applications.SelectMany(static client => client.Groups)).Any())
        {
            yield return new Pause(Poll);
            yield return All.One(AwaitGateways());
        }
    }

    private IEnumerable<RegionCall> AwaitMembers()
    {
        var principals = _clients.Applications.SelectMany(static client => client.Groups.Select(group => (group, client)))
            .GroupBy(static use => use.group, static use => use.client).ToDictionary(
                static same => same.Key, static same => same.MaxBy(static client => (client.Connections > 0, client.LastMs))!.Principal);

        // The home of a bundle coordinates its groups for all regions.
        bool IsLeaving(string group) => machine.Image.BundleOfId(tenant, group) is null && GoesThisWay(principals.GetValueOrDefault(group));

        _groups.UnionWith(principals.Keys.Where(IsLeaving));
        _groups.UnionWith(Planned(isGroup: true).Where(group => machine.Image.BundleOfId(tenant, group) is null));
        var commitsEnd = machine.Now + TimeSpan.FromMilliseconds(routing.Change!.CommitWaitMs);
        while (true)
        {
            List<(string Name, bool IsReading)> left = [];
            yield return Ask(
                () => new ReadTenantFacts(from, tenant),
                facts => left.AddRange(facts.Groups.Select(static group => (QualifiedName.Parse(group.Key).Name, group.Value))));
            left.RemoveAll(group => !IsLeaving(group.Name));
            _groups.UnionWith(left.Select(static group => group.Name));
            if (left.Count == 0)
            {
                yield break;
            }

            // A silent gateway may not know of the switch, and would let removed members join again.
            var due = left.FindAll(group => !group.IsReading || (machine.Now >= commitsEnd && _clients.Silent.Count == 0));
            Removed.AddRange(due.Where(static group => group.IsReading).Select(static group => group.Name));
            yield return new All(due.Select(group => Remove(group.Name)), GroupsAtOnce);
            var silent = _clients.Silent is [var node, ..] ? $", and the gateway of {node} does not report" : "";
            yield return Wait($"group {left[0].Name} still has members in {from}{silent}");
        }
    }

    private IEnumerable<string> Planned(bool isGroup) => (routing.Change!.Uses ?? [])
        .Where(use => use.From == from.Name && use.To == to.Name && use.IsGroup == isGroup).Select(static use => use.Name);

    private bool GoesThisWay(string? principal) =>
        routing.IsLeaving(principal, from.Name) && routing.Change!.Next.RegionOf(principal, from.Name) == to.Name;

    private IEnumerable<RegionCall> Remove(string group) =>
        [new RemoveMembers(from, QualifiedName.Of(tenant, group)) { Limit = AnswerLimit, MayFail = true }];

    private IEnumerable<RegionCall> AwaitOffsets()
    {
        if (_groups.Count == 0 || Topics.Count == 0)
        {
            yield break;
        }

        var comparison = new OffsetComparison(machine, from, to, Topics) { Tenant = tenant, Includes = _groups.Contains };
        yield return All.One(comparison.Run(_end - machine.Now));
        foreach (var (topic, problem) in comparison.Problems())
        {
            yield return new Fail($"{to} is not ready for topic {machine.Image.NameFor(tenant, topic)}: {problem}");
        }
    }

    /// <summary>A consumer that keeps its position would take a shorter log for a truncated one, and go back or reset it.</summary>
    private IEnumerable<RegionCall> AwaitRecords()
    {
        var mirrors = ReadTopics().Where(topic => topic.Tenant.Name == tenant && topic.Home != to)
            .ToDictionary(static topic => topic.HomeId!.Value);
        Dictionary<Guid, ReplicaState> wanted = [];
        while (mirrors.Count > 0)
        {
            IReadOnlyList<ReplicaState> source = [], target = [];
            yield return All.Calls(
            [
                Ask(() => new ReadReplicas(from, [.. mirrors.Keys]), replicas => source = replicas ?? []),
                Ask(() => new ReadReplicas(to, [.. mirrors.Keys]), replicas => target = replicas ?? []),
            ]);
            source.Where(static replica => replica.IsComplete).ToList().ForEach(replica => wanted.TryAdd(replica.TopicId, replica));
            foreach (var replica in target.Where(replica => wanted.TryGetValue(replica.TopicId, out var goal) && Has(replica, goal)))
            {
                mirrors.Remove(replica.TopicId);
            }

            if (mirrors.Values.FirstOrDefault() is { } behind)
            {
                yield return Wait($"the mirror of {behind.Name} in {to} lacks records that consumers may have read in {from}");
            }
        }

        bool Has(ReplicaState replica, ReplicaState goal) =>
            machine.Image.Topics.GetValueOrDefault(mirrors[replica.TopicId].ClusterName)?.IsCutDue(to) != true
            && goal.Ends.Index().All(end => replica.Ends.ElementAtOrDefault(end.Index) >= end.Item);
    }

    /// <summary>The same for shared topics. A copy on the reader's cluster can lag also in the topic's home.</summary>
    private IEnumerable<RegionCall> AwaitSharedRecords()
    {
        Dictionary<string, AttachedLog> wanted = [];
        while (ReadTopics().Where(topic => topic.Tenant.Name != tenant).ToList() is [_, ..] shared)
        {
            IReadOnlyDictionary<string, AttachedLog>? target = null;
            yield return All.Calls(
            [
                Ask(() => new ReadTenantFacts(from, tenant), facts => facts.Attached?.ToList().ForEach(KeepFirst)),
                Ask(() => new ReadTenantFacts(to, tenant), facts => target = facts.Attached),
            ]);
            if (shared.Find(topic => !HasAll(topic, target?.GetValueOrDefault(topic.ClusterName))) is not { } behind)
            {
                yield break;
            }

            var alias = machine.Image.NameFor(tenant, behind.ClusterName);
            yield return Wait($"the shared topic {alias} in {to} lacks records that consumers may have read in {from}");
        }

        void KeepFirst(KeyValuePair<string, AttachedLog> log) => wanted.TryAdd(log.Key, log.Value);

        bool HasAll(FederatedTopic topic, AttachedLog? log) =>
            log is not null && !topic.IsCutDue(to) && !machine.Image.AwaitsCopy(topic, tenant, to)
            && wanted.TryGetValue(topic.ClusterName, out var goal)
            && goal.Ends.Index().All(end => log.Ends.ElementAtOrDefault(end.Index) >= end.Item);
    }

    private IEnumerable<FederatedTopic> ReadTopics()
    {
        var read = _clients.Applications.Where(client => GoesThisWay(client.Principal)).SelectMany(static client => client.ReadTopics);
        return Topics.IntersectBy(read.Concat(Planned(isGroup: false)), topic => machine.Image.NameFor(tenant, topic.ClusterName));
    }

    /// <summary>Repeats a call until it is answered.</summary>
    private All Ask<T>(Func<Of<T>> question, Action<T> result)
    {
        return All.One(Attempts());

        IEnumerable<RegionCall> Attempts()
        {
            while (true)
            {
                var call = question() with { Limit = AnswerLimit, MayFail = true };
                yield return call;
                if (call.Failure is null)
                {
                    result(call.Result);
                    yield break;
                }

                yield return Wait($"{from} or {to} does not answer: {call.Failure.Message}");
            }
        }
    }

    private RegionCall Wait(string why) =>
        machine.Now < _end && ClientRouting.Of(machine.Image, tenant) is { Change: not null } now && now.Number == routing.Number
            ? new Pause(Poll) : new Fail(why);
}

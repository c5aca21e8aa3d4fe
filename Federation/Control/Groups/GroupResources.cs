using Federation.Control.Grants;
using Federation.Core.Consumers;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Groups;

/// <summary>Describes groups for the control API. Pure.</summary>
internal static class GroupResources
{
    /// <summary>A group with one region.</summary>
    public static GroupResource Describe(GroupLag group, RegionId region, FederationImage image)
    {
        var (tenant, name) = QualifiedName.Parse(group.Name);
        var counted = group.Partitions.Where(static at => !at.IsUnsubscribed).ToList();
        var (isCurrent, isKnown) = (MeasuredGroups.IsCurrentIn(image, region, tenant, name), counted.All(static at => at.Lag is not null));
        var byCommit = group.Partitions.ToLookup(static at => at.Committed.Offset >= 0, at => PositionOf(group, at, isCurrent));
        return new()
        {
            Tenant = tenant,
            Name = name,
            IsActiveInSeveralRegions = false,
            Regions =
            [
                new()
                {
                    Region = region.Name,
                    State = group.State,
                    Members = group.Members,
                    Lag = isKnown ? counted.Sum(OffsetsBehind) : -1,
                    Positions = [.. byCommit[true]],
                    Details = new(
                        NameOf(group.Type), [.. group.Topics.Select(group.NameOf)],
                        isCurrent && isKnown && group.Partitions.Count + group.CrashLoops.Count > 0 ? Describe(group.Total) : null,
                        [.. group.CrashLoops.Select(loop => new SuspectOffsets(
                            group.NameOf(loop.Partition.Topic), loop.Partition.Partition, loop.From, loop.To, loop.Members))])
                    {
                        Uncommitted = isCurrent && byCommit.Contains(false) ? [.. byCommit[false]] : null,
                    },
                },
            ],
        };
    }

    /// <summary>Gives each region its status. One that only has copies of the offsets takes a healthy group for stopped.</summary>
    public static GroupResource WithStatus(GroupResource group)
    {
        const string Standby = "standby";
        var isActive = group.Regions.Any(static place => place.Members > 0);
        static LagResource? Waiting(LagResource? lag) => lag is null ? null : lag with { Status = Standby };
        static GroupPosition[] AllWaiting(GroupPosition[] positions) => [.. positions.Select(at => at with { Lag = Waiting(at.Lag) })];
        GroupInRegion Judge(GroupInRegion place) => place.Details switch
        {
            null => place,
            var details when place.Members > 0 || !isActive => place with { Details = details with { Status = details.Lag?.Status } },
            var details => place with
            {
                Positions = AllWaiting(place.Positions),
                Details = details with
                {
                    Status = Standby, Lag = Waiting(details.Lag), Uncommitted = details.Uncommitted is { } some ? AllWaiting(some) : null,
                },
            },
        };
        return group with { Regions = [.. group.Regions.Select(Judge)] };
    }

    /// <summary>The group for a request without `?lag=true`.</summary>
    public static GroupResource WithoutLag(GroupResource group) => group with
    {
        Regions = [.. group.Regions.Select(static region => region with
        {
            Details = null, Positions = [.. region.Positions.Select(static at => at with { Lag = null, Transaction = null })],
        })],
    };

    /// <summary>The offsets in one region's list. Throws <see cref="IOException"/> if the list is incomplete.</summary>
    public static List<RegionOffset> OffsetsOf(GroupList list, FederationImage image) =>
        list.Troubles is [var problem, ..] ? throw new IOException(problem) :
    [
        .. list.Groups.SelectMany(group => group.Regions.SelectMany(place => place.Positions.Select(at => new RegionOffset(
            group.Name,
            new(Aliases.Resolve(image, group.Tenant, at.Topic), at.Partition),
            at.LogEnd < 0 ? at.Offset : Math.Min(at.Offset, at.LogEnd),
            HasMembers: place.Members > 0,
            IsShare: place.Details?.Type == NameOf(GroupType.Share)) { Reader = image.AttachedAs(group.Tenant, at.Topic)?.Reader }))),
    ];

    /// <summary>The lag of several partitions.</summary>
    public static LagResource Sum(IEnumerable<LagResource> partitions) => Describe(Lag.Of(partitions.Select(static lag => new Lag(
        Choice.Find<LagStatus>(lag.Status) ?? LagStatus.Ok, lag.LagRecords, lag.LagSeconds, lag.CatchUpSeconds, lag.RetentionSeconds, lag.DeletedRecords))));

    public static string NameOf(GroupType type) => type.ToString().ToLowerInvariant();

    public static string NameOf(LagStatus status) => status == LagStatus.FallingBehind ? "falling-behind" : status.ToString().ToLowerInvariant();

    private static GroupPosition PositionOf(GroupLag group, PartitionLag at, bool isCurrent) =>
        new(group.NameOf(at.Partition.Topic), at.Partition.Partition, at.Committed.Offset, at.End)
        {
            Lag = isCurrent && at.Lag is { } lag ? Describe(lag) : null,
            Transaction = isCurrent && at.Transaction is { } open ? new(open.ProducerId, open.TransactionalId) : null,
        };

    private static long OffsetsBehind(PartitionLag at) => at.Committed switch
    {
        { Offset: < 0 } => at.Lag!.Records,
        { Lag: >= 0 } => at.Committed.Lag,
        _ => Math.Max(0, at.End - at.Committed.Offset),
    };

    private static LagResource Describe(Lag lag) => new(
        NameOf(lag.Status), lag.Records, Math.Round(lag.Seconds, 1), lag.CatchUpSeconds is { } catchUp ? Math.Ceiling(catchUp) : null,
        lag.RetentionSeconds is { } retention ? Math.Floor(retention) : null, lag.DeletedRecords);
}

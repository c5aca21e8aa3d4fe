namespace Federation.WebConsole.Changes;

/// <summary>Adds the fields of a change to a form, and describes the change with their values. It changes nothing.</summary>
internal delegate Task<Change> DescribeChange(Visit visit, Form form);

/// <summary>The changes that the console can make, by the paths of their pages. A path begins with that of its section.</summary>
internal static class ChangeList
{
    private static readonly Dictionary<string, DescribeChange> All = new(StringComparer.Ordinal)
    {
        ["/console/topics/create"] = TopicChanges.CreateAsync,
        ["/console/topics/alter"] = TopicChanges.AlterAsync,
        ["/console/topics/delete"] = TopicChanges.DeleteAsync,
        ["/console/topics/delete-records"] = DeleteRecordsChange.DescribeAsync,
        ["/console/topics/produce"] = ProduceChange.DescribeAsync,
        ["/console/topics/move"] = HomeChanges.MoveAsync,
        ["/console/topics/create-active-active"] = MirrorChanges.CreateActiveActiveAsync,
        ["/console/topics/add-writer"] = Plain(MirrorChanges.AddWriter),
        ["/console/topics/set-failover"] = Plain(MirrorChanges.SetFailover),
        ["/console/topics/verify"] = Plain(MirrorChanges.Verify),
        ["/console/topics/remove-mirror"] = Plain(RemovalChanges.Mirror),
        ["/console/topics/remove-writer"] = Plain(RemovalChanges.Writer),
        ["/console/topics/reassign"] = ReplicaChanges.ReassignAsync,
        ["/console/topics/grant"] = Plain(GrantChanges.Grant),
        ["/console/topics/revoke"] = Plain(GrantChanges.Revoke),
        ["/console/topics/attach"] = Plain(GrantChanges.Attach),
        ["/console/topics/detach"] = Plain(GrantChanges.Detach),
        ["/console/groups/reset"] = Plain(GroupChanges.Reset),
        ["/console/groups/park"] = Plain(GroupChanges.Park),
        ["/console/groups/delete"] = Plain(GroupChanges.Delete),
        ["/console/groups/set-limits"] = LagLimitChange.DescribeAsync,
        ["/console/regions/add"] = Plain(RegionChanges.Add),
        ["/console/regions/remove"] = Plain(RemovalChanges.Region),
        ["/console/regions/forget"] = Plain(RegionChanges.Forget),
        ["/console/regions/limit-link"] = RegionChanges.LimitLinkAsync,
        ["/console/regions/set-capacity"] = Plain(RegionChanges.SetCapacity),
        ["/console/clusters/add"] = ClusterChanges.AddAsync,
        ["/console/clusters/drain"] = Plain(ClusterChanges.Drain),
        ["/console/clusters/cancel-drain"] = Plain(ClusterChanges.CancelDrain),
        ["/console/clusters/remove"] = Plain(ClusterChanges.Remove),
        ["/console/clusters/balance"] = ReplicaChanges.BalanceAsync,
        ["/console/clusters/cancel-moves"] = Plain(ReplicaChanges.Cancel),
        ["/console/clusters/elect-leaders"] = Plain(ReplicaChanges.ElectLeaders),
        ["/console/clusters/set-min-insync"] = Plain(ReplicaChanges.SetMinInSync),
        ["/console/clusters/restore"] = Plain(RestoreChange.Describe),
        ["/console/clusters/cancel-tenant-move"] = Plain(TenantMoveChanges.Cancel),
        ["/console/clusters/clean-up"] = Plain(TenantMoveChanges.CleanUp),
        ["/console/schemas/register"] = SchemaChanges.RegisterAsync,
        ["/console/schemas/set-compatibility"] = SchemaChanges.SetCompatibilityAsync,
        ["/console/bundles/create"] = BundleChanges.CreateAsync,
        ["/console/bundles/alter"] = BundleChanges.AlterAsync,
        ["/console/bundles/remove-mirror"] = Plain(BundleChanges.RemoveMirror),
        ["/console/bundles/move"] = BundleChanges.MoveAsync,
        ["/console/bundles/cancel-move"] = Plain(BundleChanges.CancelMove),
        ["/console/bundles/delete"] = Plain(BundleChanges.Delete),
        ["/console/dead-letters/replay"] = Plain(GroupChanges.Replay),
        ["/console/sign-ins/set-rule"] = SignInChanges.SetRuleAsync,
        ["/console/sign-ins/delete-rule"] = Plain(static (visit, _) => SignInChanges.DeleteRule(visit)),
        ["/console/sign-ins/end"] = Plain(SignInChanges.End),
        ["/console/tenants/onboard"] = TenantChanges.OnboardAsync,
        ["/console/tenants/set-quota"] = Plain(TenantChanges.SetQuota),
        ["/console/tenants/suspend"] = Plain(static (visit, _) => TenantChanges.SetState(visit, isSuspended: true)),
        ["/console/tenants/resume"] = Plain(static (visit, _) => TenantChanges.SetState(visit, isSuspended: false)),
        ["/console/tenants/create-credential"] = Plain(AccessChanges.CreateCredential),
        ["/console/tenants/rotate-credential"] = Plain(AccessChanges.RotateCredential),
        ["/console/tenants/revoke-credential"] = Plain(static (visit, _) => AccessChanges.RevokeCredential(visit)),
        ["/console/tenants/add-acl"] = Plain(static (visit, form) => AccessChanges.ChangeAcl(visit, form, isAdded: true)),
        ["/console/tenants/acl-default"] = Plain(AccessChanges.SetAclDefault),
        ["/console/tenants/remove-acl"] = Plain(static (visit, form) => AccessChanges.ChangeAcl(visit, form, isAdded: false)),
        ["/console/tenants/set-policy"] = Plain(PolicyChange.Describe),
        ["/console/tenants/refuse-writes"] = Plain(TenantDeletion.RefuseWrites),
        ["/console/tenants/delete"] = Plain(TenantDeletion.Delete),
        ["/console/tenants/add-region"] = Plain(RegionChanges.AddToTenant),
        ["/console/tenants/remove-region"] = Plain(RemovalChanges.TenantRegion),
        ["/console/tenants/move"] = Plain(TenantMoveChanges.Begin),
        ["/console/tenants/switch-clients"] = ClientChanges.SwitchAsync,
        ["/console/tenants/switch-back"] = ClientChanges.BackAsync,
        ["/console/tenants/set-standby"] = ClientChanges.StandbyAsync,
        ["/console/tenants/set-follow"] = Plain(ClientChanges.Follow),
        ["/console/failover/drain"] = static (visit, form) => HomeChanges.LeaveRegionAsync(visit, form, isFailover: false),
        ["/console/failover/start"] = static (visit, form) => HomeChanges.LeaveRegionAsync(visit, form, isFailover: true),
        ["/console/failover/back"] = Plain(HomeChanges.Failback),
        ["/console/failover/cancel-move"] = Plain(static (visit, _) => HomeChanges.CancelMove(visit)),
        ["/console/failover/reconcile"] = Plain(static (visit, form) => HomeChanges.SettleFork(visit, form, isDiscarded: false)),
        ["/console/failover/discard"] = Plain(static (visit, form) => HomeChanges.SettleFork(visit, form, isDiscarded: true)),
        ["/console/failover/close-loss"] = Plain(static (visit, _) => HomeChanges.CloseLoss(visit)),
        ["/console/failover/begin-drill"] = DrillChanges.BeginAsync,
        ["/console/failover/end-drill"] = Plain(DrillChanges.End),
    };

    public static IEnumerable<string> Paths => All.Keys;

    /// <summary>Null if the path is not that of a change.</summary>
    public static DescribeChange? Find(string path) => All.GetValueOrDefault(path.TrimEnd('/'));

    private static DescribeChange Plain(Func<Visit, Change> describe) => (visit, _) => Task.FromResult(describe(visit));

    private static DescribeChange Plain(Func<Visit, Form, Change> describe) => (visit, form) => Task.FromResult(describe(visit, form));
}

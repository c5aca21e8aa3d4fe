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
        ["/console/groups/reset"] = Plain(GroupChanges.Reset),
        ["/console/groups/park"] = Plain(GroupChanges.Park),
        ["/console/groups/delete"] = Plain(GroupChanges.Delete),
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
        ["/console/tenants/remove-acl"] = Plain(static (visit, form) => AccessChanges.ChangeAcl(visit, form, isAdded: false)),
        ["/console/failover/drain"] = static (visit, form) => HomeChanges.LeaveRegionAsync(visit, form, isFailover: false),
        ["/console/failover/start"] = static (visit, form) => HomeChanges.LeaveRegionAsync(visit, form, isFailover: true),
        ["/console/failover/cancel-move"] = Plain(static (visit, _) => HomeChanges.CancelMove(visit)),
        ["/console/failover/reconcile"] = Plain(static (visit, _) => HomeChanges.SettleFork(visit, isDiscarded: false)),
        ["/console/failover/discard"] = Plain(static (visit, _) => HomeChanges.SettleFork(visit, isDiscarded: true)),
        ["/console/failover/close-loss"] = Plain(static (visit, _) => HomeChanges.CloseLoss(visit)),
    };

    /// <summary>Null if the path is not that of a change.</summary>
    public static DescribeChange? Find(string path) => All.GetValueOrDefault(path.TrimEnd('/'));

    private static DescribeChange Plain(Func<Visit, Form, Change> describe) => (visit, form) => Task.FromResult(describe(visit, form));
}

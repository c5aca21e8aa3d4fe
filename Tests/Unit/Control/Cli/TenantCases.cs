namespace Tests.Unit.Cli;

/// <summary>Each command of `fed` with the other words that it needs, by what a tenant means to it. ~/ is the test's folder.</summary>
internal static class TenantCases
{
    /// <summary>They work within one tenant, which may be the default one.</summary>
    public static readonly string[] One =
    [
        "acl add --principal p --operation read --topic t", "acl remove --principal p --operation read --topic t", "acl list",
        "acl default deny",
        "bundle create b --prefix b-", "bundle describe b", "bundle alter b --mirror us", "bundle move b --to us", "bundle delete b --yes",
        "clients switch --to us", "clients standby us", "clients follow on",
        "credential create c", "credential rotate c", "credential import --from-cluster", "credential revoke c",
        "dlq list d", "dlq show d 0:0", "dlq replay d 0:0", "drill --lose eu", "drill show 1", "drill end",
        "group describe g", "group limits g", "group reset g --shift-by 1", "group delete g --yes", "group park g t:0:0",
        "mirror remove t --region us --yes", "moves reconcile f", "moves discard f --yes", "moves close t --region eu",
        "policy set acks=all", "policy show", "quota set produce=1MB/s", "quota why", "restore t", "tenant show", "traffic t",
        "topic create t", "topic describe t", "topic alter t --partitions 2", "topic delete t --yes", "topic move t --to us",
        "topic remove-region t --region us", "topic reassign t --cancel", "topic delete-records t --all --yes", "topic settings t",
        "topic grant t --to r", "topic revoke t --from r", "topic attach o/t --as a", "topic detach a",
    ];

    /// <summary>They show the default tenant, or all.</summary>
    public static readonly string[] Lists =
    [
        "audit", "bundle list", "clients list", "clients rules", "dlq list", "doctor", "drill list", "export", "group list",
        "mirror processes", "mirror status", "mirror verify", "moves", "quota show", "tenant moves", "topic list", "traffic", "usage",
        "topic grants",
    ];

    /// <summary>They take a credential, or get a pass.</summary>
    public static readonly string[] Records =
    [
        "produce t ~/s.avsc --schema latest", "consume t", "schema list", "schema show s", "schema diff s ~/s.avsc",
        "schema check s ~/s.avsc", "schema register s ~/s.avsc", "schema compatibility s", "schema delete s --yes",
        "schema undelete s --version 1", "schema export", "schema import ~/export.jsonl",
    ];

    /// <summary>A default tenant does not narrow them.</summary>
    public static readonly string[] Wide =
    [
        "apply -f ~/tenants.yaml", "clients switch --from eu --to us", "failover --region eu", "failover --region eu --clients",
        "failover plan --region eu", "failback --region eu", "region drain eu", "restore",
    ];

    /// <summary>They ignore a default tenant.</summary>
    public static readonly string[] Explicit =
    [
        "tenant create", "tenant import --cluster c", "tenant list", "tenant suspend", "tenant resume", "tenant add-region --region us",
        "tenant remove-region --region us --yes", "tenant move --to-cluster c", "tenant clean-up --cluster c", "tenant delete --yes",
        "operator bob --role admin --file ~/operators", "profile create new --region eu=ADDRESS", "profile set other",
        "client-config --for java ~/globex.json", "sign-in rule set r --provider p --claim groups=g --role admin",
    ];

    /// <summary>They refuse a tenant.</summary>
    public static readonly string[] None =
    [
        "capacity", "cert", "cluster list", "cluster add", "cluster drain", "cluster remove", "cluster status", "cluster disks",
        "cluster balance", "completion", "demo", "demo stop", "demo start", "init", "mirror limit", "mirror limits", "profile use",
        "profile list", "profile show", "profile delete", "quota capacity", "region list", "region nodes", "region forget",
        "region remove", "region add", "status", "whoami", "cluster settings", "login", "logout", "sign-in list", "sign-in end",
        "sign-in rule list", "sign-in rule delete",
    ];

    public static IEnumerable<string> All => [.. One, .. Lists, .. Records, .. Wide, .. Explicit, .. None];
}

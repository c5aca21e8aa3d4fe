using System.Net;
using Federation.Core.Importing;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using QuotaService.Core.Quotas;
using Tests.Unit.SeveralClusters;
using Tests.Unit.Tenancy;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Importing;

/// <summary>What a tenant gets from the cluster that it is imported from.</summary>
public sealed class ImportPlanTests
{
    private static readonly AuthorizerSettings Defaults = new([], AllowsEveryone: false);
    private static readonly string LongName = new('a', 300);

    public static Acl Allow(string principal, string topic = "orders") =>
        new(AclResource.Topic, topic, AclPattern.Literal, principal, "*", AclOperation.Read, AclPermission.Allow);

    public static ListedQuota Quota(string key, double value, params (string Type, string? Name)[] entity) => new(entity.ToDictionary(), key, value);

    [Fact]
    public void No_principal_gains_a_right_and_with_ordinary_acls_none_loses_one()
    {
        var random = new Random(RandomSeed.Choose());
        T Pick<T>(bool isOrdinary, T[] ordinary, params T[] others) => random.GetItems<T>(isOrdinary || random.Next(4) > 0 || others.Length == 0 ? ordinary : others, 1)[0];
        AclResource[] types = [AclResource.Topic, AclResource.Group, AclResource.TransactionalId, AclResource.Cluster];
        AclOperation[] operations = [AclOperation.Read, AclOperation.Write, AclOperation.Describe, AclOperation.AlterConfigs, AclOperation.DescribeConfigs];
        string[] users = ["User:alice", "User:CN=bob,O=acme", "User:root", $"User:{LongName}", "User:deny-if-no-acl-found"];
        var (allowed, refused) = (0, 0);
        for (var run = 0; run < 200; run++)
        {
            var isOrdinary = run % 2 == 0;
            var acls = Enumerable.Range(0, random.Next(9)).Select(_ => new Acl(
                    Pick(isOrdinary, types, AclResource.DelegationToken, AclResource.User), Pick(isOrdinary, ["a", "ab", "*"], LongName),
                    Pick(isOrdinary, [AclPattern.Literal, AclPattern.Prefixed]), Pick(isOrdinary, [users[0], users[1], "User:*"], "Group:alice", users[2], users[3]),
                    Pick(isOrdinary, ["*", "*", "10.0.0.1", "0:0:0:0:0:0:0:1"], "10.0.0.0/8", "::1", LongName), Pick(isOrdinary, [AclOperation.All, .. operations], (AclOperation)99),
                    Pick(isOrdinary, [AclPermission.Allow, AclPermission.Allow, AclPermission.Deny])))
                .Select(static acl => acl.Resource == AclResource.Cluster ? acl with { Name = Acl.ClusterName } : acl).ToList();
            var actual = new AuthorizerSettings(random.Next(2) == 0 ? ["User:root"] : [], random.Next(2) == 0);

            // An operator may not know the settings.
            var stated = isOrdinary || random.Next(2) == 0 ? actual : Defaults;
            var imported = Import(ImportPlan.Of("legacy", "old", new(1) { Acls = acls }, stated)).Acls;
            var questions = from user in users
                            from host in (string[])["10.0.0.1", "10.0.0.2", "::1"]
                            from type in types
                            from name in type == AclResource.Cluster ? [Acl.ClusterName] : (string[])["a", "ab", "c", LongName, LongName[1..]]
                            from operation in operations
                            select (user, host, type, name, operation);
            foreach (var (user, host, type, name, operation) in questions)
            {
                var (before, after) = (KafkaAllows(acls, actual, user, host, operation, type, name), imported.Allows(user, host, operation, type, name));
                var mayLose = !isOrdinary || user == users[4] || (user == "User:root" && acls.Exists(static acl => acl is { Principal: "User:*", Permission: AclPermission.Deny }));
                if (after != before && (after || !mayLose))
                {
                    Assert.Fail($"{user} from {host} {(after ? "gains" : "loses")} {operation} on {type} {name}, with {actual} and\n{string.Join('\n', acls)}");
                }

                (allowed, refused) = after ? (allowed + 1, refused) : (allowed, refused + 1);
            }
        }

        Assert.InRange(allowed, refused / 10, refused * 10);
    }

    [Fact]
    public void Without_an_authorizer_the_tenant_is_open_and_has_a_credential()
    {
        var plan = Plan(new(1));
        Assert.Empty(plan.Command.Acls);
        Assert.Equal([new("admin", "admin", Exists: false)], plan.Credentials);
        Assert.Contains(plan.Notes, static note => note.Reason.Contains("no authorizer", StringComparison.Ordinal));
    }

    [Fact]
    public void Hidden_settings_of_the_authorizer_are_reported_until_the_operator_states_them()
    {
        var contents = new ClusterContents(1) { Acls = [], AuthorizerSettings = [ClusterContents.SuperUsersSetting, ClusterContents.AllowEveryoneSetting] };
        Assert.Equal(2, Plan(contents).Notes.Count(static note => note.Reason.Contains("hides its value", StringComparison.Ordinal)));
        var stated = ImportPlan.Of("legacy", "old", contents, new(["User:root"], AllowsEveryone: true));
        Assert.DoesNotContain(stated.Notes, static note => note.Reason.Contains("hides its value", StringComparison.Ordinal));
        Assert.Equal("root", Assert.Single(stated.Credentials).Name);
    }

    [Fact]
    public void What_is_denied_to_a_group_of_users_stays_denied()
    {
        var every = new Acl(AclResource.Topic, "payroll", AclPattern.Literal, "User:*", "*", AclOperation.All, AclPermission.Allow);
        var denied = every with { Principal = "Group:interns", Operation = AclOperation.Read, Permission = AclPermission.Deny };
        var imported = Import(Plan(new(1) { Acls = [every, denied] })).Acls;
        Assert.False(imported.Allows("User:intern", "10.0.0.1", AclOperation.Read, AclResource.Topic, "payroll"));
        Assert.True(imported.Allows("User:intern", "10.0.0.1", AclOperation.Write, AclResource.Topic, "payroll"));
    }

    [Fact]
    public void Each_acl_that_is_left_out_or_changed_is_reported()
    {
        Acl[] odd =
        [
            Allow("Group:sales"), Allow("User:a") with { Resource = AclResource.DelegationToken }, Allow("User:b") with { Host = "10.0.0.0/8" },
            Allow("User:c") with { Host = "10.0.0.0/8", Permission = AclPermission.Deny }, Allow("User:d") with { Host = "10.0.0.1" },
        ];
        var subjects = Plan(new(1) { Acls = [.. odd, Allow("User:e")] }).Notes.SelectMany(static note => note.Subjects).ToList();
        Assert.Equal(odd.Length, subjects.Count);
        Assert.All(odd, acl => Assert.Contains(subjects, subject => subject.StartsWith($"ACL {acl.Describe()}", StringComparison.Ordinal)));
    }

    [Fact]
    public void Every_principal_gets_a_credential_that_the_ledger_accepts_or_a_note()
    {
        string[] principals = ["billing", "CN=billing,O=acme", "OU=x,CN=billing", "svc/host@ACME", "spiffe://acme/app", "*"];
        var contents = new ClusterContents(1)
        {
            Acls = [.. principals.Select(static name => Allow($"User:{name}"))], ScramUsers = ["billing", "reports"], Quotas = [Quota("producer_byte_rate", 1, ("user", "slow"))],
        };
        var plan = Plan(contents);
        Assert.Equal(
            [("billing", "billing"), ("reports", "reports"), ("slow", "slow"), ("billing-2", "CN=billing,O=acme"), ("billing-3", "OU=x,CN=billing"), ("svc-host@ACME", "svc/host@ACME")],
            plan.Credentials.Select(static credential => (credential.Name, credential.Principal)));
        Assert.Equal(["User:spiffe://acme/app"], plan.Notes.SelectMany(static note => note.Subjects));

        // A repeated import continues with the credentials that are missing, and reports ACLs that an operator has removed.
        var secrets = Accounts.Secrets("x");
        var account = Import(
            plan, [.. plan.Credentials.Skip(3).Select(credential => new CreateCredential("legacy", credential.Name, credential.Principal, secrets)), new ChangeAcls("legacy", [], [contents.Acls[0]])]);
        var repeated = ImportPlan.Of("legacy", "old", contents, Defaults, account);
        Assert.Equal(plan.Credentials.Select(static (credential, at) => credential with { Exists = at >= 3 }), repeated.Credentials);
        Assert.Contains(repeated.Notes, static note => note.Reason.Contains("lacks 1 of these ACLs", StringComparison.Ordinal));
    }

    [Fact]
    public void Principals_beyond_the_limit_of_credentials_are_reported()
    {
        var plan = Plan(new(1) { ScramUsers = [.. Enumerable.Range(0, TenantLimits.MaxCredentials + 2).Select(static number => $"user{number}")] });
        Assert.Equal((TenantLimits.MaxCredentials, 2), (plan.Credentials.Count, plan.Notes.Sum(static note => note.Subjects.Count)));
    }

    [Fact]
    public void Quotas_keep_their_numbers_and_the_others_are_reported()
    {
        var plan = Plan(new(3)
        {
            Quotas =
            [
                Quota("producer_byte_rate", 1024, ("user", "alice")), Quota("consumer_byte_rate", 2048.5, ("user", "alice")), Quota("producer_byte_rate", 1e30, ("user", null), ("client-id", "etl")),
                Quota("controller_mutation_rate", 0.5, ("client-id", null)), Quota("request_percentage", 50, ("user", "alice")), Quota("connection_creation_rate", 5, ("ip", "10.0.0.1")),
                Quota("producer_byte_rate", 1, ("user", "*")), Quota("producer_byte_rate", 1, ("user", "")), Quota("producer_byte_rate", 1, ("client-id", "a\nb")),
            ],
        });
        Assert.Equal(
            ["/* topic-changes=1", $"*/etl produce={Quantity.Max}", "alice/ fetch=2048", "alice/ produce=1024"],
            plan.Command.Quotas.SelectMany(static set => set.Changes.Select(limit => $"{set.Application}/{set.Client} {limit.Dimension}={limit.Rate}")));
        Assert.All(plan.Command.Quotas.SelectMany(static set => set.Changes), static limit => Assert.True(QuotaDimensions.TryParse(limit.Dimension, out _)));
        Assert.Equal(5, plan.Notes.Where(static note => note.Reason.StartsWith("Not imported", StringComparison.Ordinal)).Sum(static note => note.Subjects.Count));
        Assert.All(
            (string[])["each of its 3 brokers", "most specific", "counts partitions", "keeps its own quotas"],
            text => Assert.Contains(plan.Notes, note => note.Reason.Contains(text, StringComparison.Ordinal)));
        Import(plan);
    }

    [Fact]
    public void Hidden_and_long_names_are_reported()
    {
        var (longest, tooLong) = (new string('x', 242), new string('x', 243));
        var plan = Plan(new(1)
        {
            Topics = [new(longest, 1), new(tooLong, 1), new("_schemas", 1, IsReserved: true), new("__federation-x", 1, IsReserved: true)],
            Groups = [new("billing"), new("billing"), new("", IsReserved: true)],
            Unlisted = ["quotas"],
        });
        Assert.Equal([longest, tooLong], plan.Topics.Select(static topic => topic.Name));
        Assert.Equal(["billing"], plan.Groups);
        Assert.Equal(["quotas", $"topic {tooLong}", "topic _schemas", "the group with the empty name", "topic __federation-x"], plan.Notes.SelectMany(static note => note.Subjects));
    }

    private static ImportPlan Plan(ClusterContents contents) => ImportPlan.Of("legacy", "old", contents, Defaults);

    /// <summary>The tenant in a ledger that has accepted the plan and some further commands.</summary>
    private static TenantAccount Import(ImportPlan plan, params Federation.Core.Homes.FederationCommand[] further)
    {
        var ledger = Accounts.Ledger();
        ledger.Do(ClusterRulesTests.Add("old"));
        ledger.Do(plan.Command);
        Array.ForEach(further, command => ledger.Do(command));
        return ledger.Image.Tenants.Find("legacy")!;
    }

    /// <summary>Kafka's authorizer as its documentation describes it, with ranges of addresses as hosts.</summary>
    private static bool KafkaAllows(List<Acl> acls, AuthorizerSettings settings, string user, string host, AclOperation operation, AclResource type, string name)
    {
        var about = acls.FindAll(acl => acl.Resource == type && (acl.Pattern == AclPattern.Prefixed ? name.StartsWith(acl.Name, StringComparison.Ordinal) : acl.Name == name || acl.Name == "*"));
        var own = about.FindAll(acl => (acl.Principal == user || acl.Principal == "User:*")
            && (acl.Host == "*" || acl.Host == (host == "::1" ? "0:0:0:0:0:0:0:1" : host) || (IPNetwork.TryParse(acl.Host, out var range) && range.Contains(IPAddress.Parse(host)))));
        bool Has(AclPermission permission, params AclOperation[] any) => own.Exists(acl => acl.Permission == permission && (acl.Operation == AclOperation.All || any.Contains(acl.Operation)));
        AclOperation[] enough = operation switch
        {
            AclOperation.Describe => [operation, AclOperation.Read, AclOperation.Write],
            AclOperation.DescribeConfigs => [operation, AclOperation.AlterConfigs],
            _ => [operation],
        };
        return settings.SuperUsers.Contains(user) || (about.Count == 0 ? settings.AllowsEveryone : !Has(AclPermission.Deny, operation) && Has(AclPermission.Allow, enough));
    }
}

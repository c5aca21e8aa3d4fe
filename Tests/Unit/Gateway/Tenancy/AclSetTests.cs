using Federation.Core.Homes;
using Federation.Core.Tenancy.Acls;

namespace Tests.Unit.Tenancy;

/// <summary>ACLs decide as Kafka's authorizer does. Here, resources without ACLs are open: see <see cref="DenyByDefaultTests"/>.</summary>
public class AclSetTests
{
    private static readonly Acl AliceReads = new(AclResource.Topic, "orders", AclPattern.Literal, "User:alice", "*", AclOperation.Read, AclPermission.Allow);

    [Fact]
    public void Without_an_ACL_about_a_resource_everybody_may_use_it()
    {
        var acls = AclSet.Empty.With([AliceReads]);
        Assert.True(acls.Allows("User:bob", "h", AclOperation.Write, AclResource.Topic, "payments"));
        Assert.True(acls.Allows("User:bob", "h", AclOperation.Read, AclResource.Group, "orders"));
        Assert.False(acls.Allows("User:bob", "h", AclOperation.Read, AclResource.Topic, "orders"));
    }

    [Theory]
    [InlineData(AclOperation.Read, AclOperation.Describe, true)]
    [InlineData(AclOperation.Write, AclOperation.Describe, true)]
    [InlineData(AclOperation.Delete, AclOperation.Describe, true)]
    [InlineData(AclOperation.Alter, AclOperation.Describe, true)]
    [InlineData(AclOperation.AlterConfigs, AclOperation.DescribeConfigs, true)]
    [InlineData(AclOperation.All, AclOperation.Delete, true)]
    [InlineData(AclOperation.Read, AclOperation.Write, false)]
    [InlineData(AclOperation.Describe, AclOperation.Read, false)]
    [InlineData(AclOperation.AlterConfigs, AclOperation.Describe, false)]
    public void One_permission_includes_others(AclOperation allowed, AclOperation wanted, bool isAllowed) =>
        Assert.Equal(isAllowed, AclSet.Empty.With([AliceReads with { Operation = allowed }]).Allows("User:alice", "h", wanted, AclResource.Topic, "orders"));

    [Fact]
    public void A_denial_wins_and_denies_only_what_it_names()
    {
        var acls = AclSet.Empty.With(
        [
            AliceReads with { Operation = AclOperation.All, Principal = "User:*" },
            AliceReads with { Name = "or", Pattern = AclPattern.Prefixed, Host = "10.0.0.1", Permission = AclPermission.Deny },
        ]);
        Assert.False(acls.Allows("User:alice", "10.0.0.1", AclOperation.Read, AclResource.Topic, "orders"));
        Assert.True(acls.Allows("User:alice", "10.0.0.1", AclOperation.Describe, AclResource.Topic, "orders"));
        Assert.True(acls.Allows("User:alice", "10.0.0.2", AclOperation.Read, AclResource.Topic, "orders"));
        Assert.True(acls.Allows("User:bob", "10.0.0.1", AclOperation.Read, AclResource.Topic, "orders"));
    }

    [Theory]
    [InlineData("10.0.0.1", "10.0.0.1", true)]
    [InlineData("10.0.0.1", "10.0.0.10", false)]
    [InlineData("::1", "::1", true)]
    [InlineData("0:0:0:0:0:0:0:1", "::1", true)]
    [InlineData("FD00::7", "fd00::7", true)]
    [InlineData("fd00::7", "fd00::70", false)]
    public void An_IPv6_address_may_be_written_in_any_form(string written, string client, bool isDenied)
    {
        var acls = AclSet.Empty.With([AliceReads, AliceReads with { Host = written, Permission = AclPermission.Deny }]);
        Assert.Equal(!isDenied, acls.Allows("User:alice", client, AclOperation.Read, AclResource.Topic, "orders"));
    }

    [Fact]
    public void Wildcards_and_prefixes_apply()
    {
        var acls = AclSet.Empty.With([AliceReads with { Name = "*" }, AliceReads with { Name = "team-", Pattern = AclPattern.Prefixed, Principal = "User:bob" }]);
        Assert.True(acls.Allows("User:alice", "h", AclOperation.Read, AclResource.Topic, "anything"));
        Assert.False(acls.Allows("User:bob", "h", AclOperation.Read, AclResource.Topic, "anything"));
        Assert.True(acls.Allows("User:bob", "h", AclOperation.Read, AclResource.Topic, "team-a"));
        Assert.False(acls.Allows("User:bob", "h", AclOperation.Read, AclResource.Topic, "team"));
    }

    [Theory]
    [InlineData("orders", AclPattern.Literal, 1)]
    [InlineData("orders", AclPattern.Any, 1)]
    [InlineData("orders", AclPattern.Match, 3)]
    [InlineData("or", AclPattern.Prefixed, 1)]
    [InlineData(null, AclPattern.Prefixed, 1)]
    [InlineData(null, AclPattern.Any, 3)]
    [InlineData("payments", AclPattern.Match, 1)]
    public void Filters_select_as_Kafkas_do(string? name, AclPattern pattern, int count)
    {
        Acl[] acls = [AliceReads, AliceReads with { Name = "*" }, AliceReads with { Name = "or", Pattern = AclPattern.Prefixed }];
        var filter = new AclFilter(AclResource.Any, name, pattern, null, null, AclOperation.Any, AclPermission.Any);
        Assert.Equal(count, acls.Count(filter.Matches));
        Assert.DoesNotContain(acls, (filter with { Principal = "User:bob" }).Matches);
        Assert.DoesNotContain(acls, (filter with { Resource = AclResource.Group }).Matches);
    }

    [Fact]
    public void The_ledger_keeps_valid_ACLs_once()
    {
        var ledger = Accounts.Ledger().With("acme", "alice", "x");
        ledger.Do(new FederationCommand.ChangeAcls("acme", [AliceReads, AliceReads], []));
        ledger.Do(new FederationCommand.ChangeAcls("acme", [AliceReads], []));
        Assert.Equal([AliceReads], ledger.Image.Tenants.Find("acme")!.Acls.All);
        foreach (var wrong in new[]
        {
            AliceReads with { Resource = AclResource.Any }, AliceReads with { Pattern = AclPattern.Match }, AliceReads with { Operation = AclOperation.Any },
            AliceReads with { Permission = AclPermission.Any }, AliceReads with { Name = "" }, AliceReads with { Principal = "alice" }, AliceReads with { Host = "" },
            AliceReads with { Resource = AclResource.Cluster },
        })
        {
            Assert.Equal(FederationError.Invalid, ledger.Decide(new FederationCommand.ChangeAcls("acme", [wrong], []), default).Reply.Error);
        }

        ledger.Do(new FederationCommand.ChangeAcls("acme", [], [AliceReads]));
        Assert.True(ledger.Image.Tenants.Find("acme")!.Acls.All.IsEmpty);
    }
}

using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>ACLs that Kafka's tools add, here through the development port.</summary>
public sealed class CreateAclsTests
{
    private static readonly Acl Reads =
        new(AclResource.Topic, "orders", AclPattern.Literal, "User:shop", "*", AclOperation.Read, AclPermission.Allow);

    private static readonly Acl OfCaller = Reads with { Principal = "User:ANONYMOUS" };

    private readonly FederationLedger _ledger = Accounts.Ledger();

    [Fact]
    public async Task The_first_ACLs_lock_out_no_application_and_end_the_right_to_add_more()
    {
        var now = Hosting.Clock.System.WallMs;
        _ledger.Do(new FederationCommand.NoteUses(UseRules.DayOf(now), [new("demo", UseKind.Read, "User:shop")]), now);
        var refused = Assert.Single(await CreateAsync(Reads with { Principal = "User:hr" }));
        Assert.Equal(ErrorCode.PolicyViolation, (ErrorCode)refused.ErrorCode);
        Assert.Contains("locks out ANONYMOUS (no ACL), shop (no ACL)", refused.ErrorMessage, StringComparison.Ordinal);
        Assert.Empty(_ledger.Image.Tenants.Find("demo")!.Acls.Stored);

        Assert.All(await CreateAsync(Reads, OfCaller), static result => Assert.Equal(0, result.ErrorCode));
        Assert.Equal(ErrorCode.ClusterAuthorizationFailed, (ErrorCode)Assert.Single(await CreateAsync(OfCaller)).ErrorCode);
    }

    [Fact]
    public async Task An_ACL_that_cannot_match_is_refused()
    {
        var results = await CreateAsync(Reads with { Name = "orders " }, OfCaller, Reads with { Principal = "User:demo.shop" });
        Assert.Equal(
            [ErrorCode.InvalidRequest, ErrorCode.None, ErrorCode.InvalidRequest], results.Select(static one => (ErrorCode)one.ErrorCode));
        Assert.Equal([OfCaller], _ledger.Image.Tenants.Find("demo")!.Acls.All);
    }

    private async Task<List<CreateAclsResponse.AclCreationResult>> CreateAsync(params Acl[] acls)
    {
        await using var broker = new FakeBroker();
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(_ledger), execute: command =>
        {
            if (command is FederationCommand.ChangeAcls)
            {
                _ledger.Do(command);
            }

            return new(new FederationReply(FederationError.None));
        });
        await using var client = await door.ConnectAsync();
        var creations = acls.Select(static acl => new CreateAclsRequest.AclCreation
        {
            ResourceType = (sbyte)acl.Resource, ResourceName = acl.Name, ResourcePatternType = (sbyte)acl.Pattern,
            Principal = acl.Principal, Host = acl.Host, Operation = (sbyte)acl.Operation, PermissionType = (sbyte)acl.Permission,
        });
        return (await Door.CallAsync<CreateAclsResponse>(client, 3, new CreateAclsRequest { Creations = [.. creations] })).Results;
    }
}

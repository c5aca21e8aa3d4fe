using System.Net.Http.Json;
using Federation.Cli.Tenants;
using Federation.Control.Tenants;
using Federation.Core.Tenancy.Acls;
using Protocol.Contracts.Control;

namespace Tests.Unit.Cli;

/// <summary>Several operations are one ACL each, as with Kafka's kafka-acls.sh.</summary>
public sealed class AclCommandsTests
{
    private const string Acl = "--tenant acme --principal app --topic orders --deny";

    [Theory]
    [InlineData("--operation read,write")]
    [InlineData("--operation READ --operation write,read")]
    public async Task Each_operation_is_added_and_removed(string operations)
    {
        await using var api = await ControlApi.StartAsync();
        Assert.Equal(0, (await api.FedAsync($"acl add {Acl} {operations}")).Code);
        Assert.Equal([AclOperation.Read, AclOperation.Write], OperationsOf(api));
        Assert.Equal(3, (await api.FedAsync($"acl remove {Acl} --operation read,delete")).Code);
        Assert.Equal(2, (await api.FedAsync($"acl add {Acl} --operation delete,wirte")).Code);
        Assert.Equal([AclOperation.Read, AclOperation.Write], OperationsOf(api));
        Assert.Equal(0, (await api.FedAsync($"acl remove {Acl} {operations}")).Code);
        Assert.Empty(OperationsOf(api));
    }

    [Fact]
    public async Task The_API_takes_operations_with_commas()
    {
        await using var api = await ControlApi.StartAsync();
        using var http = new HttpClient();
        using var answer = await http.PostAsJsonAsync(
            new Uri(api.Url, "/v1/tenants/acme/acls"), new AclBody { ResourceType = "topic", Name = "orders", Principal = "app", Operation = "read,write" }, TenantJson.Default.AclBody);
        Assert.Equal([AclOperation.Read, AclOperation.Write], OperationsOf(api));
    }

    [Theory]
    [InlineData("- { principal: app, operation: [read, write], topic: orders }")]
    [InlineData("- { principal: app, operation: 'read,write', topic: orders }")]
    [InlineData("- { principal: app, operation: read, write, topic: orders }")]
    [InlineData("- principal: app\n  operation: read, write\n  topic: orders")]
    public void A_file_has_several_operations(string acl)
    {
        var (tenants, mistakes) = TenantFile.ParseText("f", $"tenant: acme\nacls:\n{acl}");
        Assert.Empty(mistakes);
        var body = Assert.Single(tenants[0].Wish.Acls!);
        Assert.Equal([AclOperation.Read, AclOperation.Write], AclEndpoints.Read(body, out _)!.Select(static read => read.Operation));

        // An older control node would store Alter for a list with commas.
        Assert.Equal("read write", body.Operation);
    }

    [Fact]
    public void Cluster_false_is_no_ACL_of_the_cluster() =>
        Assert.Single(TenantFile.ParseText("f", "tenant: acme\nacls:\n- { principal: app, operation: all, cluster: false }").Mistakes);

    [Theory]
    [InlineData("topic,delegationToken", "literal", "allow")]
    [InlineData("topic", "any,match", "allow")]
    [InlineData("topic", "literal", "deny,any")]
    public void Other_words_of_an_ACL_are_no_lists(string resource, string pattern, string permission) => Assert.Null(AclEndpoints.Read(
        new() { ResourceType = resource, Name = "orders", PatternType = pattern, Permission = permission, Principal = "app", Operation = "read" }, out _));

    private static IEnumerable<AclOperation> OperationsOf(ControlApi api) => api.Ledger.Image.Tenants.Find("acme")!.Acls.All.Select(static acl => acl.Operation).Order();
}

using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Access;

/// <summary>What belongs to a deleted tenant or a removed operator gives no access, in a running region.</summary>
public sealed class SuccessorTenantTests : IAsyncDisposable
{
    private readonly GuardedRegion _region = new();

    public ValueTask DisposeAsync() => _region.DisposeAsync();

    [Fact]
    public async Task The_operators_of_a_deleted_tenant_do_not_manage_the_next_one_with_its_name()
    {
        await _region.StartAsync();
        _region.SetOperators("alice admin alice acme", "carl admin carl acme,demo");
        await _region.CreateAcmeAsync();
        (await _region.As("alice").GetAsync("/v1/topics/orders")).Ok();
        await _region.ReplaceAcmeAsync();

        (await _region.As("alice").JsonAsync("POST", "/v1/tenants/acme/passes", new { })).IsRefused(401, "acme@2");
        (await _region.As("carl").GetAsync("/v1/topics/orders?tenant=acme")).IsRefused(403, "manages only demo");

        _region.SetOperators("nina admin nina acme@2", "fred admin fred acme@3");
        await (await _region.PassAsync("nina")).WriteAsync("orders", "new");
        Assert.Equal(2, (int?)(await _region.As("nina").GetAsync("/v1/tenants/acme")).Json["number"]);
        Assert.Equal(401, (await _region.As("fred").GetAsync("/v1/topics")).Status);
    }

    [Theory]
    [InlineData("bob admin bob acme")]
    [InlineData("alice admin another-token acme")]
    [InlineData("alice admin alice demo")]
    [InlineData("alice viewer alice acme")]
    public async Task A_pass_ends_with_the_rights_of_its_operator(string changed)
    {
        await _region.StartAsync();
        _region.SetOperators("alice admin alice acme");
        await _region.CreateAcmeAsync();
        var pass = await _region.PassAsync("alice");
        await pass.WriteAsync("orders", "secret");
        (await pass.GetAsync("/registry/subjects")).Ok();

        _region.SetOperators(changed);
        Assert.Equal((401, 401), ((await pass.ReadAsync("orders")).Status, (await pass.GetAsync("/registry/subjects")).Status));
    }

    [Fact]
    public async Task The_listener_of_a_deleted_tenant_does_not_serve_the_next_one()
    {
        var (first, second) = (Ports.Free(), Ports.Free());
        await _region.StartAsync($"first: {Listener(first, "acme")}");
        await (await ConnectAsync(first, "app", await _region.CreateAcmeAsync())).DisposeAsync();
        var password = await _region.ReplaceAcmeAsync();
        Assert.True(BrokerFailure.IsDenied(await Assert.ThrowsAnyAsync<IOException>(() => ConnectAsync(first, "app", password))));

        await using var other = new GuardedRegion();
        await other.StartAsync($"second: {Listener(second, "acme@2")}");
        password = await other.CreateAcmeAsync();
        Assert.True(BrokerFailure.IsDenied(await Assert.ThrowsAnyAsync<IOException>(() => ConnectAsync(second, "app", password))));
        await (await ConnectAsync(second, "app", await other.ReplaceAcmeAsync())).DisposeAsync();

        static string Listener(int port, string tenant) => $"{{bind: '127.0.0.1:{port}', security: sasl-plaintext, tenant: {tenant}}}";
    }

    [Fact]
    public async Task The_new_tenant_sees_only_the_transactional_ids_that_it_has_used()
    {
        await _region.StartAsync();
        await using (var old = await ConnectAsync(_region.Kafka, "acme.app", await _region.CreateAcmeAsync()))
        {
            await InitAsync(old, "secret");
            await InitAsync(old, "both");
        }

        await using var client = await ConnectAsync(_region.Kafka, "acme.app", await _region.ReplaceAcmeAsync());
        await InitAsync(client, "both");
        var listed = await Door.CallAsync<ListTransactionsResponse>(client, 0, new ListTransactionsRequest());
        Assert.Equal(["both"], listed.TransactionStates.Select(static one => one.TransactionalId));

        var question = new DescribeTransactionsRequest { TransactionalIds = ["secret", "never", "both"] };
        var described = (await Door.CallAsync<DescribeTransactionsResponse>(client, 0, question)).TransactionStates
            .ToDictionary(static one => one.TransactionalId, static one => $"{(ErrorCode)one.ErrorCode} {one.ProducerId} "
                + $"{one.ProducerEpoch} {one.TransactionState} {one.TransactionTimeoutMs} {one.TransactionStartTimeMs}");
        Assert.Equal(described["never"], described["secret"]);
        Assert.StartsWith("None ", described["both"], StringComparison.Ordinal);

        static Task InitAsync(FrameClient client, string id) => Wait.UntilAsync(async () =>
        {
            await Door.CallAsync<FindCoordinatorResponse>(client, 2, new FindCoordinatorRequest { Key = id, KeyType = 1 });
            var request = new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 60_000 };
            return (await Door.CallAsync<InitProducerIdResponse>(client, 4, request)).ErrorCode == 0;
        });
    }

    [Fact]
    public async Task The_file_of_an_owner_does_not_offer_its_topic_to_the_next_tenant_with_a_readers_name()
    {
        await _region.StartAsync();
        await _region.CreateAcmeAsync();
        await _region.Root.ControlAsync("/v1/topics", new { tenant = "demo", name = "shared", home = "eu" });
        await ApplyAsync("acme");
        await _region.ReplaceAcmeAsync();

        Assert.Contains("write acme@2", await ApplyAsync("acme"), StringComparison.Ordinal);
        Assert.Contains("grant of topic shared", await ApplyAsync("acme@2"), StringComparison.Ordinal);
        Assert.DoesNotContain("grant of topic shared", await ApplyAsync("acme@2"), StringComparison.Ordinal);

        async Task<string> ApplyAsync(string reader) => (await _region.Root.JsonAsync(
            "POST", "/v1/apply", new { tenants = new[] { new { name = "demo", grants = new { shared = new[] { reader } } } } })).Text;
    }

    [Fact]
    public async Task Each_tenant_with_a_name_has_its_own_usage()
    {
        await _region.StartAsync();
        await _region.CreateAcmeAsync();
        await (await _region.PassAsync("root")).WriteAsync("orders", "1", "2", "3");
        await _region.ReplaceAcmeAsync();
        await (await _region.PassAsync("root")).WriteAsync("orders", "4");

        var root = _region.Root;
        await Wait.UntilAsync(async () => (await RecordsAsync(root, "")).Sum(static row => row.Records) == 4);
        Assert.Equal([("acme", 1), ("acme@1", 3)], await RecordsAsync(root, ""));
        Assert.Equal([("acme@1", 3)], await RecordsAsync(root, "&tenant=acme@1"));
        _region.SetOperators("nina viewer nina acme@2");
        Assert.Equal([("acme", 1)], await RecordsAsync(_region.As("nina"), ""));

        static async Task<(string Tenant, int Records)[]> RecordsAsync(Bridge.Caller caller, string query) =>
        [
            .. (await caller.GetAsync($"/v1/usage?total=true{query}")).Ok()["rows"]!.AsArray()
                .Select(static row => (Tenant: (string)row!["tenant"]!, (int)row["recordsIn"]!)).Where(static row => row.Tenant != "demo"),
        ];
    }

    private static async Task<FrameClient> ConnectAsync(int port, string user, string password) => await FrameClient.ConnectAsync(
        "127.0.0.1", port, new FrameClientOptions { ClientId = "test", Access = new BrokerAccess { User = user, Password = password } });
}

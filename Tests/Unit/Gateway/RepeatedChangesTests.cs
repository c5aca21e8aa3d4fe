using System.Security.Cryptography;
using System.Text;
using Federation.Control.Peers;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Tenancy.Authentication;
using Federation.Gateway;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>
/// Tools send changes of users, ACLs and quotas concurrently, repeat them, and remove what is not set. The expected answers are those of Apache Kafka 4.3.1. Here, a gateway
/// learns the ledger's state only when it executes a command.
/// </summary>
public sealed class RepeatedChangesTests : IAsyncLifetime, IFederationView
{
    private const sbyte Sha256 = 1;
    private const sbyte Sha512 = 2;
    private static readonly Acl Reads = new(AclResource.Topic, "app", AclPattern.Literal, "User:app", "*", AclOperation.Read, AclPermission.Allow);
    private static readonly Acl Manages = new(
        AclResource.Cluster, Acl.ClusterName, AclPattern.Literal, "User:ANONYMOUS", "*", AclOperation.Alter, AclPermission.Allow);

    private readonly FederationLedger _ledger = Accounts.Ledger();
    private readonly FakeBroker _broker = new();
    private readonly Lock _gate = new();
    private Func<Task> _beforeChange = static () => Task.CompletedTask;
    private Door _door = null!;

    public event Action? Changed
    {
        add { }
        remove { }
    }

    public FederationImage Image { get; private set; } = FederationImage.Empty;

    public string? Trouble => null;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Passwords_of_both_mechanisms_are_set_at_once(bool exists)
    {
        if (exists)
        {
            Do(new FederationCommand.CreateCredential("demo", "app", "app", Accounts.Secrets("old")));
        }

        Assert.Equal([ErrorCode.None, ErrorCode.None], await TogetherAsync(() => SetAsync(Sha256, "new"), () => SetAsync(Sha512, "new")));
        Assert.All([Sha256, Sha512], mechanism => Assert.Equal((false, true), (SignIn(mechanism, "old") is not null, SignIn(mechanism, "new") is not null)));
    }

    [Fact]
    public async Task A_user_that_a_request_names_twice_is_refused()
    {
        await SetAsync(Sha256, "first");
        await SetAsync(Sha512, "second");
        var both = new AlterUserScramCredentialsRequest
        {
            Deletions = [new() { Name = "app", Mechanism = Sha256 }, new() { Name = "app", Mechanism = Sha512 }],
        };
        Assert.Equal(ErrorCode.DuplicateResource, await AlterAsync(both));
        var twice = new DescribeUserScramCredentialsRequest { Users = [new() { Name = "app" }, new() { Name = "app" }] };
        var described = await CallAsync<DescribeUserScramCredentialsResponse>(0, twice);
        Assert.Equal(ErrorCode.DuplicateResource, (ErrorCode)Assert.Single(described.Results).ErrorCode);
    }

    [Fact]
    public async Task Passwords_of_both_mechanisms_are_removed_at_once()
    {
        Do(new FederationCommand.CreateCredential("demo", "app", "app", Accounts.Secrets("old")));
        Assert.Equal([ErrorCode.None, ErrorCode.None], await TogetherAsync(() => RemoveAsync(Sha256), () => RemoveAsync(Sha512)));
        Assert.Empty(_ledger.Image.Tenants.Find("demo")!.Credentials);
        Assert.Equal(ErrorCode.ResourceNotFound, await RemoveAsync(Sha512));
    }

    [Fact]
    public async Task Removing_the_only_password_does_not_remove_one_that_is_set_meanwhile()
    {
        await SetAsync(Sha256, "old");
        Assert.Equal([ErrorCode.None, ErrorCode.None], await TogetherAsync(() => SetAsync(Sha512, "new"), () => RemoveAsync(Sha256)));
        Assert.Equal((false, true), (SignIn(Sha256, "old") is not null, SignIn(Sha512, "new") is not null));
        Assert.Equal(ErrorCode.ResourceNotFound, await RemoveAsync(Sha256));
    }

    [Fact]
    public async Task Clients_stay_connected_when_a_password_is_set_again()
    {
        await SetAsync(Sha512, "same");
        var session = SignIn(Sha512, "same")!;
        Assert.Equal((ErrorCode.None, ErrorCode.None), (await SetAsync(Sha512, "same"), await SetAsync(Sha256, "same")));
        Assert.False(session.HasEnded(Context()));
        Do(new FederationCommand.RotateCredential("demo", "app", Accounts.Secrets("other"), OverlapMs: 0));
        Assert.True(session.HasEnded(Context()));
    }

    [Fact]
    public async Task A_new_password_does_not_end_the_overlap_of_a_rotation()
    {
        Do(new FederationCommand.CreateCredential("demo", "app", "app", Accounts.Secrets("old")));
        Do(new FederationCommand.RotateCredential("demo", "app", Accounts.Secrets("new"), OverlapMs: long.MaxValue));
        Assert.Equal(ErrorCode.InvalidRequest, await SetAsync(Sha512, "chosen"));
        Assert.NotNull(SignIn(Sha512, "old"));
    }

    [Fact]
    public void A_replaced_password_is_refused_by_a_gateway_whose_clock_is_behind()
    {
        Do(new FederationCommand.CreateCredential("demo", "app", "app", Accounts.Secrets("old")));
        _ledger.Do(new FederationCommand.RotateCredential("demo", "app", Accounts.Secrets("new"), OverlapMs: 0), wallMs: Context().WallMs + 5000);
        Assert.Null(SignIn(Sha512, "old"));
    }

    [Fact]
    public async Task What_was_just_created_through_another_gateway_is_removed()
    {
        _ledger.Do(new FederationCommand.CreateCredential("demo", "app", "app", Accounts.Secrets("old")));
        Assert.Equal(ErrorCode.None, await RemoveAsync(Sha512));
        _ledger.Do(new FederationCommand.ChangeAcls("demo", [Reads, Manages], []));
        Assert.Equal(1, await DeleteAclsAsync());
        Assert.Equal([Manages], _ledger.Image.Tenants.Find("demo")!.Acls.All);
    }

    [Fact]
    public async Task Only_the_request_that_removed_an_ACL_reports_it()
    {
        Do(new FederationCommand.ChangeAcls("demo", [Reads, Manages], []));
        Assert.Equal([0, 1], (await TogetherAsync(DeleteAclsAsync, DeleteAclsAsync)).Order());
        Assert.Equal(0, await DeleteAclsAsync());
    }

    [Theory]
    [InlineData("user", "app", "producer_byte_rate")]
    [InlineData("user", "app", "request_percentage")]
    [InlineData("user", null, "unknown")]
    [InlineData("user", "app", null)]
    [InlineData("ip", "127.0.0.1", "connection_creation_rate")]
    [InlineData("ip", null, "connection_creation_rate")]
    public async Task Removing_a_quota_that_is_not_set_succeeds(string type, string? name, string? key)
    {
        Assert.Equal(ErrorCode.None, await AlterAsync(type, name, key is null ? [] : [(key, null)]));
        Assert.Empty(_ledger.Image.Quotas);
    }

    [Fact]
    public async Task One_entry_sets_some_quotas_and_removes_all_others()
    {
        Do(new FederationCommand.SetQuotas("demo", "app", "", [new("produce", 5, Burst: 50), new("fetch", 7)]));
        Assert.Equal(ErrorCode.None, await AlterAsync("user", "app", [("producer_byte_rate", 5), ("consumer_byte_rate", null), ("request_percentage", null)]));
        Assert.Equal(ErrorCode.InvalidRequest, await AlterAsync("user", "app", [("producer_byte_rate", 6), ("producer_byte_rate", null)]));
        Assert.Equal(new("demo", "app", "", "produce", Rate: 5, Burst: 50), Assert.Single(_ledger.Image.Quotas).Value);
    }

    public async ValueTask InitializeAsync()
    {
        Image = _ledger.Image;
        _door = await Door.OpenAsync(_broker, directory: this, execute: async command =>
        {
            if (command is FederationCommand.NoteUses)
            {
                return new(FederationError.None);
            }

            if (command is not FederationCommand.ChangeAcls { Added: [], Removed: [] })
            {
                await _beforeChange();
            }

            return PeerCodec.ReadReply(PeerCodec.Write(Do(PeerCodec.Read(PeerCodec.Write(command, "eu")))));
        });
    }

    public async ValueTask DisposeAsync()
    {
        await _door.DisposeAsync();
        await _broker.DisposeAsync();
    }

    private static HashAlgorithmName HashOf(sbyte mechanism) => mechanism == Sha256 ? HashAlgorithmName.SHA256 : HashAlgorithmName.SHA512;

    private FederationReply Do(FederationCommand command)
    {
        lock (_gate)
        {
            (var reply, Image) = FederationLedger.Simulate(_ledger.Image, command, default);
            _ledger.Return(Image);
            return reply;
        }
    }

    /// <summary>The gateway derives both commands from the same state. Then the ledger executes the first one first.</summary>
    private async Task<T[]> TogetherAsync<T>(Func<Task<T>> first, Func<Task<T>> second)
    {
        var (firstWaits, secondWaits) = (new TaskCompletionSource(), new TaskCompletionSource());
        _beforeChange = () =>
        {
            firstWaits.SetResult();
            return secondWaits.Task;
        };
        var one = first();
        await firstWaits.Task.WaitAsync(TimeSpan.FromSeconds(60));
        _beforeChange = () =>
        {
            secondWaits.TrySetResult();
            return one;
        };
        return await Task.WhenAll(one, second()).WaitAsync(TimeSpan.FromSeconds(60));
    }

    private SignInContext Context() => new(_ledger.Image.Tenants, new RegionId("eu"), WallMs: 1000, Door.Secret);

    private ClientIdentity? SignIn(sbyte mechanism, string password)
    {
        var (client, server) = (new ScramClient(HashOf(mechanism), "demo.app", password), new ScramExchange(Context(), HashOf(mechanism), "nonce"));
        return server.Next(client.Final(server.Next(client.First).Token.Span)).Identity;
    }

    private async Task<TResponse> CallAsync<TResponse>(short version, IWireMessage request)
        where TResponse : IWireMessage<TResponse>, new()
    {
        await using var client = await _door.ConnectAsync();
        return await Door.CallAsync<TResponse>(client, version, request);
    }

    private Task<ErrorCode> SetAsync(sbyte mechanism, string password)
    {
        var salt = RandomNumberGenerator.GetBytes(16);
        var salted = Rfc2898DeriveBytes.Pbkdf2(Encoding.UTF8.GetBytes(password), salt, TenantLimits.ScramIterations, HashOf(mechanism), mechanism == Sha256 ? 32 : 64);
        return AlterAsync(new() { Upsertions = [new() { Name = "app", Mechanism = mechanism, Iterations = TenantLimits.ScramIterations, Salt = salt, SaltedPassword = salted }] });
    }

    private Task<ErrorCode> RemoveAsync(sbyte mechanism) => AlterAsync(new() { Deletions = [new() { Name = "app", Mechanism = mechanism }] });

    private async Task<ErrorCode> AlterAsync(AlterUserScramCredentialsRequest request) =>
        (ErrorCode)Assert.Single((await CallAsync<AlterUserScramCredentialsResponse>(0, request)).Results).ErrorCode;

    private async Task<ErrorCode> AlterAsync(string type, string? name, (string Key, double? Value)[] changes)
    {
        var entry = new AlterClientQuotasRequest.EntryData { Entity = [new() { EntityType = type, EntityName = name }] };
        foreach (var (key, value) in changes)
        {
            entry.Ops.Add(new() { Key = key, Value = value ?? 0, Remove = value is null });
        }

        return (ErrorCode)Assert.Single((await CallAsync<AlterClientQuotasResponse>(1, new AlterClientQuotasRequest { Entries = [entry] })).Entries).ErrorCode;
    }

    /// <summary>Returns how many ACLs the answer reports as removed.</summary>
    private async Task<int> DeleteAclsAsync()
    {
        var result = Assert.Single((await CallAsync<DeleteAclsResponse>(3, LedgerRequests.Of(ApiKey.DeleteAcls, "app"))).FilterResults);
        Assert.Equal(0, result.ErrorCode);
        return result.MatchingAcls.Count;
    }
}

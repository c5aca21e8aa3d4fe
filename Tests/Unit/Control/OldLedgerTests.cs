using System.Net;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Standalone;
using Federation.Standalone.Regions;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Control;

/// <summary>A single control node starts with an old ledger, which lacks the tenant `later` and the revocation of a credential.</summary>
public sealed class OldLedgerTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("old-ledger-").FullName;
    private readonly int _keeperPort = Ports.Free();
    private readonly int _followerPort = Ports.Free();
    private ControlBackup _backup = null!;

    private string Control => Path.Combine(_folder, "eu", "control");

    private string OldDisk => Path.Combine(_folder, "old");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task It_takes_over_the_copy_of_a_control_node_that_runs(bool isFromBackup)
    {
        await using var follower = await LoseChangesAsync();
        Directory.Delete(Control, recursive: true);
        if (isFromBackup)
        {
            ControlRecovery.Begin(Control, "eu", address: null, _backup, Clock.System);
        }
        else
        {
            Directory.Move(OldDisk, Control);
        }

        await using var server = await ServeAsync(follower, _followerPort);
        await using var keeper = await StartKeeperAsync();
        Assert.False(HasCredential(keeper.Ledger.Image));
        Assert.NotNull(keeper.Ledger.Image.Tenants.Find("later"));
    }

    [Fact]
    public async Task A_follower_that_comes_later_never_serves_the_revoked_credential()
    {
        await using var follower = await LoseChangesAsync();
        var hasServed = false;
        follower.Changed += () => hasServed |= HasCredential(follower.Image);
        Directory.Delete(Control, recursive: true);
        Directory.Move(OldDisk, Control);
        await using var keeper = await StartKeeperAsync();
        await keeper.Ledger.ExecuteAsync(new FederationCommand.JoinRegion(new("ap")));
        await using var server = await ServeAsync(keeper.Ledger, _keeperPort);
        await Wait.UntilAsync(() => follower.Image.Regions.ContainsKey("ap"));
        Assert.False(hasServed || HasCredential(keeper.Ledger.Image));
    }

    [Fact]
    public async Task An_operator_who_replaces_a_newer_ledger_gets_the_backup_with_the_revocations()
    {
        await using var follower = await LoseChangesAsync();
        ControlRecovery.Begin(Control, "eu", address: null, _backup, Clock.System);
        await using var server = await ServeAsync(follower, _followerPort);
        await using var keeper = await StartKeeperAsync();
        Assert.False(HasCredential(keeper.Ledger.Image));
        Assert.Null(keeper.Ledger.Image.Tenants.Find("later"));
    }

    private static bool HasCredential(FederationImage image) => image.Tenants.Find("acme")!.Credentials.ContainsKey("app");

    /// <summary>Returns a follower that has all changes. The control node is stopped.</summary>
    private async Task<LedgerFollower> LoseChangesAsync()
    {
        await using (var first = await StartKeeperAsync())
        {
            var addresses = new Dictionary<string, string> { ["peers"] = $"http://127.0.0.1:{_followerPort}" };
            FederationCommand[] commands =
            [
                new FederationCommand.JoinRegion(new("us")),
                new FederationCommand.AnnounceNode("us", "us", addresses),
                new FederationCommand.CreateTenant("acme", [], null),
                new FederationCommand.CreateCredential("acme", "app", "app", Accounts.Secrets("password")),
            ];
            Assert.All(commands, command => Assert.Equal(FederationError.None, ((ControlStore)first.Ledger).Execute(command).Error));
        }

        _backup = ControlRecovery.Read(Control, "eu", Clock.System);
        Directory.CreateDirectory(OldDisk);
        Array.ForEach(Directory.GetFiles(Control), file => File.Copy(file, Path.Combine(OldDisk, Path.GetFileName(file))));
        await using var keeper = await StartKeeperAsync();
        await keeper.Ledger.ExecuteAsync(new FederationCommand.RevokeCredential("acme", "app"));
        await keeper.Ledger.ExecuteAsync(new FederationCommand.CreateTenant("later", [], null));
        await using var server = await ServeAsync(keeper.Ledger, _keeperPort);
        var follower = LedgerFollower.Open(Path.Combine(_folder, "us"), server.Url, "us", "us", Clock.System, NullLogger.Instance);
        await Wait.UntilAsync(() => follower.Image.Tenants.Find("later") is not null);
        return follower;
    }

    private Task<LedgerAccess> StartKeeperAsync() => LedgerAccess.OpenAsync(
        new() { DataFolder = Path.Combine(_folder, "eu"), Node = "eu", Regions = [new RegionOptions { Region = new("eu"), Cluster = [] }] },
        tls: null,
        Clock.System,
        NullLogger.Instance,
        CancellationToken.None);

    private Task<PeerServer> ServeAsync(IControlLedger ledger, int port) => PeerServer.StartAsync(
        new IPEndPoint(IPAddress.Loopback, port),
        new PeerOptions { Ledger = ledger, Region = static () => null, Secret = _backup.Secret, Logger = NullLogger.Instance },
        secure: null,
        CancellationToken.None);
}

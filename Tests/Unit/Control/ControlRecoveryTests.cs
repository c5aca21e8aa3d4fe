using System.Net;
using System.Net.Sockets;
using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Standalone;
using Federation.Standalone.Regions;
using Federation.Standalone.Run;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Tests.Unit.Control;

/// <summary>Backups of federations with a single control node. <see cref="QuorumLedgerTests"/> recovers a quorum.</summary>
public sealed class ControlRecoveryTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-recovery-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_proxy_that_closes_the_connection_is_no_control_node(bool resets)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, TestContext.Current.CancellationToken);
        using (var accepted = await listener.AcceptSocketAsync(TestContext.Current.CancellationToken))
        {
            Assert.True(ControlCommand.StaysOpen(client.Client, TimeSpan.Zero));
            accepted.LingerState = new(resets, 0);
        }

        Assert.False(ControlCommand.StaysOpen(client.Client, TimeSpan.FromMinutes(1)));
    }

    [Fact]
    public void The_ledger_of_a_single_control_node_is_restored_from_a_backup()
    {
        var (lost, replacement, file) = (PathOf("lost"), PathOf("replacement"), PathOf("backup"));
        byte[] secret;
        using (var store = ControlStore.Open(lost, Clock.System))
        {
            secret = FederationSecret.ReadOrCreate(lost);
            store.Execute(new FederationCommand.JoinRegion(new("eu")));
            store.Execute(new FederationCommand.CreateTenant("acme", [], null));
            ControlRecovery.Save(ControlRecovery.Read(lost, "eu", Clock.System), file);
        }

        Assert.Null(ControlRecovery.Begin(replacement, "eu", address: null, ControlRecovery.Load(file), Clock.System));
        using var restored = ControlStore.Open(replacement, Clock.System);
        Assert.NotNull(restored.Image.Tenants.Find("acme"));
        Assert.Equal(secret, FederationSecret.Read(replacement));
    }

    [Fact]
    public async Task A_federation_with_one_control_node_continues_with_the_recovered_ledger_of_a_quorum()
    {
        var backup = new ControlBackup(ControlBackup.KnownFormat, "eu", 5, 6, 0, new byte[FederationSecret.Bytes], FederationImage.Empty with { Version = 7 });
        ControlRecovery.Begin(PathOf("control"), "eu", new Uri("http://127.0.0.1:18082"), backup, Clock.System);
        var options = new FederationOptions { DataFolder = _folder, Regions = [new RegionOptions { Region = new("eu"), Cluster = [] }] };
        await using var access = await LedgerAccess.OpenAsync(options, tls: null, Clock.System, NullLogger.Instance, CancellationToken.None);
        Assert.Equal(7, access.Ledger.Image.Version);
    }

    [Fact]
    public void A_backup_says_whether_acknowledged_changes_are_missing()
    {
        var (folder, file) = (PathOf("control"), PathOf("backup"));
        using (var store = ControlStore.Open(folder, Clock.System))
        {
            FederationSecret.ReadOrCreate(folder);
            store.Execute(new FederationCommand.JoinRegion(new("eu")));
            store.Execute(new FederationCommand.JoinRegion(new("us")));
        }

        Assert.False(ControlRecovery.Read(folder, "eu", Clock.System).LacksEntries);
        var log = Assert.Single(Directory.GetFiles(folder, "0*.log"));
        File.WriteAllBytes(log, File.ReadAllBytes(log)[..^3]);
        ControlRecovery.Save(ControlRecovery.Read(folder, "eu", Clock.System), file);
        Assert.True(ControlRecovery.Load(file).LacksEntries);
    }

    private string PathOf(string name) => Path.Combine(_folder, name);
}

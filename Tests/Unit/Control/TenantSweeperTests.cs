using Federation.Control.Ledger;
using Federation.Control.Tenants.Removal;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Control;

public sealed class TenantSweeperTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-sweeper-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task An_unexpected_error_does_not_end_the_removal_of_deleted_tenants()
    {
        await using var broker = new FakeBroker();
        var answers = 0;
        broker.Answer = received =>
        {
            if (received.Message is not MetadataRequest)
            {
                return new(received.Message is ListTransactionsRequest ? new ListTransactionsResponse() : new ListGroupsResponse());
            }

            var metadata = broker.DefaultMetadata();
            if (Interlocked.Increment(ref answers) == 1)
            {
                // This port cannot exist, so connecting to it throws another exception than connecting to a broker that is down.
                metadata.Brokers[0].Port = 70_000;
            }

            return new(metadata);
        };
        using var ledger = ControlStore.Open(_folder, Clock.System);
        ledger.Execute(new FederationCommand.JoinRegion(new("eu")));
        ledger.Execute(new FederationCommand.CreateTenant("acme", [], null));
        ledger.Execute(new FederationCommand.DeleteTenant("acme"));

        await using var sweeper = new TenantSweeper(new("eu"), ledger, [new("127.0.0.1", broker.EndPoint.Port)], NullLogger.Instance);
        await ledger.UntilAsync(image => image.Tenants.Find("acme")!.Removed.ContainsKey("eu"), CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal(2, answers);
    }

    [Fact]
    public async Task A_process_with_an_old_copy_of_the_ledger_removes_nothing_of_a_new_tenant_with_the_same_name()
    {
        await using var broker = new FakeBroker();
        using var ledger = ControlStore.Open(_folder, Clock.System);
        ledger.Execute(new FederationCommand.JoinRegion(new("eu")));
        ledger.Execute(new FederationCommand.CreateTenant("acme", [], null));
        ledger.Execute(new FederationCommand.CreateTenant("globex", [], null));
        ledger.Execute(new FederationCommand.DeleteTenant("acme"));
        ledger.Execute(new FederationCommand.DeleteTenant("globex"));
        var old = new OldCopy(ledger, ledger.Image);
        ledger.Execute(new FederationCommand.NoteTenantRemoved("acme", "eu", 0, 0));
        ledger.Execute(new FederationCommand.CreateTenant("acme", [], null));
        var sweeps = 0;
        broker.Answer = received =>
        {
            if (received.Message is not MetadataRequest)
            {
                return new(received.Message is ListTransactionsRequest ? new ListTransactionsResponse() : new ListGroupsResponse());
            }

            Interlocked.Increment(ref sweeps);
            return new(broker.DefaultMetadata());
        };

        // The tenants are removed in the order of their names.
        await using var sweeper = new TenantSweeper(new("eu"), old, [new("127.0.0.1", broker.EndPoint.Port)], NullLogger.Instance);
        await ledger.UntilAsync(image => image.Tenants.Find("globex")!.Removed.ContainsKey("eu"), CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal(1, sweeps);
    }

    [Fact]
    public async Task A_region_sweeps_again_and_confirms_only_after_all_its_processes_know_of_the_deletion()
    {
        var (ledger, steps) = (new MemoryLedger(Clock.System), new List<string>());
        ledger.Execute(new FederationCommand.JoinRegion(new("eu")));
        ledger.Execute(new FederationCommand.CreateTenant("acme", [], null));
        ledger.Execute(new FederationCommand.DeleteTenant("acme"));
        await using var sweeper = new TenantSweeper(new(ledger, Clock.System)
        {
            Region = new("eu"),
            AwaitLedger = (_, _) =>
            {
                steps.Add("wait");
                return Task.FromResult<IReadOnlyList<string>>(steps.Count == 1 ? ["link-1"] : []);
            },
            SweepTenant = (call, _) =>
            {
                steps.Add(call.IsRepeated ? "sweep again" : "sweep");
                return Task.FromResult(new RemovedRemains(0, 0));
            },
        });
        await ledger.UntilAsync(image => image.Tenants.Find("acme")!.Removed.ContainsKey("eu"), CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal(["wait", "sweep", "wait", "sweep again"], steps);
    }

    /// <summary>A copy that catches up only with a command.</summary>
    private sealed class OldCopy(ControlStore leader, FederationImage image) : IControlLedger
    {
        public event Action? Changed;

        public FederationImage Image { get; private set; } = image;

        public async ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default)
        {
            var reply = await leader.ExecuteAsync(command, cancel);
            Image = leader.Image;
            Changed?.Invoke();
            return reply;
        }
    }
}

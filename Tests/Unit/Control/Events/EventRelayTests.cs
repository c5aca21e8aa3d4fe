using System.Collections.Concurrent;
using Federation.Control.Events;
using Federation.Control.Ledger;
using Federation.Core.Events;
using Federation.Core.Homes;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;

namespace Tests.Unit.Events;

/// <summary>Publishes the events of a real ledger to a broker that fails.</summary>
public sealed class EventRelayTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("events-").FullName;
    private readonly ConcurrentQueue<FederationEvent> _arrived = [];
    private volatile IReadOnlyList<FindingResource> _findings = [];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task All_events_arrive_in_order_although_the_broker_fails_and_the_node_restarts()
    {
        const int Starts = 4;
        var random = new Random(RandomSeed.Choose());
        for (var start = 0; start < Starts; start++)
        {
            using var ledger = ControlStore.Open(_folder, Clock.System);
            var failures = new Random(random.Next());
            await using var relay = Start(ledger, new Bus(_arrived, () => failures.Next(3) == 0));
            await Wait.UntilAsync(() => !ledger.Image.Events.Publishers.IsEmpty);
            for (var i = 0; i < 5; i++)
            {
                await ledger.ExecuteAsync(new FederationCommand.CreateTenant($"t{(start * 5) + i}", [], null));
            }

            await Wait.UntilAsync(() => start < Starts - 1 || ledger.Image.Events.Waiting.IsEmpty);
        }

        Assert.Equal(Enumerable.Range(0, Starts * 5).Select(static i => $"{i + 1} t{i}"), _arrived.Distinct().Select(static each => $"{each.Sequence} {each.Tenant}"));
    }

    [Fact]
    public async Task A_broker_that_is_down_has_a_finding_which_is_published_afterwards()
    {
        using var ledger = ControlStore.Open(_folder, Clock.System);
        var isDown = true;
        await using (var relay = Start(ledger, new Bus(_arrived, () => Volatile.Read(ref isDown))))
        {
            await Wait.UntilAsync(() => relay.Findings().Count > 0);
            _findings = [new(relay.Findings()[0].Code, "warning", "eu", new("region", "eu"), "", "", 0, 0)];
            await Wait.UntilAsync(() => relay.Findings()[0].Evidence == "events cannot be published: it is down; events that wait: 1");
            _findings = [];
            Volatile.Write(ref isDown, false);
            await Wait.UntilAsync(() => relay.Findings().Count == 0 && _arrived.Distinct().Count() == 2);
            Assert.Equal(["finding.raised events-not-published", "finding.cleared events-not-published"], _arrived.Distinct().Select(static each => $"{each.Type} {each.Finding!.Code}"));
        }

        // The operator has removed the setting.
        await using var without = Start(ledger, bus: null);
        await Wait.UntilAsync(() => ledger.Image.Events.Publishers.IsEmpty);
    }

    [Fact]
    public void An_event_has_the_JSON_of_the_manual() => Assert.Contains(
        System.Text.Encoding.UTF8.GetString(EventBody.Write(new(FederationEvent.HomeMoved)
        {
            Id = new("5d0c9a3e-41b7-8f22-6c1d-90ab37e4f218"), Sequence = 42, TimeMs = 1_798_376_400_123, Tenant = "acme", Topic = "orders", From = "eu-west", To = "us-east", IsFailover = false,
        })),
        File.ReadAllText(Path.Combine(SourceTree.Root, "docs", "reference", "events.md")),
        StringComparison.Ordinal);

    private EventRelay Start(IControlLedger ledger, IEventBus? bus) => new(
        new()
        {
            Region = new("eu"), Node = "eu", Ledger = ledger, Examine = _ => Task.FromResult(_findings), Answers = static _ => true, ExamineEvery = TimeSpan.FromMilliseconds(10),
            RetryAfter = TimeSpan.FromMilliseconds(1), Clock = Clock.System, Logger = NullLogger.Instance,
        },
        bus);

    /// <summary>A broker that may fail before it has stored an event, and before it has confirmed it.</summary>
    private sealed class Bus(ConcurrentQueue<FederationEvent> arrived, Func<bool> fails) : IEventBus
    {
        public Task ConnectAsync(CancellationToken cancel) => fails() ? throw new IOException("it is down") : Task.CompletedTask;

        public async Task PublishAsync(FederationEvent published, CancellationToken cancel)
        {
            await ConnectAsync(cancel);
            arrived.Enqueue(published);
            await ConnectAsync(cancel);
        }

        public ValueTask DisposeAsync() => default;
    }
}

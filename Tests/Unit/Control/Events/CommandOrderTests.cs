using System.Collections.Concurrent;
using System.Text;
using Federation.Control.Events;
using Federation.Core.Homes;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using RabbitMQ.Client;
using Tests.Harness;
using Tests.Unit.Control;

namespace Tests.Unit.Events;

/// <summary>Two control nodes receive commands from a real RabbitMQ.</summary>
public sealed class CommandOrderTests
{
    [Fact]
    public async Task Commands_keep_their_order_when_a_node_that_does_not_reach_the_ledger_leaves_them_to_another_one()
    {
        await using var rabbitMq = new RabbitMqServer();
        await rabbitMq.StartAsync();
        var ledger = new MemoryLedger(Clock.System);
        ledger.Execute(new FederationCommand.JoinRegion(new("eu")));
        var (time, attempts) = (new FakeTimeProvider(), new ConcurrentQueue<(string Node, string Tenant)>());
        var cutOff = "first";

        async Task<RabbitMqSession> ConnectAsync(string node, Clock clock)
        {
            async Task<FederationReply> BeginAsync(FederationCommand.StartOnboarding start, CancellationToken cancel)
            {
                attempts.Enqueue((node, start.Tenant));
                await Task.Delay(start.Tenant == "endless" ? Timeout.Infinite : 0, cancel);
                return node == Volatile.Read(ref cutOff) ? throw new IOException("the ledger is unreachable") : await ledger.ExecuteAsync(start, cancel);
            }

            var session = new RabbitMqSession(RabbitMqOptions.Parse(rabbitMq.Url)!, new OnboardCommands(ledger, BeginAsync, null, clock, NullLogger.Instance), clock);
            await Wait.UntilAsync(() => session.Problem is null);
            return session;
        }

        await using var first = await ConnectAsync("first", new Clock(time));
        await using var connection = await new ConnectionFactory { Uri = new(rabbitMq.Url) }.CreateConnectionAsync();
        await using var channel = await connection.CreateChannelAsync(new(publisherConfirmationsEnabled: true, publisherConfirmationTrackingEnabled: true));
        async Task SendAsync(string tenant) => await channel.BasicPublishAsync("federation.onboard", "", Encoding.UTF8.GetBytes($$$"""{"id": "1", "tenant": {"name": "{{{tenant}}}"}}"""));
        string[] tenants = [.. Enumerable.Range(0, 10).Select(static i => $"t{i}")];
        foreach (var tenant in tenants)
        {
            await SendAsync(tenant);
        }

        await Wait.UntilAsync(() => !attempts.IsEmpty);
        await using (await ConnectAsync("second", Clock.System))
        {
            await Wait.UntilAsync(() =>
            {
                time.Advance(TimeSpan.FromSeconds(1));
                return ledger.Image.Onboardings.Count == tenants.Length;
            });
            Assert.Equal(tenants, attempts.Where(static attempt => attempt.Node == "second").Select(static attempt => attempt.Tenant).Distinct());
            Assert.Equal(["t0"], attempts.Where(static attempt => attempt.Node == "first").Select(static attempt => attempt.Tenant).Distinct());
            Volatile.Write(ref cutOff, "");
        }

        // The first node has connected again, and takes over.
        await SendAsync("last");
        await Wait.UntilAsync(() => ledger.Image.Onboardings.ContainsKey("last"));
        Assert.Contains(("first", "last"), attempts);

        // It can stop in the middle of a command.
        await SendAsync("endless");
        await Wait.UntilAsync(() => attempts.Contains(("first", "endless")));
        var stopping = first.DisposeAsync().AsTask();
        await Wait.UntilAsync(() => stopping.IsCompleted, "the node does not stop");
    }
}

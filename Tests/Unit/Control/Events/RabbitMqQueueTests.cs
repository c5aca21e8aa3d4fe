using System.Text;
using Federation.Control.Events;
using Federation.Core.Homes;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;
using RabbitMQ.Client;
using Tests.Unit.Control;

namespace Tests.Unit.Events;

/// <summary>One RabbitMQ 4 for the tests of a class. It starts with the first test, so that each is skipped if it is missing.</summary>
public sealed class SharedRabbitMq : IAsyncDisposable
{
    private RabbitMqServer? _server;

    public async Task<string> UrlAsync()
    {
        if (_server is null)
        {
            _server = new(isVersion4: true);
            await _server.StartAsync();
        }

        return _server.Url;
    }

    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? default;
}

/// <summary>The limits of RabbitMQ's queues.</summary>
public sealed class RabbitMqQueueTests(SharedRabbitMq rabbitMq) : IClassFixture<SharedRabbitMq>, IAsyncDisposable
{
    private const string Events = "federation.events";
    private const string Answers = "federation.answers";
    private const string Refused = "federation.refused";
    private const string Commands = "federation.onboard";
    private static readonly string[] Queues = [Events, Answers, Refused];
    private readonly MemoryLedger _ledger = new(Clock.System);
    private IConnection? _connection;
    private IChannel _channel = null!;

    public ValueTask DisposeAsync() => _connection?.DisposeAsync() ?? default;

    [Fact]
    public async Task A_message_stays_although_its_consumer_fails_30_times()
    {
        await using var relay = await StartAsync();
        await SendToAllQueuesAsync();
        foreach (var queue in Queues)
        {
            for (var i = 0; i < 30; i++)
            {
                await _channel.BasicRejectAsync((await TakeAsync(queue)).DeliveryTag, requeue: true);
            }
        }

        Assert.Empty(relay.Findings());
    }

    [Fact]
    public async Task Queues_of_an_earlier_release_keep_their_messages_and_have_a_finding_until_they_are_replaced()
    {
        await using var relay = await StartAsync(Queues);
        await SendToAllQueuesAsync();
        foreach (var queue in Queues)
        {
            Assert.Equal("earlier"u8.ToArray(), (await TakeAsync(queue)).Body.ToArray());
            await TakeAsync(queue);
        }

        Assert.Equal("queue-drops-messages", Assert.Single(relay.Findings()).Code);
        foreach (var queue in Queues)
        {
            await _channel.QueueDeleteAsync(queue);
        }

        await SendAsync("acme");
        await Wait.UntilAsync(() => relay.Findings().Count == 0);
        await TakeAsync(Answers);
    }

    [Theory]
    [InlineData(Answers, "commands-not-answered")]
    [InlineData(Refused, "refused-commands-dropped")]
    [InlineData(Events, "events-not-published")]
    public async Task A_full_queue_has_a_finding_and_only_answers_make_commands_wait(string queue, string code)
    {
        await using var relay = await StartAsync();
        var limits = new Dictionary<string, object?> { ["x-max-length"] = 0, ["x-overflow"] = "reject-publish" };
        await _channel.QueueDeclareAsync("full", durable: true, exclusive: false, autoDelete: false, limits);
        await _channel.QueueBindAsync("full", queue, "#");
        await SendToAllQueuesAsync();
        await SendAsync("acme");
        await Wait.UntilAsync(() => relay.Findings().Count > 0, "there is no finding");
        var finding = Assert.Single(relay.Findings());
        Assert.Equal(code, finding.Code);
        Assert.Contains($"a queue of the exchange {queue} is full", finding.Evidence, StringComparison.Ordinal);
        if (queue == Answers)
        {
            await _channel.QueueDeleteAsync("full");
            await Wait.UntilAsync(() => relay.Findings().Count == 0);
        }

        await Wait.UntilAsync(() => _ledger.Image.Onboardings.ContainsKey("acme"));
        Assert.Equal(1u, await _channel.MessageCountAsync(Refused));
    }

    private async Task SendAsync(string tenant) =>
        await _channel.BasicPublishAsync(Commands, "", Encoding.UTF8.GetBytes($$$"""{"id": "1", "tenant": {"name": "{{{tenant}}}"}}"""));

    private async Task SendToAllQueuesAsync()
    {
        await Wait.UntilAsync(() => !_ledger.Image.Events.Publishers.IsEmpty);
        _ledger.Execute(new FederationCommand.CreateTenant("other", [], null));
        await SendAsync("not a name");
    }

    private async Task<BasicGetResult> TakeAsync(string queue)
    {
        BasicGetResult? message = null;
        await Wait.UntilAsync(async () => (message = await _channel.BasicGetAsync(queue, autoAck: false)) is not null, $"{queue} is empty");
        return message!;
    }

    /// <param name="earlier">The queues that an earlier release has declared. Each has a message.</param>
    private async Task<EventRelay> StartAsync(params string[] earlier)
    {
        var url = await rabbitMq.UrlAsync();
        _connection = await new ConnectionFactory { Uri = new(url) }.CreateConnectionAsync();
        _channel = await _connection.CreateChannelAsync(new(true, publisherConfirmationTrackingEnabled: true));
        foreach (var queue in Queues.Append(Commands).Append("full"))
        {
            await _channel.QueueDeleteAsync(queue);
        }

        foreach (var queue in earlier)
        {
            await _channel.QueueDeclareAsync(queue, true, false, false, new Dictionary<string, object?> { ["x-queue-type"] = "quorum" });
            await _channel.BasicPublishAsync("", queue, "earlier"u8.ToArray());
        }

        _ledger.Execute(new FederationCommand.JoinRegion(new("eu")));
        var commands = new OnboardCommands(
            _ledger, (start, cancel) => _ledger.ExecuteAsync(start, cancel).AsTask(), null, Clock.System, NullLogger.Instance);
        var bus = RabbitMqBus.Create(RabbitMqOptions.Parse(url)!, commands, Clock.System);
        await bus.ConnectAsync(default);
        var options = new EventOptions
        {
            Region = new("eu"), Node = "eu", Ledger = _ledger, Answers = static _ => true, Clock = Clock.System,
            Examine = static _ => Task.FromResult<IReadOnlyList<FindingResource>>([]), Logger = NullLogger.Instance,
        };
        return new(options, bus);
    }
}

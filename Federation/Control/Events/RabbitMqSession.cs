using System.Net.Mime;
using System.Security.Authentication;
using System.Text.Json;
using Federation.Core.Events;
using Federation.Core.Health;
using Hosting;
using Kernel.Machines;
using MassTransit;
using MassTransit.RabbitMqTransport;
using MassTransit.Serialization;
using Protocol.Transport;
using static Federation.Control.Events.RabbitMqQueues;

namespace Federation.Control.Events;

/// <summary>
/// A MassTransit bus on RabbitMQ, with the exchanges and queues of docs/reference/events.md. It connects in the background, and again when
/// it has lost the connection. Messages are
/// plain JSON without MassTransit's envelope, so that any client can use them.
/// </summary>
internal sealed class RabbitMqSession : IReceiveEndpointObserver, IAsyncDisposable
{
    private const string Commands = "federation.onboard";
    private static readonly ContentType Json = new(MediaTypeNames.Application.Json);
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);

    /// <summary>In real time, like the client's own limits. MassTransit's stop sometimes never ends, so this limit must pass with any clock.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(1);

    /// <summary>After this time, this node leaves a command and all later ones to another control node, which may reach the ledger.</summary>
    private static readonly TimeSpan MaxCommandWait = TimeSpan.FromSeconds(30);

    /// <summary>No further command may be refused for days, so the finding about a dropped one ends by itself.</summary>
    private static readonly TimeSpan ReportDroppedFor = TimeSpan.FromMinutes(15);

    private readonly OnboardCommands _commands;
    private readonly Clock _clock;
    private readonly IBusControl _bus;
    private readonly Task _started;
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Not disposed, because a bus that does not reach RabbitMQ stops in the background.
    private readonly CancellationTokenSource _stop = new();
    private volatile string? _lastFailure;
    private volatile Failure? _unanswered;
    private volatile Failure? _dropped;

    /// <param name="earlier">See <see cref="RabbitMqQueues.Earlier"/>.</param>
    public RabbitMqSession(RabbitMqOptions options, OnboardCommands commands, Clock clock, params IReadOnlyList<string> earlier)
    {
        (_commands, _clock) = (commands, clock);
        var authorities = options.HasTls ? TrustedAuthorities.Read(options.Authority) : null;
        _bus = Bus.Factory.CreateUsingRabbitMq(bus =>
        {
            bus.Host(options.Host, (ushort)options.Port, options.VirtualHost, "federation", host => SignIn(host, options, authorities));
            bus.ClearSerialization();
            bus.AddSerializer(new UnreadBodies());
            bus.AddDeserializer(new UnreadBodies(), isDefault: true);
            bus.DeployPublishTopology = true;
            Declare<EventMessage>(bus, RabbitMqQueues.Events, earlier);
            Declare<AnswerMessage>(bus, Answers, earlier);
            Declare<CommandMessage>(bus, RefusedCommands, earlier);
            bus.ReceiveEndpoint(Commands, queue =>
            {
                queue.SetQuorumQueue();
                (queue.ConfigureConsumeTopology, queue.PublishFaults) = (false, false);

                // Of all control nodes, one receives commands, and one at a time. That keeps their order.
                (queue.SingleActiveConsumer, queue.PrefetchCount) = (true, 1);

                // Each command gets an answer. If that fails, the command stays in its queue. Without this limit, RabbitMQ 3 would put it at the end, and RabbitMQ 4
                // would drop it after 20 attempts.
                queue.SetQueueArgument(DeliveryLimit, Unlimited);
                queue.RethrowFaultedMessages();
                queue.Handler<CommandMessage>(AnswerAsync);
            });
        });
        _bus.ConnectReceiveEndpointObserver(this);
        _bus.ConnectPublishObserver(new PublishRejections());
        _started = StartAsync();
    }

    /// <summary>Why there is no connection; null if there is one.</summary>
    public string? Problem => _started.IsCompletedSuccessfully && _bus.CheckHealth().Status == BusHealthStatus.Healthy ? null : _lastFailure ?? "the connection is lost";

    /// <summary>Whether an answer has failed in a way that declaring the queues again may repair.</summary>
    public bool MayLackQueue { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The findings about answers and refused commands that RabbitMQ has not accepted.</summary>
    public IEnumerable<Finding> Findings() => new[] { _unanswered, _dropped }.OfType<Failure>()
        .Where(failure => _clock.Monotonic < failure.Until).Select(static failure => failure.Finding);

    /// <summary>Returns when the first attempt to connect has ended. Throws if there will be no further attempt.</summary>
    public Task UntilTriedAsync(CancellationToken cancel) => Task.WhenAny(_started, _failed.Task).Unwrap().WaitAsync(cancel);

    /// <summary>Returns when a queue has the event.</summary>
    public Task PublishAsync(FederationEvent published, CancellationToken cancel) =>
        PublishAsync<EventMessage>(RabbitMqQueues.Events, EventBody.Write(published), published.Type, published.Id, cancel);

    public async ValueTask DisposeAsync()
    {
        var isConnected = Problem is null;
        var stopped = Task.Run(StopAsync);
        await stopped.WaitAsync(isConnected ? StopTimeout : TimeSpan.Zero).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    Task IReceiveEndpointObserver.Faulted(ReceiveEndpointFaulted faulted)
    {
        _lastFailure = faulted.Exception?.GetBaseException().Message;
        _failed.TrySetResult();
        return Task.CompletedTask;
    }

    Task IReceiveEndpointObserver.Ready(ReceiveEndpointReady ready)
    {
        _lastFailure = null;
        return Task.CompletedTask;
    }

    Task IReceiveEndpointObserver.Stopping(ReceiveEndpointStopping stopping) => Task.CompletedTask;

    Task IReceiveEndpointObserver.Completed(ReceiveEndpointCompleted completed) => Task.CompletedTask;

    private static void SignIn(IRabbitMqHostConfigurator host, RabbitMqOptions options, TrustedAuthorities? authorities)
    {
        host.Username(options.User);
        host.Password(options.Password);
        host.Heartbeat(Heartbeat);
        host.PublisherConfirmation = true;
        if (authorities is not null)
        {
            host.UseSsl(tls =>
            {
                (tls.Protocol, tls.ServerName) = (SslProtocols.Tls12 | SslProtocols.Tls13, options.Host);

                // By default, MassTransit accepts a certificate that no trusted authority has signed.
                tls.CertificateValidationCallback = authorities.CheckServer;
            });
        }
    }

    /// <summary>Declares an exchange with a queue of the same name, so that messages are kept although no consumer has connected yet.</summary>
    private static void Declare<T>(IRabbitMqBusFactoryConfigurator bus, string name, IReadOnlyList<string> earlier)
        where T : class
    {
        bus.Message<T>(message => message.SetEntityName(name));
        bus.Publish<T>(exchange =>
        {
            // By default, the exchange of an internal type is temporary.
            (exchange.ExchangeType, exchange.Durable, exchange.AutoDelete) = (RabbitMQ.Client.ExchangeType.Topic, true, false);
            exchange.BindQueue(name, name, queue =>
            {
                (queue.ExchangeType, queue.RoutingKey) = (RabbitMQ.Client.ExchangeType.Topic, "#");
                queue.SetQuorumQueue();
                if (!earlier.Contains(name))
                {
                    queue.SetQueueArgument(DeliveryLimit, Unlimited);
                }
            });
        });
    }

    /// <summary>The bus reports that it is healthy only a moment after its start has ended.</summary>
    private async Task StartAsync()
    {
        await _bus.StartAsync(_stop.Token).ConfigureAwait(false);
        await _bus.WaitForHealthStatus(BusHealthStatus.Healthy, RetryDelay).ConfigureAwait(false);
    }

    private async Task StopAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _started.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _bus.StopAsync(CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task PublishAsync<T>(string exchange, byte[] body, string routingKey, Guid? id, CancellationToken cancel)
        where T : class, new()
    {
        var rejection = new PublishRejections.Rejection();
        var properties = Pipe.Execute<PublishContext<T>>(message =>
        {
            message.Serializer = new CopyBodySerializer(Json, new BytesMessageBody(body));
            (message.MessageId, message.Mandatory, message.Durable) = (id ?? message.MessageId, true, true);
            message.SetRoutingKey(routingKey);
            message.GetOrAddPayload(() => rejection);
        });
        using var retries = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var published = _bus.Publish(new T(), properties, retries.Token);
        await Task.WhenAny(published, rejection.Task).ConfigureAwait(false);
        if (rejection.Task.IsCompleted)
        {
            await retries.CancelAsync().ConfigureAwait(false);
            await published.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new QueueFullException(exchange);
        }

        await published.ConfigureAwait(false);
    }

    private async Task AnswerAsync(ConsumeContext<CommandMessage> received)
    {
        var (body, sender) = (received.ReceiveContext.Body.GetBytes(), received.GetPayload<RabbitMqBasicConsumeContext>().Properties.UserId);
        using var span = Spans.Receive("onboard tenant", received.ReceiveContext.TransportHeaders.TryGetHeader("traceparent", out var parent) ? parent as string : null);
        using var late = new CancellationTokenSource(MaxCommandWait, _clock.Provider);
        using var all = CancellationTokenSource.CreateLinkedTokenSource(late.Token, _stop.Token, received.CancellationToken);
        try
        {
            await AnswerAsync(body, sender, all.Token).ConfigureAwait(false);
        }
        catch (Exception) when (all.IsCancellationRequested)
        {
            // Closing the channel returns the command and makes another node the receiver, in one step. MassTransit then opens a new one.
            // The wait has a limit, because the client also waits for this handler.
            await RabbitMQ.Client.IChannelExtensions.AbortAsync(received.GetPayload<ChannelContext>().Channel, CancellationToken.None)
                .WaitAsync(StopTimeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    private async Task AnswerAsync(byte[] body, string? sender, CancellationToken cancel)
    {
        CommandAnswer? answer = null;
        var isCopied = false;
        while (true)
        {
            try
            {
                answer ??= await _commands.HandleAsync(body, sender, cancel).ConfigureAwait(false);
                if (answer.Status == OnboardCommands.Refused && !isCopied)
                {
                    await CopyRefusedAsync(body, answer.Error!, cancel).ConfigureAwait(false);
                    isCopied = true;
                }

                var json = JsonSerializer.SerializeToUtf8Bytes(answer, EventJson.Default.CommandAnswer);
                await PublishAsync<AnswerMessage>(Answers, json, answer.Status, null, cancel).ConfigureAwait(false);
                _unanswered = null;
                return;
            }
            catch (Exception e)
            {
                // Without an answer, the ledger is unavailable, which has its own finding.
                if (answer is not null)
                {
                    ReportUnanswered(e);
                }

                await Task.Delay(RetryDelay, _clock.Provider, cancel).ConfigureAwait(false);
            }
        }
    }

    /// <summary>The sender gets the reason in the answer, so a full queue of copies does not make other commands wait.</summary>
    private async Task CopyRefusedAsync(byte[] body, string error, CancellationToken cancel)
    {
        try
        {
            await PublishAsync<CommandMessage>(RefusedCommands, body, error, null, cancel).ConfigureAwait(false);
            _dropped = null;
        }
        catch (QueueFullException e)
        {
            var evidence = $"a refused command is answered, but its body is not kept: {e.Message}";
            var finding = FindingKind.RefusedCommandsDropped.About(FindingSubject.OwnRegion, evidence);
            _dropped = new(finding, _clock.Monotonic + ReportDroppedFor);
        }
    }

    /// <summary>The finding ends unless the failure repeats, because another node may have answered the command.</summary>
    private void ReportUnanswered(Exception e)
    {
        MayLackQueue = e is not QueueFullException;
        var why = e is OperationCanceledException ? "RabbitMQ does not confirm it" : e.Message;
        var evidence = $"commands to onboard tenants wait, because an answer cannot be published: {why}";
        _unanswered = new(FindingKind.CommandsNotAnswered.About(FindingSubject.OwnRegion, evidence), _clock.Monotonic + 2 * MaxCommandWait);
    }

    private sealed record Failure(Finding Finding, Instant Until);

    // MassTransit chooses exchanges and handlers by the type of a message.
    internal sealed class EventMessage;

    internal sealed class AnswerMessage;

    internal sealed class CommandMessage;
}

using Federation.Core.Events;
using Federation.Core.Health;
using Hosting;
using Kernel.Machines;

namespace Federation.Control.Events;

/// <summary>Keeps a <see cref="RabbitMqSession"/> open, and replaces it after a failure that it does not repair by itself.</summary>
internal sealed class RabbitMqBus : IEventBus
{
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan CheckEarlierQueuesEvery = TimeSpan.FromMinutes(10);
    private readonly RabbitMqOptions _options;
    private readonly OnboardCommands _commands;
    private readonly Clock _clock;
    private volatile RabbitMqSession? _session;
    private volatile RabbitMqQueues _queues = new([], HasDefaultLimit: false);
    private Instant _declaredAt;

    private RabbitMqBus(RabbitMqOptions options, OnboardCommands commands, Clock clock) => (_options, _commands, _clock) = (options, commands, clock);

    /// <summary>Does not connect yet.</summary>
    public static IEventBus Create(RabbitMqOptions options, OnboardCommands commands, Clock clock) => new RabbitMqBus(options, commands, clock);

    public async Task ConnectAsync(CancellationToken cancel)
    {
        await CallAsync(OpenAsync, cancel).ConfigureAwait(false);
        if (_session!.Problem is { } problem)
        {
            throw new IOException($"{_options}: {problem}");
        }
    }

    public Task PublishAsync(FederationEvent published, CancellationToken cancel) => CallAsync(token => _session!.PublishAsync(published, token), cancel);

    public IEnumerable<Finding> Findings()
    {
        var findings = _session?.Findings() ?? [];
        return _queues is not { DropsMessages: true } queues ? findings : findings.Append(FindingKind.QueueDropsMessages.About(
            FindingSubject.OwnRegion,
            $"without a policy, {_options} drops a message after 20 deliveries from these queues of an earlier release: "
            + string.Join(", ", queues.Earlier)));
    }

    public async ValueTask DisposeAsync()
    {
        if (_session is { } session)
        {
            _session = null;
            await session.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task OpenAsync(CancellationToken cancel)
    {
        var isCheckDue = _queues.DropsMessages && _clock.Monotonic - _declaredAt > CheckEarlierQueuesEvery;
        if (isCheckDue || _session is not { Problem: null, MayLackQueue: false })
        {
            var queues = await RabbitMqQueues.DeclareAsync(_options, cancel).WaitAsync(cancel).ConfigureAwait(false);
            if (!queues.Earlier.SequenceEqual(_queues.Earlier))
            {
                await DisposeAsync().ConfigureAwait(false);
            }

            cancel.ThrowIfCancellationRequested();
            (_queues, _declaredAt) = (queues, _clock.Monotonic);
            _session ??= new(_options, _commands, _clock, queues.Earlier);
            _session.MayLackQueue = false;
        }

        await _session.UntilTriedAsync(cancel).ConfigureAwait(false);
    }

    /// <summary>A new session also declares the exchanges and queues again, in case one of them was deleted.</summary>
    private async Task CallAsync(Func<CancellationToken, Task> call, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(AnswerTimeout, _clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            await call(both.Token).WaitAsync(both.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested && e is not QueueFullException)
        {
            await DisposeAsync().ConfigureAwait(false);
            throw new IOException($"{_options}: {(late.IsCancellationRequested ? "it does not answer" : e.GetBaseException().Message)}", e);
        }
    }
}

using Federation.Core.Events;
using Hosting;

namespace Federation.Control.Events;

/// <summary>Keeps a <see cref="RabbitMqSession"/> open, and replaces it after a failure that it does not repair by itself.</summary>
internal sealed class RabbitMqBus : IEventBus
{
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(20);
    private readonly RabbitMqOptions _options;
    private readonly OnboardCommands _commands;
    private readonly Clock _clock;
    private RabbitMqSession? _session;

    private RabbitMqBus(RabbitMqOptions options, OnboardCommands commands, Clock clock) => (_options, _commands, _clock) = (options, commands, clock);

    /// <summary>Does not connect yet.</summary>
    public static IEventBus Create(RabbitMqOptions options, OnboardCommands commands, Clock clock) => new RabbitMqBus(options, commands, clock);

    public async Task ConnectAsync(CancellationToken cancel)
    {
        await CallAsync(token => (_session ??= new(_options, _commands, _clock)).UntilTriedAsync(token), cancel).ConfigureAwait(false);
        if (_session!.Problem is { } problem)
        {
            throw new IOException($"{_options}: {problem}");
        }
    }

    public Task PublishAsync(FederationEvent published, CancellationToken cancel) => CallAsync(token => _session!.PublishAsync(published, token), cancel);

    public async ValueTask DisposeAsync()
    {
        if (_session is { } session)
        {
            _session = null;
            await session.DisposeAsync().ConfigureAwait(false);
        }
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
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            await DisposeAsync().ConfigureAwait(false);
            throw new IOException($"{_options}: {(late.IsCancellationRequested ? "it does not answer" : e.GetBaseException().Message)}", e);
        }
    }
}

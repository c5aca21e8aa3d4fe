using Federation.Control.Onboarding;
using Federation.Core.Events;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Events;

/// <summary>
/// Passes the events in the control ledger on to a message broker, and adds those about findings. All of it happens in the background, so a broker that is down delays
/// nothing. Thread-safe.
/// </summary>
public sealed class EventRelay : IAsyncDisposable
{
    /// <summary>How often the connection, and whose turn it is, are checked while the ledger does not change.</summary>
    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(1);

    private readonly EventOptions _options;
    private readonly IEventBus? _bus;
    private readonly string _key;
    private readonly PublisherTurn _turn = new();
    private readonly BackgroundLoop _publishing;
    private readonly BackgroundLoop _examining;
    private IReadOnlyList<EventFinding>? _examined;
    private volatile string? _problem;

    /// <param name="bus">Null if this node does not publish. Then it only tells that to a ledger that expects it to.</param>
    internal EventRelay(EventOptions options, IEventBus? bus)
    {
        (_options, _bus, _key) = (options, bus, RegionNode.KeyOf(options.Region.Name, options.Node));
        _publishing = new("publishing events", options.RetryAfter, options.Clock, options.Logger);
        _examining = new("recording events about findings", options.ExamineEvery, options.Clock, options.Logger);
        options.Ledger.Changed += OnLedgerChanged;
        _publishing.Start(RelayAsync);
        if (bus is not null)
        {
            _examining.Start(ExamineAsync);
        }
    }

    private EventOutbox Outbox => _options.Ledger.Image.Events;

    private bool IsRegistered => Outbox.Publishers.Contains(_key) == (_bus is not null);

    private bool IsFirst => EventRules.FirstPublisher(_options.Ledger.Image, region => region == _options.Region.Name || _options.Answers(new(region))) == _key;

    /// <summary>Returns at once.</summary>
    /// <param name="rabbitMq">Null if this node neither publishes events nor receives commands. Then MassTransit is not loaded.</param>
    /// <param name="audit">Gets a line for each command.</param>
    public static EventRelay Start(EventOptions options, RabbitMqOptions? rabbitMq, TenantOnboarder onboarder, ILogger audit) => new(
        options,
        rabbitMq is null ? null : RabbitMqBus.Create(
            rabbitMq,
            new OnboardCommands(options.Ledger, onboarder.BeginAsync, rabbitMq.Senders, options.Clock, audit)
            {
                ProblemOf = tenant => onboarder.Find(tenant)?.Problem,
                Store = entry => options.Audit?.Append([entry with { Region = options.Region.Name }], isOfFederation: entry.Tenant is not null),
            },
            options.Clock));

    /// <summary>The findings about events that this node cannot publish, and about commands and queues.</summary>
    public IReadOnlyList<Finding> Findings() => _problem is { } problem && Outbox is var outbox
        ?
        [
            FindingKind.EventsNotPublished.About(
                FindingSubject.OwnRegion,
                $"events cannot be published: {problem}; events that wait: {outbox.Waiting.Length}{(outbox.Dropped > 0 ? $", dropped: {outbox.Dropped}" : "")}"),
            .. _bus!.Findings(),
        ]
        : [.. _bus?.Findings() ?? []];

    public async ValueTask DisposeAsync()
    {
        _options.Ledger.Changed -= OnLedgerChanged;
        await _examining.DisposeAsync().ConfigureAwait(false);
        await _publishing.DisposeAsync().ConfigureAwait(false);
        await (_bus?.DisposeAsync() ?? default).ConfigureAwait(false);
    }

    private void OnLedgerChanged()
    {
        if (_problem is null && (!IsRegistered || (_bus is not null && !Outbox.Waiting.IsEmpty)))
        {
            _publishing.Wake();
        }
    }

    private async Task<TimeSpan> RelayAsync(CancellationToken cancel)
    {
        try
        {
            // The ledger refuses this while it has nodes that cannot read events.
            if (!IsRegistered)
            {
                await _options.Ledger.ExecuteAsync(new FederationCommand.SetPublisher(_key, _bus is not null), cancel).ConfigureAwait(false);
            }

            if (_bus is null)
            {
                return Timeout.InfiniteTimeSpan;
            }

            await _bus.ConnectAsync(cancel).ConfigureAwait(false);
            foreach (var next in _turn.Next(Outbox, IsFirst, _options.Clock.Monotonic))
            {
                await _bus.PublishAsync(next, cancel).ConfigureAwait(false);
                _turn.NoteSent(next);
            }

            _problem = null;
        }
        catch (IOException e) when (_bus is not null)
        {
            if (_problem != e.Message)
            {
                _options.Logger.LogWarning("events cannot be published: {Problem}", e.Message);
            }

            _problem = e.Message;
            _turn.Pause();
        }

        if (_turn.Unconfirmed(Outbox) is { } sent)
        {
            if (Outbox.Dropped is > 0 and var dropped)
            {
                _options.Logger.LogWarning("{Dropped} events were dropped, because more than {Limit} waited", dropped, EventOutbox.MaxWaiting);
            }

            await _options.Ledger.ExecuteAsync(new FederationCommand.ConfirmEvents(sent.Id), cancel).ConfigureAwait(false);
        }

        return _problem is null ? CheckEvery : _options.RetryAfter;
    }

    private async Task<TimeSpan> ExamineAsync(CancellationToken cancel)
    {
        var previous = _examined;
        _examined = !IsFirst ? null : [.. (await _options.Examine(cancel).ConfigureAwait(false)).Select(finding =>
            new EventFinding(finding.Code, finding.Severity, finding.Region, finding.Subject.Kind, finding.Subject.Name, finding.Evidence, finding.Remedy) { SeenFrom = _options.Region.Name })];
        if (previous is not null && _examined is not null && FindingChanges.Between(Outbox, previous, _examined) is { } changes)
        {
            await _options.Ledger.ExecuteAsync(changes, cancel).ConfigureAwait(false);
        }

        return _options.ExamineEvery;
    }
}

using System.ComponentModel;
using Hosting;

namespace Federation.Control.Onboarding;

// Version 0.2.0 has these public names, so they stay. The product does not use them.

/// <summary>Delivers one message at a time. Only for compatibility: leave <see cref="OnboardingOptions.Bus"/> unset instead.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ChannelBus(Func<ContinueOnboarding, CancellationToken, Task> handle) : IProcessBus
{
    private readonly BackgroundSteps _steps = new(handle, Clock.System, atOnce: 1);

    public Task SendAsync(ContinueOnboarding message, CancellationToken cancel) => _steps.SendAsync(message, cancel);

    public ValueTask DisposeAsync() => _steps.DisposeAsync();
}

/// <summary>Delivers several messages at a time. Only for compatibility: leave <see cref="OnboardingOptions.Bus"/> unset instead.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MassTransitBus(Func<ContinueOnboarding, CancellationToken, Task> handle) : IProcessBus
{
    private readonly BackgroundSteps _steps = new(handle, Clock.System);

    public Task SendAsync(ContinueOnboarding message, CancellationToken cancel) => _steps.SendAsync(message, cancel);

    public ValueTask DisposeAsync() => _steps.DisposeAsync();
}

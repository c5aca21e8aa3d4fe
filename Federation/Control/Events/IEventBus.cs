using Federation.Core.Events;
using Federation.Core.Health;

namespace Federation.Control.Events;

/// <summary>The connection to a message broker. Its methods throw <see cref="IOException"/> with a reason for operators. One caller at a time.</summary>
internal interface IEventBus : IAsyncDisposable
{
    /// <summary>Connects if that is necessary. From then on, commands are received.</summary>
    Task ConnectAsync(CancellationToken cancel);

    /// <summary>Returns when the broker has stored the event.</summary>
    Task PublishAsync(FederationEvent published, CancellationToken cancel);

    /// <summary>The problems with commands and queues. Any thread may call it.</summary>
    IEnumerable<Finding> Findings() => [];
}

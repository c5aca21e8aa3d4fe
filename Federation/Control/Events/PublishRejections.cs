using MassTransit;

namespace Federation.Control.Events;

/// <summary>Tells a publisher that a queue has refused its message. MassTransit would only send the message again and again.</summary>
internal sealed class PublishRejections : IPublishObserver
{
    Task IPublishObserver.PrePublish<T>(PublishContext<T> context) => Task.CompletedTask;

    Task IPublishObserver.PostPublish<T>(PublishContext<T> context) => Task.CompletedTask;

    Task IPublishObserver.PublishFault<T>(PublishContext<T> context, Exception exception)
    {
        if (exception.GetBaseException() is RabbitMQ.Client.Exceptions.PublishException { IsReturn: false }
            && context.TryGetPayload<Rejection>(out var rejection))
        {
            rejection.TrySetResult();
        }

        return Task.CompletedTask;
    }

    /// <summary>A payload of a message. It completes when a queue refuses the message.</summary>
    public sealed class Rejection() : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>A queue has refused a message. The connection still works.</summary>
internal sealed class QueueFullException(string exchange)
    : IOException($"a queue of the exchange {exchange} is full, or cannot store messages");

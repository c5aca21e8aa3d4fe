using System.Security.Authentication;
using Protocol.Transport;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace Federation.Control.Events;

/// <summary>
/// The queues that control publishes to. RabbitMQ cannot change the arguments of a queue, and refuses a declaration with other ones.
/// MassTransit would repeat such a declaration forever, so control finds out first which arguments each queue has.
/// </summary>
/// <param name="Earlier">The queues that an earlier release has declared without <see cref="DeliveryLimit"/>.</param>
/// <param name="HasDefaultLimit">Whether the server drops a message of such a queue after 20 deliveries, as RabbitMQ 4 does.</param>
internal sealed record RabbitMqQueues(IReadOnlyList<string> Earlier, bool HasDefaultLimit)
{
    public const string Events = "federation.events";
    public const string Answers = "federation.answers";
    public const string RefusedCommands = "federation.refused";
    public const string DeliveryLimit = "x-delivery-limit";

    /// <summary>Only RabbitMQ 4 takes -1 for no limit.</summary>
    public const int Unlimited = int.MaxValue;

    /// <summary>Whether RabbitMQ can drop messages that no consumer has acknowledged.</summary>
    public bool DropsMessages => HasDefaultLimit && Earlier.Count > 0;

    /// <summary>Creates the missing queues with their exchanges, and leaves the others as they are.</summary>
    public static async Task<RabbitMqQueues> DeclareAsync(RabbitMqOptions options, CancellationToken cancel)
    {
        await using var connection = await FactoryOf(options).CreateConnectionAsync("federation", cancel).ConfigureAwait(false);
        var arguments = new Dictionary<string, object?> { ["x-queue-type"] = "quorum", [DeliveryLimit] = Unlimited };
        List<string> earlier = [];
        foreach (var name in new[] { Events, Answers, RefusedCommands })
        {
            // A refusal closes the channel.
            await using var channel = await connection.CreateChannelAsync(cancellationToken: cancel).ConfigureAwait(false);
            await channel.ExchangeDeclareAsync(name, ExchangeType.Topic, durable: true, cancellationToken: cancel).ConfigureAwait(false);
            try
            {
                await channel.QueueDeclareAsync(
                    name, durable: true, exclusive: false, autoDelete: false, arguments, cancellationToken: cancel).ConfigureAwait(false);
                await channel.QueueBindAsync(name, name, "#", cancellationToken: cancel).ConfigureAwait(false);
            }
            catch (OperationInterruptedException e) when (e.ShutdownReason?.ReplyCode == Constants.PreconditionFailed)
            {
                earlier.Add(name);
            }
        }

        var version = connection.ServerProperties?.FirstOrDefault(static property => property.Key == "version").Value as byte[];
        return new(earlier, HasDefaultLimit: version is not [(byte)'3', (byte)'.', ..]);
    }

    private static ConnectionFactory FactoryOf(RabbitMqOptions options) => new()
    {
        HostName = options.Host,
        Port = options.Port,
        VirtualHost = options.VirtualHost,
        UserName = options.User,
        Password = options.Password,
        AutomaticRecoveryEnabled = false,
        Ssl = !options.HasTls ? new() : new(options.Host, enabled: true)
        {
            Version = SslProtocols.Tls12 | SslProtocols.Tls13,
            CertificateValidationCallback = TrustedAuthorities.Read(options.Authority).CheckServer,
        },
    };
}

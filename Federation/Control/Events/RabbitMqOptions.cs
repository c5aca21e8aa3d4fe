namespace Federation.Control.Events;

/// <summary>The RabbitMQ to which a control node publishes events, and from which it receives commands.</summary>
public sealed record RabbitMqOptions(string Host, int Port, bool HasTls, string VirtualHost, string User, string Password)
{
    /// <summary>AMQP sends the name of a virtual host with a length of one byte.</summary>
    private const int MaxVirtualHostBytes = 255;

    /// <summary>A PEM file with the CA certificates that sign RabbitMQ's certificate; null: those that the operating system trusts.</summary>
    public string? Authority { get; init; }

    /// <summary>The RabbitMQ users whose commands are accepted; null: all that may write to the exchange.</summary>
    public IReadOnlyList<string>? Senders { get; init; }

    /// <summary>Reads `amqp://user:password@host:port/virtual-host`, or the same with amqps. Null if the text is no such URL.</summary>
    public static RabbitMqOptions? Parse(string text)
    {
        if (!Uri.TryCreate(text, UriKind.Absolute, out var url) || url is not { Scheme: "amqp" or "amqps", Host.Length: > 0, Port: not 0, Query: "", Fragment: "", Segments.Length: <= 2 }
            || url.AbsolutePath.LastIndexOf('/') > 0 || url.UserInfo.Split(':', 2) is not [{ Length: > 0 } user, var password])
        {
            return null;
        }

        var (hasTls, virtualHost) = (url.Scheme == "amqps", url.AbsolutePath.Length > 1 ? Uri.UnescapeDataString(url.AbsolutePath[1..]) : "/");
        return System.Text.Encoding.UTF8.GetByteCount(virtualHost) > MaxVirtualHostBytes ? null
            : new(url.DnsSafeHost, url.Port > 0 ? url.Port : hasTls ? 5671 : 5672, hasTls, virtualHost, Uri.UnescapeDataString(user), Uri.UnescapeDataString(password));
    }

    /// <summary>Without the password, which a record would print.</summary>
    public override string ToString() => $"RabbitMQ {Host}:{Port}";
}

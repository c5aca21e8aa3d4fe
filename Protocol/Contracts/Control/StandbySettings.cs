namespace Protocol.Contracts.Control;

/// <summary>
/// The settings with which a client notices a lost region within seconds. Only single attempts get shorter timeouts. A throttled request,
/// or one that waits for rpo.max, may therefore be sent again, so producers keep retrying for minutes. Pure.
/// </summary>
internal static class StandbySettings
{
    // librdkafka refuses this setting with the consumer protocol, so it is only advice.
    private const string Session = "consumers without group.protocol=consumer: also set session.timeout.ms=10000";

    /// <summary>The lines that are added to a configuration of <see cref="ClientConfigs"/>.</summary>
    public static string[] Of(string kind) => kind switch
    {
        // While it connects to a lost leader, it asks no other broker for metadata. The backoff leaves it time for that.
        "java" =>
        [
            "request.timeout.ms=5000", "socket.connection.setup.timeout.ms=2000", "socket.connection.setup.timeout.max.ms=3000",
            "reconnect.backoff.ms=5000", "reconnect.backoff.max.ms=5000", "delivery.timeout.ms=300000",
            "# Kafka Streams: also set admin.default.api.timeout.ms=10000",
        ],
        "librdkafka" => ["socket.timeout.ms=5000", "socket.connection.setup.timeout.ms=3000", $"# {Session}"],
        "dotnet" => [.. Librdkafka(static (name, value) => $"config.Set(\"{name}\", \"{value}\");"), $"// {Session}"],
        "python" => [.. Librdkafka(static (name, value) => $"config[\"{name}\"] = \"{value}\""), $"# {Session}"],

        // Its consumers need a request timeout above their session timeout of 10 s. The backoff has the same reason as Java's.
        "kafka-python" =>
        [
            "config.update(request_timeout_ms=12000, reconnect_backoff_ms=6000, reconnect_backoff_max_ms=6000)",
            "import socket",
            "if hasattr(socket, \"TCP_USER_TIMEOUT\"):  # otherwise an attempt to connect can take minutes",
            "    config[\"socket_options\"] = [(socket.SOL_TCP, socket.TCP_NODELAY, 1), (socket.SOL_TCP, socket.TCP_USER_TIMEOUT, 3000)]",
        ],
        "kafkajs" => ["  requestTimeout: 12000,"],

        // The timeout of a write or a fetch is the overhead plus the request's own wait.
        "go" =>
        [
            "    kgo.DialTimeout(2*time.Second),", "    kgo.RequestTimeoutOverhead(4*time.Second),",
            "    kgo.ProduceRequestTimeout(2*time.Second),", "    kgo.FetchMaxWait(time.Second),", "    kgo.MetadataMinAge(time.Second),",
        ],

        // By default, a record fails after 300 ms of retries. ReadTimeout also limits JoinGroup, which can wait for a session of 10 s.
        _ =>
        [
            "config.Net.DialTimeout, config.Net.ReadTimeout, config.Net.WriteTimeout = 2*time.Second, 12*time.Second, 12*time.Second",
            "config.Producer.Retry.Max, config.Producer.Retry.Backoff = 1200, 250*time.Millisecond",
            "config.Metadata.Retry.Max = 100 // a record fails when these run out",
            "config.Consumer.Group.Heartbeat.Interval = time.Second",
            "config.Consumer.Group.Rebalance.Retry.Backoff = 250 * time.Millisecond",
        ],
    };

    /// <summary>
    /// The lines for a client without a standby, which may learn one from its metadata later. Java would forget that one five minutes after
    /// the loss of its region. It still returns to its bootstrap servers when it can connect to no broker. librdkafka gets no such line,
    /// because versions before 2.11 refuse the setting.
    /// </summary>
    public static string[] OfLaterStandby(string kind) =>
        kind == "java" ? [$"metadata.recovery.rebootstrap.trigger.ms={int.MaxValue}"] : [];

    /// <summary>The lines that follow <see cref="ProducerSettings"/>.</summary>
    public static string[] OfProducer(string kind) =>
        kind == "kafka-python" ? ["producer_config.update(request_timeout_ms=5000, delivery_timeout_ms=300000)"] : [];

    private static IEnumerable<string> Librdkafka(Func<string, string, string> line) =>
        Of("librdkafka").SkipLast(1).Select(static setting => setting.Split('=')).Select(pair => line(pair[0], pair[1]));
}

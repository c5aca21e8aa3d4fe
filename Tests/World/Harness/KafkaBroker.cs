namespace Tests.World.Harness;

/// <summary>A cluster of Apache Kafka with one broker, whose log cleaner looks for work five times a second.</summary>
internal sealed class KafkaBroker : IAsyncDisposable
{
    // The cleaner clears its whole buffer for each log that it compacts. With the default of 128 MB, that takes most of a processor.
    private static readonly string[] Settings = ["log.cleaner.backoff.ms=200", "log.cleaner.dedupe.buffer.size=4194304"];

    private readonly string _script = RealParts.SharedFile("peers/kafka/bin/cluster");
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-kafka-").FullName;
    private readonly int _port = Ports.Block(3);
    private bool _isFormatted;

    public KafkaBroker() => RealParts.Program("java");

    public string Bootstrap => $"127.0.0.1:{_port}";

    /// <summary>Adds a listener for tokens of a <see cref="TokenIssuer"/> with the scope kafka. Sessions end with them.</summary>
    public bool TakesTokens { get; init; }

    /// <summary>
    /// A broker that starts again waits for the end of its earlier session, so that is short. Others have a long one: on a busy machine,
    /// the controller would fence the only broker.
    /// </summary>
    public bool Restarts { get; init; }

    /// <summary>Further settings, as NAME=VALUE.</summary>
    public string[] MoreSettings { get; init; } = [];

    /// <summary>The port of the listener for tokens.</summary>
    public int TokenPort => _port + 2;

    private string[] TokenSettings => !TakesTokens ? [] :
    [
        $"listeners=PLAINTEXT://{Bootstrap},CONTROLLER://127.0.0.1:{_port + 1},SASL_PLAINTEXT://127.0.0.1:{TokenPort}",
        $"advertised.listeners=PLAINTEXT://{Bootstrap},SASL_PLAINTEXT://127.0.0.1:{TokenPort}",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=OAUTHBEARER",
        "connections.max.reauth.ms=3600000",
        "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule "
            + "required unsecuredLoginStringClaim_sub=broker unsecuredValidatorRequiredScope=kafka;",
    ];

    /// <summary>Starts the broker, with its data if it has run before.</summary>
    public async Task StartAsync()
    {
        string[] session = [$"broker.session.timeout.ms={(Restarts ? 9_000 : 300_000)}", "broker.heartbeat.interval.ms=1000"];
        var options = KafkaScript.Set([.. Settings, .. session, .. TokenSettings, .. MoreSettings]);
        await (_isFormatted ? KafkaScript.StartAsync(_folder, 1) : KafkaScript.UpAsync(_folder, _port, 1, options));
        _isFormatted = true;
    }

    public Task KillAsync() => Run.AsyncOk(_script, ["down", _folder]);

    /// <summary>Copies the disk for <see cref="RestoreDiskAsync"/>. The copy of a running broker is like its disk after a crash.</summary>
    public Task SaveDiskAsync() => Run.AsyncOk("cp", ["-a", _folder, $"{_folder}.saved"]);

    public Task RestoreDiskAsync()
    {
        Directory.Delete(_folder, recursive: true);
        return Run.AsyncOk("mv", [$"{_folder}.saved", _folder]);
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Directory.Delete(_folder, recursive: true);
    }
}

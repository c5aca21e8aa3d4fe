using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Federation.Cli.Schemas;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli.Clusters;

/// <summary>
/// Reads the TLS and SASL settings from a Kafka client's properties file, with the names of the Java client or of librdkafka. The files that it names are read here, so the
/// region's machines do not need them.
/// </summary>
internal sealed partial class ClientProperties
{
    /// <summary>Precedes the name of an option in sasl.jaas.config.</summary>
    public const string Jaas = "sasl.jaas.config: ";

    private readonly Dictionary<string, string> _values;
    private readonly HashSet<string> _used = ["ssl.truststore.type", "ssl.keystore.type", "ssl.truststore.password", "ssl.keystore.password", "ssl.key.password"];

    /// <summary>The options in sasl.jaas.config become settings of their own, so that unused ones are reported too.</summary>
    private ClientProperties(Dictionary<string, string> values)
    {
        _values = values;
        foreach (var groups in JaasOption().Matches(values.GetValueOrDefault("sasl.jaas.config", "")).Select(static one => one.Groups))
        {
            values[Jaas + groups[1].Value] = Escaped().Replace($"{groups[2]}{groups[3]}{groups[4]}", "$1");
        }
    }

    /// <summary>The names of all settings.</summary>
    public IEnumerable<string> Names => _values.Keys;

    /// <summary>Throws <see cref="CliException"/> if the file, or one that it names, cannot be used.</summary>
    /// <param name="warn">Gets the settings for TLS and SASL that have no effect.</param>
    public static AddClusterBody Read(string path, Action<string> warn)
    {
        try
        {
            var properties = new ClientProperties(PropertiesText.Parse(FileText.Decode(BytesOf(path), path)));
            var body = properties.Read();
            foreach (var name in properties._values.Keys.Except(properties._used).Where(static name => name.Split('.')[0] is "ssl" or "sasl" or "security"))
            {
                warn($"{path}: {name} has no effect{(name == "ssl.endpoint.identification.algorithm" ? ": the brokers' certificates must have their host names" : "")}");
            }

            return body;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or CryptographicException or ArgumentException)
        {
            throw new CliException($"{path}: {e.Message}", ExitCode.Usage);
        }
    }

    /// <summary>The addresses in a list with commas, without the protocol that Kafka's clients accept before each; null without a list.</summary>
    public static string[]? Addresses(string? text) => text?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
        .Select(static address => address.Split("://", 2)[^1]).ToArray();

    private static byte[] BytesOf(string path)
    {
        using var file = File.OpenRead(path);
        var bytes = new byte[Limits.MaxControlEntryBytes];
        var length = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        return length < bytes.Length ? bytes[..length] : throw new InvalidDataException($"{path} is larger than {Limits.MaxControlEntryBytes} bytes");
    }

    /// <summary>Writes the PEM blocks with some labels again, with line breaks. Values in a properties file have lost theirs.</summary>
    public static string? Blocks(string? pem, string label)
    {
        var blocks = PemBlock().Matches(pem ?? "").Where(block => block.Groups[1].Value.EndsWith(label, StringComparison.Ordinal))
            .Select(static block => $"-----BEGIN {block.Groups[1]}-----\n{block.Groups[2].Value.Trim()}\n-----END {block.Groups[1]}-----\n");
        return pem is null ? null : string.Concat(blocks) is { Length: > 0 } text ? text : throw new InvalidDataException($"a {label.ToLowerInvariant()} in PEM format is missing");
    }

    private static string KeyOf(X509Certificate2 certificate)
    {
        using var key = (AsymmetricAlgorithm?)certificate.GetRSAPrivateKey() ?? certificate.GetECDsaPrivateKey() ?? throw new InvalidDataException("the key is neither RSA nor ECDSA");
        return key.ExportPkcs8PrivateKeyPem();
    }

    [GeneratedRegex("-----BEGIN ([A-Z ]+)-----([^-]*)-----END [A-Z ]+-----", RegexOptions.NonBacktracking)]
    private static partial Regex PemBlock();

    [GeneratedRegex("""([\w.]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s;"']+))""", RegexOptions.NonBacktracking)]
    private static partial Regex JaasOption();

    [GeneratedRegex(@"\\(.)", RegexOptions.NonBacktracking)]
    private static partial Regex Escaped();

    private AddClusterBody Read()
    {
        var protocol = Value("security.protocol")?.ToUpperInvariant();
        var body = new AddClusterBody { SecurityProtocol = protocol, Bootstrap = Addresses(Value("bootstrap.servers")) };
        if (protocol?.StartsWith("SASL", StringComparison.Ordinal) == true)
        {
            body = SaslProperties.Read(this, body);
        }

        if (protocol?.EndsWith("SSL", StringComparison.Ordinal) != true)
        {
            return body;
        }

        var authority = Value("ssl.truststore.certificates") ?? Value("ssl.ca.pem") ?? Store("ssl.ca.location", null) ?? Store("ssl.truststore.location", "ssl.truststore.password");
        var store = Store("ssl.keystore.location", "ssl.keystore.password");
        var certificate = Blocks(Value("ssl.keystore.certificate.chain") ?? Value("ssl.certificate.pem") ?? Store("ssl.certificate.location", null) ?? store, "CERTIFICATE");
        var key = Blocks(Value("ssl.keystore.key") ?? Value("ssl.key.pem") ?? Store("ssl.key.location", null) ?? store, "PRIVATE KEY");
        if (certificate is not null && key?.Contains("ENCRYPTED PRIVATE KEY", StringComparison.Ordinal) == true)
        {
            using var own = X509Certificate2.CreateFromEncryptedPem(certificate, key, Value("ssl.key.password") ?? throw new InvalidDataException("the key is encrypted, and needs ssl.key.password"));
            key = KeyOf(own);
        }

        return body with { Authority = Blocks(authority, "CERTIFICATE"), Certificate = certificate, Key = key };
    }

    /// <summary>A setting, which then counts as used; null if it is missing or empty.</summary>
    public string? Value(string name)
    {
        _used.Add(name);
        return _values.GetValueOrDefault(name) is { Length: > 0 } value ? value : null;
    }

    /// <summary>The file that a setting names, as PEM; null without the setting. In a PKCS #12 file, the certificate with a key comes first.</summary>
    public string? Store(string setting, string? passwordSetting)
    {
        if (Value(setting) is not { } path)
        {
            return null;
        }

        var bytes = BytesOf(path);
        if (bytes is [0xFE, 0xED, 0xFE, 0xED, ..])
        {
            throw new InvalidDataException($"{path} is a JKS file. Convert it: keytool -importkeystore -srckeystore {path} -destkeystore NEW.p12 -deststoretype PKCS12");
        }

        if (bytes.AsSpan().IndexOf("-----BEGIN "u8) >= 0 || passwordSetting is null)
        {
            return FileText.Decode(bytes, path);
        }

        var all = X509CertificateLoader.LoadPkcs12Collection(bytes, Value(passwordSetting), X509KeyStorageFlags.Exportable);
        return string.Join('\n', all.OrderByDescending(static one => one.HasPrivateKey).Select(static one => one.ExportCertificatePem()).Concat(all.Where(static one => one.HasPrivateKey).Take(1).Select(KeyOf)));
    }
}

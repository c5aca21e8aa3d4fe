using System.Security.Cryptography;
using System.Text;
using Kernel;

namespace Federation.Core.Clusters;

/// <summary>How a region's processes sign in at the brokers of a further cluster. The ledger has it encrypted with the federation's secret. Immutable.</summary>
public sealed record ClusterCredentials
{
    /// <summary>For brokers that ask for nothing.</summary>
    public static readonly ClusterCredentials None = new();

    private const byte Format = 1;

    /// <summary>Only for credentials with <see cref="Tokens"/>.</summary>
    private const byte TokenFormat = 2;

    /// <summary>Whether the brokers' listener has TLS.</summary>
    public bool IsEncrypted { get; init; }

    /// <summary>The brokers accept only machines of the federation, so each process uses its machine's certificate.</summary>
    public bool IsForMachines { get; init; }

    /// <summary>The CA certificates that sign the brokers' certificates, as PEM; null: those that the operating system trusts.</summary>
    public string? Authority { get; init; }

    /// <summary>The client certificate with its chain, as PEM; null if the brokers ask for none.</summary>
    public string? Certificate { get; init; }

    /// <summary>The key of <see cref="Certificate"/>, as PEM.</summary>
    public string? Key { get; init; }

    /// <summary>The SASL mechanism; null if the brokers ask for no password.</summary>
    public string? Mechanism { get; init; }

    public string? User { get; init; }

    public string? Password { get; init; }

    /// <summary>Where tokens come from; null for a mechanism without them.</summary>
    public TokenSettings? Tokens { get; init; }

    /// <summary>The value of Kafka's security.protocol.</summary>
    public string SecurityProtocol =>
        (User is null && Tokens is null ? "" : "SASL_") + (IsEncrypted || IsForMachines ? "SSL" : "PLAINTEXT");

    /// <summary>Whether a text of <see cref="Encrypt"/> has <see cref="Tokens"/>. That needs no secret.</summary>
    public static bool HasTokens(string? text)
    {
        Span<byte> first = stackalloc byte[3];
        return text?.Length >= 4 && Convert.TryFromBase64Chars(text.AsSpan(0, 4), first, out _) && first[0] == TokenFormat;
    }

    /// <summary>Reads what <see cref="Encrypt"/> has returned. Throws <see cref="InvalidDataException"/> if it is damaged, or for another secret or cluster.</summary>
    public static ClusterCredentials Decrypt(string? text, ReadOnlySpan<byte> secret, string cluster)
    {
        if (text is null)
        {
            return None;
        }

        try
        {
            var bytes = Convert.FromBase64String(text);
            if (bytes is not [Format or TokenFormat, ..])
            {
                throw new FormatException("they have an unknown format");
            }

            var plain = Envelope.Open(KeyOf(secret, cluster, "key"), bytes.AsSpan(1));
            using var reader = new BinaryReader(new MemoryStream(plain));
            string? Text() => reader.ReadBoolean() ? reader.ReadString() : null;
            var credentials = new ClusterCredentials
            {
                IsEncrypted = reader.ReadBoolean(), IsForMachines = reader.ReadBoolean(),
                Authority = Text(), Certificate = Text(), Key = Text(), Mechanism = Text(), User = Text(), Password = Text(),
            };
            var tokens = new Dictionary<string, string>();
            while (reader.BaseStream.Position < plain.Length)
            {
                tokens[reader.ReadString()] = reader.ReadString();
            }

            return tokens.Count == 0 ? credentials : credentials with { Tokens = TokenSettings.Read(tokens.GetValueOrDefault) };
        }
        catch (Exception e) when (e is FormatException or CryptographicException or IOException)
        {
            throw new InvalidDataException($"the credentials of cluster {cluster} cannot be decrypted: {e.Message}", e);
        }
    }

    /// <summary>The text for the ledger; null for <see cref="None"/>. Equal credentials give equal text, because the nonce is derived from them.</summary>
    /// <param name="secret">The federation's secret.</param>
    /// <param name="cluster">The cluster's name. Each cluster has a key of its own.</param>
    public string? Encrypt(ReadOnlySpan<byte> secret, string cluster)
    {
        if (this == None)
        {
            return null;
        }

        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        writer.Write(IsEncrypted);
        writer.Write(IsForMachines);
        foreach (var text in new[] { Authority, Certificate, Key, Mechanism, User, Password })
        {
            writer.Write(text is not null);
            if (text is not null)
            {
                writer.Write(text);
            }
        }

        foreach (var (name, value) in Tokens?.ToDictionary() ?? [])
        {
            writer.Write(name);
            writer.Write(value);
        }

        var plain = stream.ToArray();
        var nonce = HMACSHA256.HashData(KeyOf(secret, cluster, "nonce"), plain).AsSpan(0, Envelope.NonceBytes);
        byte[] bytes = [Tokens is null ? Format : TokenFormat, .. Envelope.Seal(KeyOf(secret, cluster, "key"), nonce, plain)];
        return Convert.ToBase64String(bytes);
    }

    /// <summary>Without the password and the key, which a record would print.</summary>
    public override string ToString() => $"{SecurityProtocol}, user {User ?? "none"}";

    private static byte[] KeyOf(ReadOnlySpan<byte> secret, string cluster, string use) => HMACSHA256.HashData(secret, Encoding.UTF8.GetBytes($"cluster-credentials/{use}/{cluster}"));
}

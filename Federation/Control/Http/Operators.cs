using System.Collections.Frozen;
using System.Security.Cryptography;
using System.Text;
using Kernel.Ids;
using Protocol.Transport;

namespace Federation.Control.Http;

/// <summary>What an operator may do with the control API.</summary>
public enum OperatorRole
{
    /// <summary>Read.</summary>
    Viewer,

    /// <summary>Read and change.</summary>
    Admin,
}

/// <summary>A person or program that may use the control API.</summary>
public sealed record Operator(string Name, OperatorRole Role)
{
    /// <summary>The only tenants that the operator manages, sorted; null for an operator of the whole federation.</summary>
    public IReadOnlyList<string>? Tenants { get; init; }
}

/// <summary>
/// The operators and the hashes of their tokens and certificates. The file has one line per operator: name, role, and the SHA-256 of the token or of the certificate in
/// hexadecimal, as `fed operator` writes it. For an operator of tenants, their names follow, separated by commas. A changed file takes effect with the next request.
/// A plain hash is enough, because tokens are random and cannot be guessed. Thread-safe.
/// </summary>
public sealed class Operators
{
    private const int MaxFileBytes = 1024 * 1024;
    private readonly string? _path;
    private readonly string? _adminHash;
    private readonly Lock _gate = new();
    private (string State, FrozenDictionary<string, Operator> ByHash) _loaded;

    /// <param name="path">The file; null for none.</param>
    /// <param name="adminToken">The token of an operator named admin, from the environment; null for none.</param>
    public Operators(string? path, string? adminToken)
    {
        // HTTP drops spaces around a token.
        (_path, _adminHash) = (path, adminToken is null ? null : HashOf(adminToken.Trim()));
        _loaded = path is null ? ("", FrozenDictionary<string, Operator>.Empty) : (FileState.Of(path), Read(path));
    }

    /// <summary>Whether some operator manages only named tenants.</summary>
    public bool HasTenantOperators => Newest().Values.Any(static known => known.Tenants is not null);

    /// <summary>A token's hash, as the file has it.</summary>
    public static string HashOf(string token) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(token)));

    /// <summary>The operator who has a token; null if unknown. It looks up the token's hash, so response times reveal nothing about other tokens.</summary>
    public Operator? Find(string token)
    {
        var hash = HashOf(token);
        return hash == _adminHash ? new("admin", OperatorRole.Admin) : Newest().GetValueOrDefault(hash);
    }

    /// <summary>
    /// Finds the operator of a client certificate; null if the file does not list the certificate. Clients cannot sign in by sending the certificate as a token: tokens are text,
    /// and a certificate's bytes are not.
    /// </summary>
    /// <param name="fingerprint">The certificate's SHA-256, in lower-case hexadecimal.</param>
    public Operator? FindCertificate(string fingerprint) => Newest().GetValueOrDefault(fingerprint);

    private FrozenDictionary<string, Operator> Newest()
    {
        lock (_gate)
        {
            if (_path is not null && FileState.Of(_path) is var state && state != _loaded.State)
            {
                try
                {
                    _loaded = (state, Read(_path));
                }
                catch (InvalidDataException)
                {
                    // The file may be partly written. Until it is valid, the operators that were read last remain in use.
                }
            }

            return _loaded.ByHash;
        }
    }

    /// <summary>Throws <see cref="InvalidDataException"/> naming the line that is wrong.</summary>
    private static FrozenDictionary<string, Operator> Read(string path)
    {
        try
        {
            if (new FileInfo(path).Length > MaxFileBytes)
            {
                throw new InvalidDataException($"{path} is larger than {MaxFileBytes} bytes");
            }

            var operators = new Dictionary<string, Operator>(StringComparer.Ordinal);
            var number = 0;
            foreach (var line in File.ReadLines(path))
            {
                number++;
                var parts = line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
                if (parts.Length == 0 || parts[0].StartsWith('#'))
                {
                    continue;
                }

                var tenants = parts.Length > 3 ? string.Join(',', parts[3..]).Split(',', StringSplitOptions.RemoveEmptyEntries) : null;
                if (parts is not [_, "viewer" or "admin", { Length: 64 }, ..] || tenants is [] || tenants?.All(TenantId.IsLegal) == false)
                {
                    throw new InvalidDataException($"{path}:{number}: expected `name viewer|admin hash`, and optionally `tenant,tenant`, as `fed operator` writes it");
                }

                operators[parts[2].ToLowerInvariant()] = new(parts[0], parts[1] == "admin" ? OperatorRole.Admin : OperatorRole.Viewer)
                {
                    Tenants = tenants?.Distinct().Order(StringComparer.Ordinal).ToArray(),
                };
            }

            return operators.ToFrozenDictionary(StringComparer.Ordinal);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"{path} cannot be read: {e.Message}", e);
        }
    }
}

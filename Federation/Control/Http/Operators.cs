using System.Collections.Frozen;
using System.Security.Cryptography;
using System.Text;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Authentication;
using Hosting;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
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

    /// <summary>The hash of the operator's token or certificate; null unless <see cref="Operators"/> has found the operator.</summary>
    internal string? Hash { get; init; }

    /// <summary>Replaces the tenants as the file writes them by their names, without those whose name another tenant has.</summary>
    internal Operator Among(TenantDirectory tenants) => Tenants is null ? this : this with
    {
        Tenants =
        [
            .. Tenants.Select(NumberedTenant.Parse).OfType<NumberedTenant>().Where(tenant => tenant == tenants.Latest(tenant.Name))
                .Select(static tenant => tenant.Name).Distinct().Order(StringComparer.Ordinal),
        ],
    };
}

/// <summary>
/// The operators and the hashes of their tokens and certificates. The file has one line per operator: name, role, and the SHA-256 of the token or of the certificate in
/// hexadecimal, as `fed operator` writes it. For an operator of tenants, their names follow, separated by commas, each a
/// <see cref="NumberedTenant"/>. A changed file takes effect with the next request.
/// A line with a mistake then admits no operator, and the other lines count. A file that stays unreadable admits none.
/// A plain hash is enough, because tokens are random and cannot be guessed. Thread-safe.
/// </summary>
public sealed partial class Operators
{
    private const int MaxFileBytes = 1024 * 1024;
    private const int MaxNamedLines = 20;
    private readonly string? _path;
    private readonly string? _adminHash;
    private readonly Lock _gate = new();
    private readonly ILogger _log;
    private readonly Clock _clock;
    private Content _content = Content.Empty;

    // The file's state when it was read; null while it cannot be read.
    private string? _state;
    private Instant _readableAt;

    /// <summary>Throws <see cref="InvalidDataException"/> if the file cannot be read, or has a mistake.</summary>
    /// <param name="path">The file; null for none.</param>
    /// <param name="adminToken">The token of an operator named admin, from the environment; null for none.</param>
    public Operators(string? path, string? adminToken)
        : this(path, adminToken, NullLogger.Instance, Clock.System)
    {
    }

    /// <summary>The same with a log for the mistakes of a changed file.</summary>
    public Operators(string? path, string? adminToken, ILogger log, Clock clock)
    {
        // HTTP drops spaces around a token.
        (_path, _adminHash, _log, _clock) = (path, adminToken is null ? null : HashOf(adminToken.Trim()), log, clock);
        if (path is not null)
        {
            (_state, _content, _readableAt) = (FileState.Of(path), Read(path), clock.Monotonic);
        }

        if (_content.Problem is { } mistake)
        {
            throw new InvalidDataException(mistake);
        }
    }

    /// <summary>What is wrong with the file; null if all of it is in use.</summary>
    public string? Problem => Newest().Problem;

    /// <summary>A token's hash, as the file has it.</summary>
    public static string HashOf(string token) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(token)));

    /// <summary>The operator who has a token; null if unknown. It looks up the token's hash, so response times reveal nothing about other tokens.</summary>
    public Operator? Find(string token) => FindHash(HashOf(token));

    /// <summary>
    /// Finds the operator of a client certificate; null if the file does not list the certificate. Clients cannot sign in by sending the certificate as a token: tokens are text,
    /// and a certificate's bytes are not.
    /// </summary>
    /// <param name="fingerprint">The certificate's SHA-256, in lower-case hexadecimal.</param>
    public Operator? FindCertificate(string fingerprint) => Newest().ByHash.GetValueOrDefault(fingerprint);

    /// <summary>Whether the token or certificate to which a pass was issued could still get that pass.</summary>
    internal bool Backs(RecordPass pass, TenantDirectory tenants)
    {
        if (pass.OperatorHash is null || FindHash(pass.OperatorHash)?.Among(tenants) is not { } who)
        {
            return false;
        }

        var isAdmin = who.Role == OperatorRole.Admin;
        return who.Tenants is null ? isAdmin : who.Tenants.Contains(pass.Tenant) && (isAdmin || !pass.MayWrite);
    }

    private Operator? FindHash(string hash) =>
        hash == _adminHash ? new("admin", OperatorRole.Admin) { Hash = hash } : Newest().ByHash.GetValueOrDefault(hash);

    private Content Newest()
    {
        lock (_gate)
        {
            var before = _content;
            try
            {
                if (_path is not null && FileState.Of(_path) is var state && state != _state)
                {
                    (_content, _state) = (Read(_path), state);
                }

                _readableAt = _clock.Monotonic;
            }
            catch (InvalidDataException e)
            {
                var mayBeReplaced = (_clock.Monotonic - _readableAt).TotalMilliseconds <= Limits.UnusableFileGraceMs;
                (_content, _state) = (new((mayBeReplaced ? before : Content.Empty).ByHash, e.Message), null);
            }

            if (_content.Problem is { } problem && problem != before.Problem)
            {
                LogProblem(_log, problem);
            }

            return _content;
        }
    }

    /// <summary>Throws <see cref="InvalidDataException"/> if the file cannot be read.</summary>
    private static Content Read(string path)
    {
        try
        {
            if (new FileInfo(path).Length > MaxFileBytes)
            {
                throw new InvalidDataException($"{path} is larger than {MaxFileBytes} bytes");
            }

            var operators = new Dictionary<string, Operator>(StringComparer.Ordinal);
            var (number, wrongLines, wrongWords) = (0, new List<int>(), new List<string>());
            foreach (var line in File.ReadLines(path))
            {
                number++;
                var parts = line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
                if (parts.Length == 0 || parts[0].StartsWith('#'))
                {
                    continue;
                }

                var tenants = parts.Length > 3 ? string.Join(',', parts[3..]).Split(',', StringSplitOptions.RemoveEmptyEntries) : null;
                if (parts is not [_, "viewer" or "admin", { Length: 64 }, ..] || tenants is []
                    || tenants?.Any(static tenant => NumberedTenant.Parse(tenant) is null) == true)
                {
                    wrongLines.Add(number);
                    wrongWords.AddRange(parts);
                    continue;
                }

                operators[parts[2].ToLowerInvariant()] = new(parts[0], parts[1] == "admin" ? OperatorRole.Admin : OperatorRole.Viewer)
                {
                    Tenants = tenants?.Distinct().Order(StringComparer.Ordinal).ToArray(),
                    Hash = parts[2].ToLowerInvariant(),
                };
            }

            // A wrong line may be meant to take rights from a token that another line has too.
            wrongWords.ForEach(word => operators.Remove(word.ToLowerInvariant()));
            var problem = $"{path}:{string.Join(',', wrongLines.Take(MaxNamedLines))}: "
                + "expected `name viewer|admin hash`, and optionally `tenant,tenant`, as `fed operator` writes it";
            return new(operators.ToFrozenDictionary(StringComparer.Ordinal), wrongLines.Count > 0 ? problem : null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"{path} cannot be read: {e.Message}", e);
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "{Problem}. The operators concerned are refused until that is corrected")]
    private static partial void LogProblem(ILogger logger, string problem);

    private sealed record Content(FrozenDictionary<string, Operator> ByHash, string? Problem)
    {
        public static readonly Content Empty = new(FrozenDictionary<string, Operator>.Empty, Problem: null);
    }
}

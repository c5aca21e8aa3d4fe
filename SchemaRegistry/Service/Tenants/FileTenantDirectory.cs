using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Kernel;

namespace SchemaRegistry.Service.Tenants;

/// <summary>
/// Tenants, credentials and rights from a JSON file, read once. A request's tenant is the one in its path, else the one its host name belongs
/// to, else the one its credentials belong to; credentials of one tenant are worth nothing at another. Which tenants exist is told to nobody.
/// </summary>
/// <example>
/// <code>
/// { "tenants": [ { "name": "acme", "hosts": ["registry.acme.example"],
///     "users": [ { "name": "alice", "password": "sha256$SALT$HASH", "permissions": [ { "operations": ["*"], "subjects": ["orders-*"] } ] } ],
///     "tokens": [ { "sha256": "HEX", "permissions": [ { "operations": ["SUBJECT_READ"], "subjects": ["*"] } ] } ],
///     "anonymous": [ ] } ] }
/// </code>
/// </example>
public sealed class FileTenantDirectory : ITenantDirectory
{
    private readonly Dictionary<string, TenantEntry> _byName = new(StringComparer.Ordinal);
    private readonly Dictionary<string, TenantEntry> _byHost = new(StringComparer.OrdinalIgnoreCase);

    private FileTenantDirectory()
    {
    }

    /// <inheritdoc />
    public IReadOnlyCollection<string> Names => _byName.Keys;

    /// <summary>Reads a file. Throws <see cref="InvalidDataException"/> saying what is wrong, or <see cref="IOException"/>.</summary>
    public static FileTenantDirectory Load(string path) => Parse(File.ReadAllBytes(path));

    /// <summary>Reads a file's content. Throws <see cref="InvalidDataException"/> saying what is wrong.</summary>
    public static FileTenantDirectory Parse(ReadOnlyMemory<byte> content)
    {
        var mistakes = new List<string>();
        var directory = Parse(content, mistakes);
        return mistakes is [var first, ..] ? throw new InvalidDataException(first) : directory;
    }

    /// <summary>A directory with the same tenants, which admits no request.</summary>
    internal FileTenantDirectory Closed() => new FileTenantDirectory().KeepNamesOf(this);

    /// <summary>Adds the missing tenants of an earlier directory, without credentials. A mistake must not remove a tenant.</summary>
    internal FileTenantDirectory KeepNamesOf(FileTenantDirectory earlier)
    {
        foreach (var entry in earlier._byName.Values.Where(entry => !_byName.ContainsKey(entry.Name)))
        {
            var closed = _byName[entry.Name] = entry.Closed();
            entry.Hosts.ToList().ForEach(host => _byHost.TryAdd(host, closed));
        }

        return this;
    }

    /// <summary>Leaves out the entries that have mistakes. Throws <see cref="InvalidDataException"/> if the whole is unusable.</summary>
    internal static FileTenantDirectory Parse(ReadOnlyMemory<byte> content, List<string> mistakes)
    {
        var directory = new FileTenantDirectory();
        try
        {
            using var json = JsonDocument.Parse(Kernel.Utf8Text.WithoutMark(content));
            var tenants = new TenantsFileNode(json.RootElement, "").RequiredList("tenants");
            TenantsFileNode.ReadEach(tenants, mistakes, tenant => directory.Add(TenantEntry.Read(tenant, mistakes)));
        }
        catch (JsonException bad)
        {
            throw new InvalidDataException($"it is not JSON: {JsonProblem.Of(bad)}", bad);
        }
        catch (InvalidOperationException bad)
        {
            // A text that ends amid a character is found when it is read.
            throw new InvalidDataException("a text in it is no Unicode", bad);
        }

        return directory;
    }

    /// <inheritdoc />
    public TenantAnswer Find(TenantQuestion question)
    {
        if (_byHost.GetValueOrDefault(question.Host) is { } byHost)
        {
            // At another tenant's host the answer is the one for a tenant that does not exist, whatever the credentials.
            var answer = question.PathTenant is null || question.PathTenant == byHost.Name ? Enter(byHost, question.Authorization) : TenantAnswer.Unauthorized;
            return answer with { Tenant = byHost.Name };
        }

        if (question.PathTenant is { } name)
        {
            return _byName.TryGetValue(name, out var tenant) ? Enter(tenant, question.Authorization) : TenantAnswer.Unauthorized;
        }

        foreach (var tenant in _byName.Values)
        {
            if (question.Authorization is not null && tenant.RightsOf(question.Authorization) is { } rights)
            {
                return new(200, tenant.Name, rights);
            }
        }

        return TenantAnswer.Unauthorized;
    }

    /// <summary>A name or a host that two entries claim admits no request.</summary>
    private void Add(TenantEntry entry)
    {
        if (!_byName.TryAdd(entry.Name, entry))
        {
            var closed = _byName[entry.Name] = _byName[entry.Name].Closed();
            closed.Hosts.ToList().ForEach(host => _byHost[host] = closed);
            throw new InvalidDataException($"tenant {entry.Name} is there twice");
        }

        var disputed = entry.Hosts.Where(host => !_byHost.TryAdd(host, entry)).ToList();
        disputed.ForEach(host => _byHost[host] = _byHost[host].Closed());
        if (disputed is [var first, ..])
        {
            throw new InvalidDataException($"host {first} belongs to two tenants");
        }
    }

    private static TenantAnswer Enter(TenantEntry tenant, string? authorization)
    {
        var rights = string.IsNullOrEmpty(authorization) ? tenant.Anonymous : tenant.RightsOf(authorization);
        return rights is null ? TenantAnswer.Unauthorized : new(200, tenant.Name, rights);
    }

    /// <summary>What is stored of a secret: salted SHA-256. Fit for keys that were made, not for passwords that people choose.</summary>
    public static string Hash(string secret)
    {
        var salt = RandomNumberGenerator.GetBytes(16);
        return $"sha256${Convert.ToBase64String(salt)}${Convert.ToBase64String(SHA256.HashData([.. salt, .. Encoding.UTF8.GetBytes(secret)]))}";
    }
}

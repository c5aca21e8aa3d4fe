using Federation.Control.Ledger;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Authentication;
using Federation.Core.Tenancy.Policies;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants;

/// <summary>The result of a request about a tenant: the value, or the error with its message.</summary>
public readonly record struct TenantOutcome<T>(FederationError Error, string? Message, T? Value)
    where T : class;

/// <summary>Manages tenants and credentials in the control ledger. Thread-safe.</summary>
public sealed class TenantAdmin(IControlLedger ledger, Func<IReadOnlyList<RegionAddresses>> regions, Clock clock)
{
    private static readonly TimeSpan DefaultOverlap = TimeSpan.FromDays(1);

    /// <summary>The ledger that holds the tenants.</summary>
    public IControlLedger Ledger => ledger;

    /// <summary>The source of times.</summary>
    internal Clock Clock => clock;

    /// <summary>All tenants that were not deleted, by name.</summary>
    public TenantResource[] All()
    {
        var image = ledger.Image;
        var topics = image.Topics.Values.CountBy(static topic => topic.Tenant).ToDictionary();
        return [.. image.Tenants.Tenants.Values.Where(static t => t.State != TenantState.Deleted).Select(t => Describe(t, topics.GetValueOrDefault(t.Id)))];
    }

    /// <summary>One tenant, or null.</summary>
    public TenantResource? Find(string name)
    {
        var image = ledger.Image;
        return image.Tenants.Find(name) is { State: not TenantState.Deleted } tenant ? Describe(tenant, image.Topics.Values.Count(topic => topic.Tenant == tenant.Id)) : null;
    }

    /// <summary>Who used a tenant, and when.</summary>
    public TenantUsesResource UsesOf(string tenant)
    {
        var image = ledger.Image;
        var reads = UseRules.DaysOf(image, tenant, UseKind.Read);
        var writes = UseRules.DaysOf(image, tenant, UseKind.Write);
        var others = UseRules.DaysOf(image, tenant, UseKind.Other);
        var principals = reads.Keys.Union(writes.Keys).Union(others.Keys).Select(name =>
        {
            var (read, write) = (DateOf(reads, name), DateOf(writes, name));
            return new PrincipalUseResource(name, new[] { read, write, DateOf(others, name) }.Max()!.Value, read, write);
        });
        var groups = UseRules.DaysOf(image, tenant, UseKind.Commit).Select(static group => new GroupUseResource(group.Key, DateOf(group.Value)));
        return new(
            [.. principals.OrderByDescending(static use => use.LastUsed).ThenBy(static use => use.Principal, StringComparer.Ordinal)],
            [.. groups.OrderByDescending(static use => use.LastCommit).ThenBy(static use => use.Group, StringComparer.Ordinal)]);
    }

    /// <summary>Executes a command about a tenant. Returns the tenant after the command; for a deletion, the tenant before it.</summary>
    public async Task<TenantOutcome<TenantResource>> ExecuteAsync(FederationCommand.OfTenant command, CancellationToken cancel)
    {
        var before = Find(command.Tenant);
        var reply = await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        return new(reply.Error, reply.Message, reply.Error == FederationError.None ? Find(command.Tenant) ?? before : null);
    }

    /// <summary>Adds a credential with a new password.</summary>
    public async Task<TenantOutcome<IssuedCredential>> CreateCredentialAsync(string tenant, string name, string? principal, CancellationToken cancel)
    {
        var password = GeneratedPassword.New();
        var command = new FederationCommand.CreateCredential(tenant, name, principal ?? name, GeneratedPassword.Derive(password));
        var reply = await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        return reply.Error == FederationError.None ? new(reply.Error, null, Issue(tenant, name, command.Principal, password)) : new(reply.Error, reply.Message, null);
    }

    /// <summary>Gives a credential a new password; the previous one still works for a time.</summary>
    /// <param name="endsPrevious">See <see cref="FederationCommand.RotateCredential.EndsPrevious"/>.</param>
    public async Task<TenantOutcome<IssuedCredential>> RotateCredentialAsync(
        string tenant, string name, long? overlapSeconds, bool endsPrevious, CancellationToken cancel)
    {
        var password = GeneratedPassword.New();
        var before = ledger.Image.Tenants.Find(tenant)?.Credentials.GetValueOrDefault(name);
        var overlapMs = overlapSeconds is { } seconds ? Math.Clamp(seconds, -1, long.MaxValue / 1000) * 1000 : (long)DefaultOverlap.TotalMilliseconds;
        var command = new FederationCommand.RotateCredential(tenant, name, GeneratedPassword.Derive(password, before?.Secrets), overlapMs)
        {
            EndsPrevious = endsPrevious,
        };
        var reply = await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        return reply.Error == FederationError.None
            ? new(reply.Error, null, Issue(tenant, name, before?.Principal ?? name, password))
            : new(reply.Error, reply.Message, null);
    }

    /// <summary>A credential with the standby that its principal has got since it was issued.</summary>
    internal IssuedCredential WithStandby(IssuedCredential credential) =>
        ledger.Image.Tenants.Find(credential.Tenant)?.Clients?.Routes.StandbyOf(credential.Principal) is not { IsRetired: false } rule
        ? credential
        : credential with
        {
            Standby = new(rule.Region, rule.Standby),
            DefaultRegion = credential.Bootstrap.ContainsKey(rule.Region) ? rule.Region : credential.DefaultRegion,
        };

    private static DateOnly? DateOf(IReadOnlyDictionary<string, int> days, string name) => days.TryGetValue(name, out var day) ? DateOf(day) : null;

    /// <param name="day">In days since the Unix epoch.</param>
    private static DateOnly DateOf(int day) => DateOnly.FromDateTime(DateTime.UnixEpoch).AddDays(day);

    private IssuedCredential Issue(string tenant, string name, string principal, string password)
    {
        var allowed = ledger.Image.Tenants.Find(tenant)?.Regions ?? [];
        var reachable = regions().Where(r => r.SignIn is not null && (allowed.IsEmpty || allowed.Contains(r.Region.Name))).ToList();
        var authorities = reachable.Select(r => r.SignIn!.Ca).OfType<string>().Distinct().ToList();
        return WithStandby(new()
        {
            Tenant = tenant,
            Name = name,
            Principal = principal,
            Bootstrap = reachable.ToDictionary(r => r.Region.Name, r => r.SignIn!.Bootstrap),
            DefaultRegion = (reachable.Find(r => DataRegions.Allow(ledger.Image.Tenants.Find(tenant), r.Region.Name))
                ?? reachable.FirstOrDefault())?.Region.Name,
            Registries = reachable.Where(static r => r.Registry is not null)
                .ToDictionary(static r => r.Region.Name, r => Onboarding.RegistryCheck.UrlOf(r with { Http = r.Https ?? r.Http }, tenant)),
            SecurityProtocol = reachable.FirstOrDefault()?.SignIn!.SecurityProtocol ?? "SASL_PLAINTEXT",
            Mechanism = SaslMechanisms.ScramSha512,
            Username = QualifiedName.Of(tenant, name),
            Password = password,
            Ca = authorities.Count > 0 ? string.Concat(authorities) : null,
        });
    }

    private TenantResource Describe(TenantAccount tenant, int topics) => new()
    {
        Name = tenant.Id.Name,
        State = tenant.State == TenantState.ReadOnly ? "read-only" : tenant.State.ToString().ToLowerInvariant(),
        Regions = [.. tenant.Regions],
        Number = tenant.Incarnation > 0 ? tenant.Incarnation + 1 : null,
        Plan = tenant.Plan,
        Clusters = TenantPlacements.Of(ledger.Image, tenant.Id) is { Count: > 0 } clusters
            ? clusters.ToDictionary(static cluster => cluster.Region.Name, static cluster => cluster.Name) : null,
        ImportedFrom = Core.Importing.ImportRules.OriginOf(ledger.Image, tenant.Id.Name)?.Name,
        Topics = topics,
        AclDefault = AclChanges.Text(tenant.Acls.Default),
        Credentials = [.. tenant.Credentials.Values.Select(credential => new CredentialResource
        {
            Name = credential.Name,
            Principal = credential.Principal,
            Username = credential.UserName,
            ImportedPassword = credential.Secrets.Imported switch { null => null, { Cluster: null } => "stored", _ => "cluster" },
            PreviousPasswordUntil = credential.PreviousAt(clock.WallMs) is null ? null : credential.PreviousUntil(),
        })],
    };
}

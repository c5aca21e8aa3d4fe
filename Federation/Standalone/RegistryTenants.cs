using System.Text;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Tenancy.Authentication;
using Hosting;
using Kernel.Ids;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.Tenants;

namespace Federation.Standalone;

/// <summary>
/// The tenants of the schema registries: those of the tenants file, or without a file the open development tenant, and all tenants of the federation. These use the
/// credentials with which their Kafka clients sign in, or an operator's pass. The federation's gateways can read the schemas of all its tenants, and act for their clients. Thread-safe.
/// </summary>
/// <param name="listed">The tenants of the file, or the development tenant.</param>
/// <param name="secret">The federation's secret.</param>
/// <param name="region">The region of the registry; null: tenants are not checked for the regions that they may use.</param>
internal sealed class RegistryTenants(ITenantDirectory listed, IFederationView ledger, ReadOnlyMemory<byte> secret, Clock clock, RegionId? region = null) : ITenantDirectory
{
    private const string Basic = "Basic ";

    /// <summary>The tenants of the file, or the development tenant. The registries of the others start with their first request.</summary>
    public IReadOnlyCollection<string> Names => listed.Names;

    /// <inheritdoc />
    public bool IsOpen => listed.IsOpen;

    /// <summary>The directory of <see cref="Names"/>.</summary>
    public ITenantDirectory Listed => listed;

    /// <summary>See <see cref="RecordPass.IsRevoked"/>.</summary>
    public Func<RecordPass, bool>? HasOperator { get; init; }

    /// <summary>The same tenants for the registry of a region, which accepts only those that may use the region.</summary>
    public RegistryTenants In(RegionId here) => new(listed, ledger, secret, clock, here) { HasOperator = HasOperator };

    /// <inheritdoc />
    public TenantAnswer Find(TenantQuestion question)
    {
        var tenants = ledger.Image.Tenants;
        if (question is { PathTenant: { } tenant, Authorization: { } token }
            && tenants.Find(tenant) is { State: not TenantState.Deleted } && GatewayToken.IsValid(secret.Span, tenant, token))
        {
            return new(200, tenant, GatewayRights.Instance);
        }

        if (question is { PathTenant: { } name, Authorization: { } header } && tenants.Find(name) is { } signedIn && GatewayToken.PrincipalOf(secret.Span, name, header) is { } principal)
        {
            return Admit(question, signedIn, principal);
        }

        if (RecordPass.IsIn(question.Authorization))
        {
            return RecordPass.Read(secret.Span, question.Authorization!, clock.WallMs) is { } pass && pass.Tenant == (question.PathTenant ?? pass.Tenant) && pass.AccountIn(tenants) is { } own
                && !pass.IsRevoked(ledger.Image, HasOperator)
                ? Admit(question, own, pass.Principal, pass.MayWrite)
                : TenantAnswer.Unauthorized;
        }

        // The file knows a tenant only by its name, so its users may be those of a deleted one.
        var answer = listed.Find(question);
        if (answer.Status == 200 && !IsOpen && tenants.Find(answer.Tenant) is { IsNumbered: true })
        {
            answer = TenantAnswer.Unauthorized;
        }

        if (Read(question.Authorization) is not var (user, password) || user.IndexOf('.', StringComparison.Ordinal) is not (>= 0 and var dot))
        {
            return answer;
        }

        // An open registry accepts any credential until the federation has a tenant besides the development tenant. From then on, it checks all user names with a dot.
        // If it accepted those that no tenant has, the answers would show which tenants exist.
        var account = tenants.Find(user[..dot]);
        if (account is null && (!IsOpen || tenants.Tenants.Count == 1))
        {
            return answer;
        }

        // The tenants file has this user, or this is the open development tenant, which needs no credential.
        if (answer.Status == 200 && (!IsOpen || answer.Tenant == account?.Id.Name))
        {
            return answer;
        }

        if (PasswordCheck.Find(tenants, user, password, clock.WallMs).Credential is not { } credential || account is null)
        {
            return TenantAnswer.Unauthorized;
        }

        // The host name may belong to another tenant of the file.
        var isOwn = (question.PathTenant ?? account.Id.Name) == account.Id.Name && (IsOpen || answer.Tenant.Length == 0 || answer.Tenant == account.Id.Name);
        return isOwn ? Admit(question, account, credential.Principal) : TenantAnswer.Unauthorized;
    }

    /// <summary>The rights of a principal that has proved who it is.</summary>
    private TenantAnswer Admit(TenantQuestion question, TenantAccount account, string principal, bool mayWrite = true)
    {
        if (account.State is not (TenantState.Active or TenantState.ReadOnly)
            || (region is { } here && account.WhyRefused(here) is not null))
        {
            return TenantAnswer.Unauthorized;
        }

        var client = ClientAddress.HeaderOf(secret.Span, question.Peer, question.Client);
        var rights = new TopicRights(account.Acls, Acl.UserPrefix + principal, ClientAddress.HostIn(client), mayWrite);
        return new(200, account.Id.Name, rights) { Client = client };
    }

    /// <summary>User name and password of an Authorization header; null if it has none.</summary>
    private static (string User, byte[] Password)? Read(string? authorization)
    {
        if (authorization?.StartsWith(Basic, StringComparison.OrdinalIgnoreCase) != true)
        {
            return null;
        }

        var bytes = new byte[authorization.Length];
        if (!Convert.TryFromBase64String(authorization[Basic.Length..].Trim(), bytes, out var length) || Array.IndexOf(bytes, (byte)':', 0, length) is not (>= 0 and var colon))
        {
            return null;
        }

        return (Encoding.UTF8.GetString(bytes, 0, colon), bytes[(colon + 1)..length]);
    }

    /// <summary>Gateways only read schemas.</summary>
    private sealed class GatewayRights : ITenantRights
    {
        public static readonly GatewayRights Instance = new();

        public bool AllowsAll => false;

        public bool Allows(RegistryOperation operation, SubjectName subject) => operation == RegistryOperation.SubjectRead;
    }
}

using Federation.Control.Groups;
using Federation.Control.Http;
using Microsoft.AspNetCore.Http;

namespace Federation.Control.Access;

/// <summary>The operator of one request. A route gets it as a parameter. It collects the tenants that the request is about, for the audit log.</summary>
/// <param name="isSignedIn">False if the request needs no token.</param>
internal sealed class Caller(Operator who, bool isSignedIn)
{
    private const int MaxReasonChars = 200;

    private readonly SortedSet<string> _concerned = new(StringComparer.Ordinal);
    private readonly List<(string Tenant, string What)> _changes = [];
    private ILookup<string, string>? _changesByTenant;

    public Operator Operator => who;

    public bool IsSignedIn => isSignedIn;

    /// <summary>Null unless the operator's role comes from rules for single sign-on.</summary>
    public SignOn.SignedOnOperator? SignedOn { get; init; }

    /// <summary>Whether this is an operator of the whole federation.</summary>
    public bool SeesAll => who.Tenants is null;

    /// <summary>The tenants whose operators may see the request in the audit log.</summary>
    public IReadOnlyCollection<string> Concerned => _concerned;

    /// <summary>What the request has changed for each tenant, for the audit log; empty if its path and its body say that.</summary>
    public ILookup<string, string> Changes =>
        _changesByTenant ??= _changes.ToLookup(static change => change.Tenant, static change => change.What);

    /// <summary>Why the operator sends the request, for the audit log; null if no reason was given.</summary>
    public string? Reason
    {
        get;
        set
        {
            var reason = string.IsNullOrWhiteSpace(value) ? null : value.Trim();
            field = reason is { Length: > MaxReasonChars }
                ? throw RefusedException.Invalid($"a reason has at most {MaxReasonChars} characters")
                : reason;
        }
    }

    /// <summary>Whether the operator uses a tenant's records only with a <see cref="Reason"/>.</summary>
    public bool NeedsReason => SeesAll && isSignedIn;

    /// <summary>The client's address as the HTTP front end reports it; empty if it is unknown.</summary>
    public string Host { get; init; } = "";

    /// <summary>Checks each tenant that <see cref="Choose"/> finds. Throws <see cref="RefusedException"/>.</summary>
    public Action<string>? CheckChosen { get; set; }

    /// <summary>The operator as the ACLs of tenants name it, without "User:". No credential can have a principal with a colon.</summary>
    public string Principal => $"operator:{SignedOn?.Identity.Account ?? who.Name}";

    /// <summary>Binds a parameter of a route. Without <see cref="OperatorCheck"/>, it fails.</summary>
    public static ValueTask<Caller?> BindAsync(HttpContext context) => new(context.Features.Get<Caller>());

    /// <summary>Whether an answer may have something of this tenant.</summary>
    public bool Sees(string tenant) => who.Tenants?.Contains(tenant) != false;

    /// <summary>The same for a list with the parameter `tenant`.</summary>
    /// <param name="only">The parameter; null for all tenants.</param>
    public bool Lists(string tenant, string? only) => tenant == (only ?? tenant) && Sees(tenant);

    /// <summary>Throws <see cref="RefusedException"/> if a request names a tenant that the caller does not manage, with the same message whether it exists or not.</summary>
    public void Check(string? tenant)
    {
        if (tenant is not null && !Sees(tenant))
        {
            var manages = SignedOn is { HasSeveralRoles: true } && who.Role == OperatorRole.Admin ? "is an admin of" : "manages";
            throw RefusedException.Forbidden($"{who.Name} {manages} only {string.Join(", ", who.Tenants!)}");
        }
    }

    /// <summary>Checks and notes the one tenant that a request is about. Returns null only if an operator of the whole federation names none.</summary>
    /// <param name="tenant">The tenant that the request names; null if it names none.</param>
    public string? Choose(string? tenant)
    {
        tenant ??= who.Tenants switch
        {
            null => null,

            // Otherwise a change could be about another tenant than the same request as a read.
            _ when SignedOn is { HasSeveralRoles: true } =>
                throw RefusedException.Invalid($"{who.Name} has roles for several tenants; choose one with --tenant"),
            [var only] => only,
            var own => throw RefusedException.Invalid($"{who.Name} manages the tenants {string.Join(", ", own)}; choose one with --tenant"),
        };
        Check(tenant);
        Note(tenant);
        if (tenant is not null)
        {
            CheckChosen?.Invoke(tenant);
        }

        return tenant;
    }

    /// <summary>Notes what a request has changed that can be about many tenants. Each of them sees its own changes in the audit log.</summary>
    public void NoteChanges(IEnumerable<(string Tenant, string What)> changes)
    {
        _changes.AddRange(changes);
        _changesByTenant = null;
        Changes.ToList().ForEach(tenant => Note(tenant.Key));
    }

    /// <summary>Notes a change of a grant that was made. Both tenants see it, although the caller may manage only one.</summary>
    public void NoteSharing(string verb, Protocol.Contracts.Control.GrantResource grant)
    {
        var what = $"{verb} {grant.Owner}/{grant.Topic} for {grant.Reader}";
        NoteChanges([(grant.Owner, what), (grant.Reader, what)]);
        _concerned.UnionWith([grant.Owner, grant.Reader]);
    }

    /// <summary>Lets a tenant's operators see this request in the audit log, unless the caller does not manage the tenant.</summary>
    public void Note(string? tenant)
    {
        if (tenant is not null && Kernel.Ids.TenantId.IsLegal(tenant) && Sees(tenant))
        {
            _concerned.Add(tenant);
        }
    }
}

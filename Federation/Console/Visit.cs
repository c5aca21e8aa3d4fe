using System.Globalization;
using System.Security.Cryptography;
using Federation.WebConsole.Api;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Extensions;
using Protocol.Contracts.Control;

namespace Federation.WebConsole;

/// <summary>One request of a browser: its parameters, its user, and the APIs as that user may call them. Members throw <see cref="ApiException"/>.</summary>
internal sealed class Visit(HttpContext context, ConsoleOptions options, SessionCookies cookies) : IServiceProvider
{
    private Dictionary<string, string?> _prefilled = [];

    public HttpContext Context => context;

    public SessionCookies Cookies => cookies;

    public TimeProvider Time => options.Time;

    /// <summary>The region that serves this request.</summary>
    public string Region => options.Region;

    /// <summary>Marks the page's own scripts for the content security policy.</summary>
    public string Nonce { get; } = RandomNumberGenerator.GetHexString(32);

    /// <summary>The control API.</summary>
    public ApiClient Api { get; private set; } = new(context, options, null);

    /// <summary>Null until the control API has recognized the user.</summary>
    public OperatorResource? User { get; private set; }

    /// <summary>Pages use this only to leave out what would be refused. The APIs decide.</summary>
    public bool MayChange => MayChangeTenant(this["tenant"]);

    /// <summary>Whether the user is an admin of the whole federation.</summary>
    public bool MayChangeFederation => User is { Role: "admin", Tenants: null };

    /// <summary>Why the control API has not recognized the user; null if it has, or was not asked.</summary>
    public string? WhyUnknown { get; private set; }

    /// <summary>Whether the user is an operator of the whole federation.</summary>
    public bool SeesAll => User is { Tenants: null };

    /// <summary>Why the page cannot be shown; null if it can.</summary>
    public ApiException? Failure { get; set; }

    public bool IsPost => HttpMethods.IsPost(context.Request.Method);

    /// <summary>The address of this request.</summary>
    public string Here => context.Request.GetEncodedPathAndQuery();

    /// <summary>How many rows of a list come before this page.</summary>
    public int Skipped => (int)Math.Min(int.MaxValue / 2, Number("skip") ?? 0);

    /// <summary>A parameter of the address; null if it is missing or empty.</summary>
    public string? this[string name] => context.Request.Query[name] is [{ Length: > 0 } value, ..] ? value : null;

    public string Need(string name) => this[name] ?? throw ApiException.Invalid($"the address lacks the parameter {name}");

    /// <param name="label">What the user knows it as, if it is a field.</param>
    public long? Number(string name, string? label = null) => this[name] is not { } text ? null
        : long.TryParse(text.Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
        : throw ApiException.Invalid($"the {label ?? $"parameter {name}"} has to be a whole number from 0 to {long.MaxValue}, not '{text}'");

    /// <summary>A page in a region's console. Null if its address is not known, or if the user would have to sign in there without the TLS that this page has.</summary>
    public string? InConsoleOf(string region, string page) =>
        options.AddressOf(region) is { } address && (address.Scheme == "https" || (address.Scheme == "http" && !cookies.IsEncrypted)) ? address.AbsoluteUri.TrimEnd('/') + page : null;

    public string[] Posted(string name) => IsPost ? [.. context.Request.Form[name].OfType<string>()] : [];

    /// <summary>A field of the form that was sent. Before that, the address can fill it in.</summary>
    public string? Input(string name) => IsPost ? Posted(name).FirstOrDefault() : this[name] ?? _prefilled.GetValueOrDefault(name);

    /// <summary>Gives fields their first values, which may be too long for an address.</summary>
    public void Prefill(params (string Name, string? Value)[] fields) => _prefilled = fields.ToDictionary();

    /// <summary>Whether the user is an admin of a tenant, or for null, of any.</summary>
    public bool MayChangeTenant(string? tenant) => User is { Role: "admin" } || User?.AdminOf?.Any(own => own == (tenant ?? own)) == true;

    /// <summary>The address of this request with other values of some parameters. Null removes one.</summary>
    public string With(params (string Name, object? Value)[] changes) => context.Request.Path + QueryWith(changes);

    public QueryString QueryWith(params (string Name, object? Value)[] changes) => QueryString.Create(
        context.Request.Query.Keys.Except(changes.Select(static change => change.Name)).Select(name => KeyValuePair.Create(name, this[name]))
            .Concat(changes.Select(static change => KeyValuePair.Create(change.Name, Convert.ToString(change.Value, CultureInfo.InvariantCulture))))
            .Where(static parameter => !string.IsNullOrEmpty(parameter.Value)));

    /// <summary>Asks the control API who the user is. Returns false if the user has to sign in.</summary>
    /// <param name="token">Null if the user has none. A certificate may be enough, or the region may ask for nothing.</param>
    /// <param name="session">See <see cref="ApiClient.Session"/>.</param>
    public async Task<bool> IdentifyAsync(string? token, string? session = null)
    {
        Api = Api with { Authorization = token is null ? null : $"Bearer {token}", Session = session };
        try
        {
            User = await Api.GetAsync(AccessCalls.WhoAmI()).ConfigureAwait(false);
            return true;
        }
        catch (ApiException e) when (e.Status == StatusCodes.Status401Unauthorized)
        {
            WhyUnknown = e.Message;
            return false;
        }
    }

    /// <summary>The APIs for a tenant's records and schemas. Each new pass is an entry of the audit log, so a pass is used until it expires.</summary>
    public async Task<ApiClient> OpenTenantAsync(string tenant) => Api with
    {
        Authorization = cookies.PassOf(User!, tenant) ?? (User!.Records == "with-reason"
            ? throw new ApiException(StatusCodes.Status403Forbidden, $"the records and schemas of {tenant} belong to that tenant") { NeedsReasonFor = tenant }
            : await RequestPassAsync(tenant, reason: null).ConfigureAwait(false)),
    };

    /// <summary>Gets a new pass for a tenant, and returns its header.</summary>
    public async Task<string> RequestPassAsync(string tenant, string? reason)
    {
        var pass = (await Api.SendAsync(AccessCalls.CreatePass(tenant, new(reason))).ConfigureAwait(false)).Value;
        cookies.KeepPass(User!, pass);
        return pass.Authorization;
    }

    /// <summary>The names of the tenants that the user sees, for a choice. The one in the address is among them, also if there are too many.</summary>
    public async Task<string[]> TenantsAsync()
    {
        var names = User!.Tenants ?? [.. (await Api.GetAsync(TenantCalls.List(limit: 1000))
            .ConfigureAwait(false)).Tenants.Select(static tenant => tenant.Name)];
        return [.. names.Union(this["tenant"] is { } chosen ? [chosen] : []).OrderBy(static name => name != Kernel.Ids.TenantId.Development.Name)];
    }

    public async Task<string[]> RegionsAsync() =>
        [.. (await Api.GetAsync(RegionCalls.Status())
            .ConfigureAwait(false)).Regions.Select(static region => region.Name).OrderBy(name => name != Region)];

    /// <summary>The only service that components get.</summary>
    object? IServiceProvider.GetService(Type serviceType) => serviceType == typeof(Visit) ? this : null;
}

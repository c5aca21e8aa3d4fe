using System.CommandLine;
using Federation.Cli.Profiles;
using Federation.Cli.Schemas;
using Federation.Cli.Tenants;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli.Records.Passes;

/// <summary>An operator's access to a tenant's records and schemas. Each pass is an entry of the audit log. Thread-safe.</summary>
internal sealed class OperatorPass(Invocation run, string tenant, string? reason, TimeProvider time)
{
    /// <summary>A pass lasts 15 minutes. Its own end is not used, because this machine's clock may be wrong.</summary>
    private static readonly TimeSpan RenewAfter = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private Task<string>? _header;
    private string? _useIn;
    private long _requestedAt;

    public static Option<string?> Tenant { get; } = new(TenantUsages.Tenant)
    {
        Description = "The tenant (default: the credential's, or demo). Without a credential, an operator gets a pass, which is audited",
    };

    public static Option<string?> Reason { get; } = new("--reason")
    {
        Description = "Why an admin of the whole federation needs the pass. The tenant sees it in the audit log",
    };

    /// <summary>The HTTP address at which the pass is used.</summary>
    public required Uri Address { get; set; }

    /// <summary>Adds the ways to name a tenant.</summary>
    public static void AddTo(Command command) => Array.ForEach([Tenant, TenantCredential.Option, Reason], command.Add);

    /// <param name="region">Null for the region in use.</param>
    /// <param name="isRegional">Whether another region must not take the place of that one.</param>
    public static async Task<OperatorPass> OpenAsync(ParseResult parsed, string? region, bool isRegional, CancellationToken cancel)
    {
        var run = Invocation.Of(parsed);
        if (RegistryAccess.AddressOf(parsed, run) is not null)
        {
            throw new CliException(
                $"a pass is for the region's own registry: leave out --registry and {RegistryAccess.AddressVariable}",
                ExitCode.Usage);
        }

        var address = await (region is null ? run.Regions.ChooseAsync(isRegional, cancel) : FindAsync(run, region, cancel))
            .ConfigureAwait(false);
        var pass = new OperatorPass(run, parsed.GetValue(Tenant)!, parsed.GetValue(Reason), TimeProvider.System) { Address = address };
        await pass.HeaderAsync(cancel).ConfigureAwait(false);
        if (region is null && pass._useIn is { } other)
        {
            run.Say($"the tenant may not use the region at {address.Authority}. Using {other}");
            pass.Address = await FindAsync(run, other, cancel).ConfigureAwait(false);
        }

        return pass;
    }

    /// <summary>A handler that adds a valid pass to each request.</summary>
    public HttpMessageHandler NewHandler() => new Adding(this) { InnerHandler = OperatorToken.NewHandler(run.Setting) };

    public RegistryClient OpenRegistry() => new(new(Address, RegistryAccess.AtRegion), authorization: null, NewHandler());

    public Task<string> HeaderAsync(CancellationToken cancel)
    {
        lock (_gate)
        {
            if (_header is null or { IsFaulted: true } or { IsCanceled: true } || time.GetElapsedTime(_requestedAt) >= RenewAfter)
            {
                (_requestedAt, _header) = (time.GetTimestamp(), RequestAsync(cancel));
            }

            return _header;
        }
    }

    private static async Task<Uri> FindAsync(Invocation run, string name, CancellationToken cancel)
    {
        if (Array.FindAll(run.Profile?.Regions ?? [], region => region.Name == name) is [_, ..] known)
        {
            return await run.Among(known).ChooseAsync(isRegional: true, cancel).ConfigureAwait(false);
        }

        using var control = run.OpenControl();
        var (status, _) = await control.SendAsync(RegionCalls.Status(), cancel).ConfigureAwait(false);
        var found = status.Regions.FirstOrDefault(region => region.Name == name) ?? throw new CliException(
            $"there is no region {name}{Spelling.Hint(name, [.. status.Regions.Select(static region => region.Name)])}", ExitCode.NotFound);
        return name == status.SeenFrom ? control.Address : new(ProfileOptions.AddressOf(found, control.Address)
            ?? throw new CliException($"region {name} has announced no {control.Address.Scheme} address: use --url", ExitCode.Usage));
    }

    private async Task<string> RequestAsync(CancellationToken cancel)
    {
        using var control = run.OpenControl();
        var (issued, _) = await control.SendAsync(AccessCalls.CreatePass(tenant, new(reason)), cancel).ConfigureAwait(false);
        _useIn = issued.UseIn;
        return issued.Authorization;
    }

    private sealed class Adding(OperatorPass pass) : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.Add("Authorization", await pass.HeaderAsync(cancellationToken).ConfigureAwait(false));
            return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }
    }
}

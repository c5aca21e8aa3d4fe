using System.Text.Json.Serialization;
using Federation.Control.Tenants;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;

namespace Federation.Control.Http;

/// <summary>One region's health, metrics and control API over HTTP. The gateway's HTTP endpoint forwards to it. Its host starts and stops it.</summary>
public sealed class RegionHttp : IAsyncDisposable
{
    /// <summary>How long a stop waits for requests in progress. Requests that the gateway's HTTP endpoint forwards have ended before.</summary>
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(1);

    private readonly WebApplication _app;

    private RegionHttp(WebApplication app) => _app = app;

    /// <summary>The address on which it listens.</summary>
    public Uri Url => new(_app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First());

    /// <summary>Its routes, for the OpenAPI document.</summary>
    public EndpointDataSource Routes => _app.Services.GetRequiredService<EndpointDataSource>();

    /// <summary>Returns when it listens. Throws <see cref="IOException"/> when the port is in use.</summary>
    public static async Task<RegionHttp> StartAsync(RegionHttpOptions options, CancellationToken cancel = default)
    {
        // The other builders read settings from the working directory, and watch everything below it for changes, our own logs included.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ApplicationName = typeof(RegionHttp).Assembly.GetName().Name });
        builder.Services.AddRouting();
        builder.Services.AddSingleton(options.Loggers);
        builder.Services.AddSingleton(_ => new SignOn.SingleSignOn(
            options.SignOn, options.Control.Tenants.Ledger, options.Clock, options.Loggers.CreateLogger("control")));
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = StopPatience);
        builder.Services.Configure<JsonOptions>(json =>
        {
            json.SerializerOptions.TypeInfoResolverChain.Insert(0, ControlJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, TenantJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, OnboardingJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, MoveJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, BundleJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, ApplyJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, ClusterJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, DrillJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, GrantJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, SignOnJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, TenantMoveJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, VerifyJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, RestoreJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, GroupJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, DeadLetterJson.Default);
            json.SerializerOptions.TypeInfoResolverChain.Insert(1, AccessJson.Default);

            // A misspelt field in a body must be an error. The JSON contexts have this setting too, but only these options take effect.
            json.SerializerOptions.UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow;
        });

        // Makes Problems report a request that cannot be bound. The handler itself would answer with an empty body.
        builder.Services.Configure<RouteHandlerOptions>(handlers => handlers.ThrowOnBadRequest = true);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxRequestBodySize = Kernel.Limits.MaxControlEntryBytes;
            kestrel.Listen(options.Bind, listen =>
            {
                listen.Protocols = HttpProtocols.Http1;
                options.Secure?.Invoke(listen);
            });
        });
        var app = builder.Build();
        app.Use((context, next) => HealthEndpoints.AnswerProbeAsync(context, next, options));
        app.Use((context, next) => WhyNotFromThisPage(context.Request, options.TrustedHosts) is { } why ? Problems.WriteAsync(context, StatusCodes.Status403Forbidden, why) : next(context));
        app.UseRouting();
        app.Use(Problems.CatchAsync);
        var signOn = app.Services.GetRequiredService<SignOn.SingleSignOn>();
        app.Use(new Access.OperatorCheck(options, signOn).HandleAsync);
        app.Use(new PlacementWarnings(options.Control.Tenants.Ledger).HandleAsync);
        new SignOn.SignInEndpoints(options, signOn).Map(app);
        new SignOn.SignInRuleEndpoints(options).Map(app);
        Access.AccessEndpoints.Map(app, options);
        Audit.AuditEndpoint.Map(app, options);
        HealthEndpoints.Map(app, options);
        StatusEndpoint.Map(app, options);
        TopicEndpoints.Map(app, options);
        Grants.GrantEndpoints.Map(app, options.Control);
        Bundles.BundleEndpoints.Map(app, options);
        MirrorEndpoints.Map(app, options);
        LinkEndpoints.Map(app, options.Control.Tenants.Ledger);
        TenantEndpoints.Map(app, options.Control);
        Importing.ImportEndpoint.Map(app, options.Control);
        Removal.RemovalEndpoints.Map(app, options);
        MoveEndpoints.Map(app, options.Control);
        Clients.SwitchEndpoints.Map(app, options.Control);
        GroupEndpoints.Map(app, options.Control, options.Clock);
        DeadLetters.DeadLetterEndpoints.Map(app, options.Control);
        Quotas.QuotaEndpoints.Map(app, options);
        Measurements.MeasurementEndpoints.Map(app, options);
        Onboarding.OnboardingEndpoints.Map(app, options);
        new Drills.DrillEndpoints(options.Control).Map(app);
        Restoring.RestoreEndpoint.Map(app, options);
        Quorum.QuorumEndpoint.Map(app, options.Quorum);
        Clusters.ClusterEndpoints.Map(app, options);
        Clusters.SettingEndpoints.Map(app, options);
        Clusters.MembershipEndpoints.Map(app, options);
        TenantMoves.TenantMoveEndpoints.Map(app, options);
        try
        {
            await app.StartAsync(cancel).ConfigureAwait(false);
        }
        catch
        {
            await app.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        return new RegionHttp(app);
    }

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync().ConfigureAwait(false);
        await _app.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Why a request that a web page has caused is refused; null for any other request.</summary>
    private static string? WhyNotFromThisPage(HttpRequest request, Kernel.TrustedHosts? hosts) =>
        !Reads.Methods.Contains(request.Method) && Kernel.WebOrigin.IsForeign(request.Headers["Sec-Fetch-Site"], request.Headers.Origin, request.Host.Value)
            ? "a web page of another origin cannot change the federation"
            : hosts?.WhyRefused(name => request.Headers[name]);
}

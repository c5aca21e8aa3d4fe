using Federation.Gateway.Http;
using Federation.Standalone.Regions;
using Federation.WebConsole;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Federation.Standalone;

/// <summary>The web console at a region's HTTP address. Its code is loaded for the first request, so it needs no memory until it is opened.</summary>
internal static class ConsoleRoute
{
    public const string Path = "/console";

    public static void Map(IEndpointRouteBuilder server, RegionContext context)
    {
        var site = new Lazy<RequestDelegate>(() => new ConsoleSite(new()
        {
            Region = context.Region.Name,
            Apis = server.ServiceProvider.GetRequiredService<OwnPipeline>().ServeAsync,
            AddressOf = name => context.Federation.Regions().FirstOrDefault(region => region.Region.Name == name) is { } found ? found.Https ?? found.Http : null,
            Secret = context.Federation.Secret,
            Time = context.Clock.Provider,
            Logger = context.Logger("console"),
        }).ServeAsync);
        server.Map(Path + "/{**rest}", request => site.Value(request));
        server.MapGet("/", static request =>
        {
            request.Response.Redirect(Path);
            return Task.CompletedTask;
        });
    }
}

using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Federation.Gateway.Http;

/// <summary>
/// A service of the HTTP front end with which a route of this process calls the other routes in memory. Such a request passes the same checks as one from a socket.
/// </summary>
public sealed class OwnPipeline : IStartupFilter
{
    // Set before the server accepts its first request.
    private RequestDelegate _first = null!;

    /// <summary>Routes and answers a request.</summary>
    public Task ServeAsync(HttpContext context) => _first(context);

    Action<IApplicationBuilder> IStartupFilter.Configure(Action<IApplicationBuilder> next) => app => next(app.Use(first => _first = first));
}

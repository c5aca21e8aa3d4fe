using Federation.Bridge.Sessions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Template;

namespace Federation.Bridge.Http;

/// <summary>Does what all routes need: checks the origin, finds the caller's session, and turns exceptions into answers.</summary>
internal sealed class HttpDoor(BridgeServices services)
{
    private const string Rest = BridgeRoutes.Prefix + "/{**rest}";

    private readonly WebPages _pages = new(services.Options.Origins, new(services.Options.Origins.Concat(services.Options.Urls)));

    /// <inheritdoc cref="BridgeNode.MapAbsent"/>
    public static void MapAbsent(IEndpointRouteBuilder server) => server.Map(Rest, static context => Answers.WriteAsync(
        context, ProblemKind.NotImplemented.Because("this process has the role http, but not the role gateway; records are served by processes that have both")));

    public void Map(IEndpointRouteBuilder server)
    {
        foreach (var route in BridgeRoutes.All)
        {
            server.MapMethods(route.Pattern, [route.Method], context => ServeAsync(context, route));
        }

        server.Map(Rest, RefuseAsync);
    }

    private Task RefuseAsync(HttpContext context)
    {
        var request = context.Request;
        var allowed = BridgeRoutes.All.Where(route => new TemplateMatcher(TemplateParser.Parse(route.Pattern), []).TryMatch(request.Path, [])).Select(static route => route.Method).ToList();
        if (_pages.AnswerPreflight(context))
        {
            return Task.CompletedTask;
        }

        if (allowed.Count > 0)
        {
            context.Response.Headers.Allow = string.Join(", ", allowed);
        }

        var problem = _pages.Admit(context) ?? BridgeRoutes.WhyUnrouted(request.Method, request.Path.Value ?? "", allowed);
        services.Metrics.Answered(Caller.Http, problem);
        return Answers.WriteAsync(context, problem);
    }

    private async Task ServeAsync(HttpContext context, BridgeRoute route)
    {
        var call = new HttpCall(context, services, route.AnswerTypes[0]);
        try
        {
            if (_pages.Admit(context) is { } foreign)
            {
                throw new ProblemException(foreign);
            }

            call.CheckQuery(route.Parameters);
            using var session = route.IsPublic ? null : await services.Sessions.EnterAsync(CallerOf(call, route)).ConfigureAwait(false);
            call.Session = session!;
            using var open = session?.OpenCall(context.Request.ContentLength ?? (HttpMethods.IsGet(route.Method) ? 0 : long.MaxValue));
            await route.Serve(call).ConfigureAwait(false);
        }
        catch (Exception e) when (context.RequestAborted.IsCancellationRequested || e is ConnectionResetException or ConnectionAbortedException)
        {
            // The client is gone. That is how event streams end.
            context.Abort();
        }
        catch (Exception e)
        {
            call.Problem = e is BadHttpRequestException bad ? RequestBody.ProblemOf(bad) : services.ProblemOf(e);
            if (call.HasBegun)
            {
                context.Abort();
            }
            else if (call.Problem.IsRetriable && route.AnswerTypes.Contains(MediaTypes.Events) && EventStream.IsWanted(context.Request))
            {
                EventStream.End(call, call.Problem);
            }
            else
            {
                await Answers.WriteAsync(context, call.Problem, call.AnswerType).ConfigureAwait(false);
            }
        }

        services.Metrics.Answered(Caller.Http, call.Problem);
    }

    private Caller CallerOf(HttpCall call, BridgeRoute route)
    {
        Caller caller;
        if (route.TakesTickets && call.Query(ReadQuery.Ticket) is { } ticket)
        {
            (var authorization, var tenant, call.ExpiresMs) = services.Tickets.Open(ticket, call.Topic, services.Options.Clock.WallMs);
            caller = services.Entrance.CallerOf(call.Context, Caller.Http, authorization, tenant);
        }
        else
        {
            caller = services.Entrance.CallerOf(call.Context, Caller.Http);
        }

        return caller.IsAnonymous && _pages.WhyNotOpen(call.Context.Request) is { } problem ? throw new ProblemException(problem)
            : caller.Pass is { MayWrite: false } && !HttpMethods.IsGet(route.Method) ? throw ProblemKind.Forbidden.Error("the pass of a viewer only reads; writing requires the role admin")
            : caller;
    }
}

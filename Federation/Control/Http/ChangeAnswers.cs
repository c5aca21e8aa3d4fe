using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Federation.Control.Http;

/// <summary>Describes the answers of routes for the OpenAPI document.</summary>
internal static class ChangeAnswers
{
    /// <summary>A route that answers with the status 202 if a region has not carried out the change yet.</summary>
    public static RouteHandlerBuilder ProducesChange<T>(this RouteHandlerBuilder route, bool isCreated = false) =>
        route.Produces<T>(isCreated ? StatusCodes.Status201Created : StatusCodes.Status200OK).Produces<T>(StatusCodes.Status202Accepted);
}

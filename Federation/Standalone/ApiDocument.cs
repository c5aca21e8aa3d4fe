using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Federation.Bridge;
using Federation.Bridge.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.OpenApi;

namespace Federation.Standalone;

/// <summary>The OpenAPI document of a region's HTTP address. It is generated from the routes of the bridge and of the control API when it is first requested.</summary>
internal static class ApiDocument
{
    private const string Name = "v1";
    private const string Password = "password";
    private const string Token = "token";

    /// <param name="control">The routes of the control API; null if this process does not have it.</param>
    public static void Map(IEndpointRouteBuilder server, EndpointDataSource? control)
    {
        var document = new Lazy<Task<byte[]>>(() => GenerateAsync(control));
        server.MapGet("/openapi.json", async context =>
        {
            context.Response.ContentType = "application/json";
            await context.Response.Body.WriteAsync(await document.Value.ConfigureAwait(false), context.RequestAborted).ConfigureAwait(false);
        });
    }

    /// <summary>The library describes the routes of one application. So this builds one that has all of them, and does not start it.</summary>
    private static async Task<byte[]> GenerateAsync(EndpointDataSource? control)
    {
        List<EndpointDataSource> sources = control is null ? [] : [control];
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ApplicationName = typeof(ApiDocument).Assembly.GetName().Name });
        builder.WebHost.UseKestrelCore();
        builder.Services.AddRouting().AddSingleton<EndpointDataSource>(_ => new CompositeEndpointDataSource(sources));
        builder.Services.ConfigureHttpJsonOptions(static json =>
        {
            json.SerializerOptions.NumberHandling = JsonNumberHandling.Strict;
            json.SerializerOptions.TypeInfoResolver = new DefaultJsonTypeInfoResolver().WithAddedModifier(UseBridgeNames);
        });
        builder.Services.AddOpenApi(Name, static options =>
        {
            options.ShouldInclude = static route => route.HttpMethod != HttpMethods.Head;
            options.AddOperationTransformer(DescribeAsync).AddDocumentTransformer(static (document, _, _) => Introduce(document));
        });
        await using var app = builder.Build();
        foreach (var route in BridgeNode.Routes)
        {
            var mapped = app.MapMethods(route.Pattern, [route.Method], static () => Results.Empty).WithMetadata(route).WithSummary(route.Summary)
                .Produces(route.Status, route.Answer, route.AnswerTypes[0], [.. route.AnswerTypes.Skip(1)]);
            if (route.Body is { } body)
            {
                mapped.Accepts(body, route.BodyTypes[0], [.. route.BodyTypes.Skip(1)]);
            }
        }

        sources.InsertRange(0, ((IEndpointRouteBuilder)app).DataSources);
        var generated = await app.Services.GetRequiredKeyedService<IOpenApiDocumentProvider>(Name).GetOpenApiDocumentAsync().ConfigureAwait(false);
        return Encoding.UTF8.GetBytes(await generated.SerializeAsJsonAsync(OpenApiSpecVersion.OpenApi3_1).ConfigureAwait(false));
    }

    /// <summary>The bridge has the names of Confluent's REST Proxy.</summary>
    private static void UseBridgeNames(JsonTypeInfo type)
    {
        foreach (var property in type.Type.Assembly == typeof(BridgeJson).Assembly ? type.Properties : [])
        {
            property.Name = JsonNamingPolicy.SnakeCaseLower.ConvertName(property.Name);
        }
    }

    private static Task Introduce(OpenApiDocument document)
    {
        document.Info = new()
        {
            Title = "Federation",
            Version = typeof(ApiDocument).Assembly.GetName().Version!.ToString(3),
            Description = "Records below /kafka, for tenants, and the control API, for operators.",
        };
        document.Tags = document.Paths.Values.SelectMany(static path => path.Operations!.Values).Select(static operation => operation.Tags!.First().Reference.Id).Distinct()
            .Select(static name => new OpenApiTag { Name = name }).ToHashSet();
        document.AddComponent<IOpenApiSecurityScheme>(Password, new OpenApiSecurityScheme { Type = SecuritySchemeType.Http, Scheme = "basic", Description = "A tenant's credential" });
        document.AddComponent<IOpenApiSecurityScheme>(
            Token, new OpenApiSecurityScheme { Type = SecuritySchemeType.Http, Scheme = "bearer", Description = "Below /kafka, a token of the identity provider; otherwise an operator's" });
        return Task.CompletedTask;
    }

    private static async Task DescribeAsync(OpenApiOperation operation, OpenApiOperationTransformerContext context, CancellationToken cancel)
    {
        var (document, segments) = (context.Document!, context.Description.RelativePath!.Split('/'));
        var route = context.Description.ActionDescriptor.EndpointMetadata.OfType<BridgeRoute>().FirstOrDefault();
        var declared = operation.Parameters ?? [];
        operation.Parameters =
        [
            .. segments.Where(static segment => segment.StartsWith('{')).Select(static segment => ParameterOf(segment[1..^1], ParameterLocation.Path, null)),
            .. declared.Where(static parameter => parameter.In != ParameterLocation.Path),
            .. route?.Parameters.Select(static parameter => ParameterOf(parameter.Name, parameter.IsHeader ? ParameterLocation.Header : ParameterLocation.Query, parameter.Description)) ?? [],
        ];
        operation.Tags = new HashSet<OpenApiTagReference> { new(route is not null ? "records" : segments is ["v1", var resource, ..] ? resource : "health", document) };

        // Whether a credential is needed depends on the configuration.
        string[] schemes = route is null ? [Token] : [Password, Token];
        operation.Security = [[], .. schemes.Select(scheme => new OpenApiSecurityRequirement { [new(scheme, document)] = [] })];
        var (error, mediaType) = route is null ? (typeof(Protocol.Contracts.Control.Problem), "application/problem+json") : (typeof(ErrorAnswer), route.AnswerTypes[0]);
        document.AddComponent<IOpenApiSchema>(error.Name, await context.GetOrCreateSchemaAsync(error, null, cancel).ConfigureAwait(false));
        operation.Responses!["default"] = new OpenApiResponse
        {
            Description = "An error",
            Content = new Dictionary<string, OpenApiMediaType> { [mediaType] = new() { Schema = new OpenApiSchemaReference(error.Name, document) } },
        };
    }

    private static OpenApiParameter ParameterOf(string name, ParameterLocation place, string? description) =>
        new() { Name = name, In = place, Required = place == ParameterLocation.Path, Description = description, Schema = new OpenApiSchema { Type = JsonSchemaType.String } };
}

using Microsoft.AspNetCore.Http;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.Http;
using SchemaRegistry.Service.Tenants;

namespace SchemaRegistry.Service.Grants;

/// <summary>A request that names a shared topic: as the context in its path, or in its subject.</summary>
/// <param name="IsInPath">The client's address ends with the context, so all its further requests come here too.</param>
internal sealed record SharedRequest(SharedTopic Topic, bool IsInPath)
{
    /// <summary>Before a subject's name, it leads from the reader's registry to the topic's schemas.</summary>
    public string Prefix => $":.{Topic.Alias}:";

    /// <summary>Null for a request to the tenant's own registry.</summary>
    /// <param name="find">Finds the tenant's shared topic by its name.</param>
    public static SharedRequest? Of(HttpContext http, RequestPath path, Route route, string[] values, Func<string, SharedTopic?> find)
    {
        if (path.Context is { } context && find(context[1..]) is { } inPath)
        {
            return new(inPath, IsInPath: true);
        }

        var subject = route switch
        {
            { Subject: >= 0 } => values[route.Subject],
            { IsLookupOfRecords: true } when http.Request.QueryString.HasValue => http.Request.Query["subject"].FirstOrDefault(),
            _ => null,
        };
        if (subject is null)
        {
            return null;
        }

        var name = SubjectName.ParseWithin(subject, path.Context ?? SubjectName.DefaultContext);
        return TopicSchemas.AliasesIn(name).Select(find).OfType<SharedTopic>().FirstOrDefault() is { } named
            ? new(named, IsInPath: false)
            : null;
    }

    /// <summary>Throws <see cref="RegistryException"/> unless the request only reads, and the caller may see the topic.</summary>
    public void Check(Route route, ITenantRights rights)
    {
        var subject = new SubjectName(SubjectName.DefaultContext, $"{Topic.Alias}-value");
        if (!rights.Allows(RegistryOperation.SubjectRead, subject))
        {
            throw new RegistryException(HttpErrors.Forbidden(Operations.Name(RegistryOperation.SubjectRead), subject.Subject));
        }

        // Other endpoints read more than the image.
        if (route.IsWrite || !(route.IsForwarded || route.Length == 0 || route.Pattern.StartsWith("/mode", StringComparison.Ordinal)))
        {
            var why = $"{Topic.Alias} is a topic of tenant {Topic.Owner}, so its schemas can only be read";
            throw new RegistryException(new RegistryError(StatusCodes.Status403Forbidden, why));
        }
    }

    /// <summary>A subject of the request, as the topic's schemas name it.</summary>
    public string WithoutPrefix(string subject) =>
        subject.StartsWith(Prefix, StringComparison.Ordinal) ? subject[Prefix.Length..] : subject;
}

using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Federation.Core.Tenancy;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.AspNetCore.Routing;

namespace Federation.Control.Audit;

/// <summary>
/// A change as its route has parsed it. So the audit log has what was carried out, however the request was encoded, and it has the fields
/// of new routes too.
/// </summary>
/// <param name="Parameters">The names of the route's parameters.</param>
/// <param name="Body">Null if the request has none.</param>
internal sealed record AuditedCommand(string[] Parameters, object? Body)
{
    private static readonly string[] SecretWords = ["password", "secret", "token", "key", "certificate", "authority"];

    // The reason is logged by itself. The lists can name several tenants, which must not see each other.
    private static readonly string[] OmittedFields = ["reason", "tenants", "ranges"];

    // Apart from the reason, these only choose the members of the answer, or its time.
    private static readonly string[] OmittedParameters = ["reason", "evidence", "staying", "steps", "registries", "records", "parts"];

    private static readonly JsonSerializerOptions Style = new(JsonSerializerOptions.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Lets a route that changes something put its command into the features of each request.</summary>
    public static void Capture(EndpointBuilder route)
    {
        if (route.Metadata.OfType<IHttpMethodMetadata>().Any(static methods => methods.HttpMethods.Contains(HttpMethods.Get)))
        {
            return;
        }

        route.FilterFactories.Add((handler, next) =>
        {
            var bodyType = route.Metadata.OfType<IAcceptsMetadata>().FirstOrDefault()?.RequestType;
            string[] names = [.. handler.MethodInfo.GetParameters().Select(static parameter => parameter.Name!).Except(OmittedParameters)];
            return call =>
            {
                var body = call.Arguments.FirstOrDefault(argument => argument?.GetType() == bodyType);
                call.HttpContext.Features.Set(new AuditedCommand(names, body));
                return next(call);
            };
        });
    }

    /// <summary>Joins fields. If they are too long, the longest ones are shortened, so that a long name hides no other field.</summary>
    public static string Join(IReadOnlyList<string> fields, int maxChars)
    {
        var most = maxChars;
        while (most > 2 && fields.Sum(text => Math.Min(text.Length, most) + 1) - 1 > maxChars)
        {
            most--;
        }

        return string.Join(' ', fields.Select(
            text => text.Length <= most ? text : text[..(most - (char.IsHighSurrogate(text[most - 2]) ? 2 : 1))] + "…"));
    }

    /// <summary>The fields that are set in the body, as name=JSON, without secrets.</summary>
    public IEnumerable<string> Fields() => Body is null ? []
        : JsonSerializer.SerializeToElement(Body, Body.GetType(), Style).EnumerateObject().SelectMany(Logged)
            .Select(static member => $"{member.Name}={member.Value.GetRawText()}");

    private static IEnumerable<JsonProperty> Logged(JsonProperty member)
    {
        if (member is { Name: "configs", Value.ValueKind: JsonValueKind.Object })
        {
            // An unknown setting may be a password.
            return member.Value.EnumerateObject().Where(static setting => SettingNames.OfTopics.Contains(setting.Name));
        }

        var isSecret = SecretWords.Any(word => member.Name.Contains(word, StringComparison.OrdinalIgnoreCase));
        var isSet = member.Value.ValueKind is not (JsonValueKind.False or JsonValueKind.Null);
        return isSet && !isSecret && !OmittedFields.Contains(member.Name) ? [member] : [];
    }
}

using System.Globalization;
using Federation.Control.Groups;
using Federation.Core.Homes;
using Kernel;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Metadata;

namespace Federation.Control.Http;

/// <summary>Reads the parameters of requests. An absent one stays null. For a wrong one, methods throw <see cref="RefusedException"/>: a misspelt filter must not look like an empty list.</summary>
internal static class Parameters
{
    /// <summary>One of some words, as it is spelled there.</summary>
    public static string? OneOf(string name, string? text, params string[] words) =>
        text is null ? null : Choice.Find(text, words) ?? throw RefusedException.Invalid($"`{name}` is one of {string.Join(", ", words)}");

    /// <summary>The name of one of the federation's regions.</summary>
    public static string? RegionOf(string? text, FederationImage image) => text is null ? null
        : image.Regions.Keys.FirstOrDefault(region => region.Equals(text, StringComparison.OrdinalIgnoreCase)) ?? throw RefusedException.Invalid(image.UnknownRegion(text));

    /// <summary>A time, or how long ago. A time keeps all its digits, because a page of the audit log ends at one.</summary>
    public static DateTimeOffset? TimeOf(string name, string? text, DateTimeOffset now) => text is null ? null
        : Durations.TryParse(text, out var agoMs, out _) ? DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(0, now.ToUnixTimeMilliseconds() - agoMs))
        : text.Length >= "yyyy-MM-dd".Length && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) ? time
        : throw RefusedException.Invalid($"`{name}` is a time, as 2027-01-31T08:00:00Z, or how long ago, as 2h. Write the + of a zone as %2B");

    /// <summary>The first parameter that does not have its route's type, in words; null if there is none. The route itself refuses it without a reason.</summary>
    public static string? WhyNotBound(HttpContext context) => context.GetEndpoint()?.Metadata.GetOrderedMetadata<IParameterBindingMetadata>()
        .Select(parameter => WhyNot(parameter.Name, parameter.ParameterInfo.ParameterType, context.Request.Query[parameter.Name])).FirstOrDefault(static why => why is not null);

    private static string? WhyNot(string name, Type type, string? text) => string.IsNullOrEmpty(text) ? null
        : type == typeof(bool?) && !bool.TryParse(text, out _) ? $"`{name}` is true or false"
        : type == typeof(int?) && !int.TryParse(text, CultureInfo.InvariantCulture, out _) ? $"`{name}` is a whole number up to {int.MaxValue}"
        : type == typeof(long?) && !long.TryParse(text, CultureInfo.InvariantCulture, out _) ? $"`{name}` is a whole number"
        : null;
}

using System.Reflection;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Tests.Unit.WebConsole;

/// <summary>Answers each call of the typed client with a value of its type. All texts are "us", and each array has one item.</summary>
internal static class SampleAnswers
{
    private const int MaxDepth = 6;

    private static readonly List<(string Route, Type Answer)> Calls =
    [
        .. from type in typeof(ControlCall).Assembly.GetTypes()
           where type.Name.EndsWith("Calls", StringComparison.Ordinal)
           from method in type.GetMethods(BindingFlags.Public | BindingFlags.Static)
           where method.ReturnType.Name == typeof(ControlCall<>).Name && method.Name != nameof(RemovalCalls.PlanOf)
           let call = method.Invoke(null, [.. method.GetParameters().Select(static one => Of(one.ParameterType, "{}", 0))])
           let route = $"{method.ReturnType.GetProperty("Method")!.GetValue(call)} {method.ReturnType.GetProperty("Path")!.GetValue(call)}"
           select (Uri.UnescapeDataString(route), method.ReturnType.GenericTypeArguments[0]),
    ];

    public static T Of<T>() => (T)Of(typeof(T), "us", 0)!;

    public static object To(HttpRequest request)
    {
        var sent = $"{request.Method} {request.Path}";
        if (Calls.Find(call => IsOf(call.Route, sent)).Answer is { } type)
        {
            return Of(type, "us", 0)!;
        }

        return sent.EndsWith("/removal", StringComparison.Ordinal) ? Of<RemovalResource>() : 404;
    }

    /// <summary>Whether a method with a path is a request for a route, whose names are in braces.</summary>
    public static bool IsOf(string route, string request) => route.Count('/') == request.Count('/')
        && route.Split('/').Zip(request.Split('/')).All(static pair => pair.First is ['{', ..] || pair.First == pair.Second);

    private static object? Of(Type type, string text, int depth)
    {
        if (type == typeof(string))
        {
            return text;
        }

        if (type.IsValueType || type.Name == typeof(Dictionary<,>).Name)
        {
            return Activator.CreateInstance(Nullable.GetUnderlyingType(type) ?? type);
        }

        if ((type.GetElementType() ?? type.GenericTypeArguments.FirstOrDefault()) is { } item)
        {
            var items = Array.CreateInstance(item, depth < MaxDepth ? 1 : 0);
            if (items.Length > 0)
            {
                items.SetValue(Of(item, text, depth + 1), 0);
            }

            return items;
        }

        var value = System.Runtime.CompilerServices.RuntimeHelpers.GetUninitializedObject(type);
        foreach (var property in type.GetProperties().Where(static property => property.CanWrite))
        {
            property.SetValue(value, Of(property.PropertyType, text, depth + 1));
        }

        return value;
    }
}

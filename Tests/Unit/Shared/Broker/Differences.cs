using System.Collections;
using System.Reflection;

namespace Tests.Unit;

/// <summary>Compares two values member by member. For tests that a codec loses nothing.</summary>
internal static class Differences
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The paths of all fields and elements in which two values differ.</summary>
    public static IEnumerable<string> Between(object? a, object? b, string path = "")
    {
        if (a is null || b is null || a.GetType() != b.GetType())
        {
            return a is null && b is null ? []
                : a is IEnumerable && b is IEnumerable && a is not string ? Elements(a, b, path)
                : [$"{path}: {a ?? "null"} became {b ?? "null"}"];
        }

        return a is string or Guid || a.GetType().IsPrimitive || a.GetType().IsEnum ? (a.Equals(b) ? [] : [$"{path}: {a} became {b}"])
            : a is IEnumerable ? Elements(a, b, path)
            : FieldsOf(a.GetType()).SelectMany(field => Between(field.GetValue(a), field.GetValue(b), $"{path}.{NameOf(field)}"));
    }

    private static string NameOf(FieldInfo field) =>
        field.Name.Split('<', '>').Last(static part => part.Length > 0 && part != "k__BackingField");

    /// <summary>Fields instead of properties, so that private state is compared too.</summary>
    private static IEnumerable<FieldInfo> FieldsOf(Type? type) =>
        type is null ? [] : type.GetFields(Declared).Concat(FieldsOf(type.BaseType));

    private static IEnumerable<string> Elements(object a, object b, string path)
    {
        var (first, second) = (((IEnumerable)a).Cast<object?>().ToList(), ((IEnumerable)b).Cast<object?>().ToList());
        return first.Count != second.Count ? [$"{path}: {first.Count} elements became {second.Count}"]
            : first.Zip(second).SelectMany((pair, i) => Between(pair.First, pair.Second, $"{path}[{i}]"));
    }
}

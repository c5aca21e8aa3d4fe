using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using Federation.Core.Tenancy.Acls;

namespace Tests.Unit.Control;

/// <summary>Makes values in which every member differs from its default. For tests that a codec loses nothing.</summary>
internal static class Samples
{
    /// <summary>A value of the type with one element in every collection. Throws for a type that it cannot fill: add a case for that type.</summary>
    public static object Of(Type type, string name = "x")
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        return type == typeof(string) ? name.ToLowerInvariant()
            : type == typeof(byte) ? (byte)7
            : type == typeof(short) ? (short)7
            : type == typeof(int) ? 7
            : type == typeof(long) ? 77L
            : type == typeof(bool) ? true
            : type == typeof(Guid) ? new Guid("11111111-2222-3333-4444-555555555555")
            : type == typeof(AclSet) ? AclSet.Empty.With([(Acl)Of(typeof(Acl))])
            : type.IsEnum ? Enum.GetValues(type).Cast<object>().Last()
            : type.IsArray ? ArrayOf(type.GetElementType()!, name)
            : type.IsGenericType ? CollectionOf(type, name)
            : ObjectOf(type);
    }

    private static Array ArrayOf(Type element, string name)
    {
        var array = Array.CreateInstance(element, 1);
        array.SetValue(Of(element, name), 0);
        return array;
    }

    private static object CollectionOf(Type type, string name)
    {
        var arguments = type.GetGenericArguments();
        var kind = type.GetGenericTypeDefinition();
        if (type == typeof(ImmutableSortedDictionary<Guid, Guid>))
        {
            return ImmutableSortedDictionary<Guid, Guid>.Empty.Add(Guid.AllBitsSet, (Guid)Of(typeof(Guid)));
        }

        if (kind == typeof(ImmutableSortedDictionary<,>) || kind == typeof(IReadOnlyDictionary<,>))
        {
            var filled = typeof(Samples).GetMethod(nameof(DictionaryOf), BindingFlags.Static | BindingFlags.NonPublic)!.MakeGenericMethod(arguments[1]);
            return filled.Invoke(null, [])!;
        }

        return kind == typeof(IReadOnlyList<>) ? ArrayOf(arguments[0], name)
            : type == typeof(ImmutableSortedSet<string>) ? ImmutableSortedSet.Create(StringComparer.Ordinal, "b", "B", "a")
            : kind == typeof(ImmutableArray<>) ? typeof(ImmutableCollectionsMarshalOf<>).MakeGenericType(arguments).GetMethod("Make")!.Invoke(null, [ArrayOf(arguments[0], name)])!
            : throw new NotSupportedException($"Samples cannot fill {type}: add a case for it");
    }

    // Only an ordinal comparison gives this order.
    private static ImmutableSortedDictionary<string, T> DictionaryOf<T>() => ImmutableSortedDictionary.CreateRange<string, T>(
        StringComparer.Ordinal, [new("B", (T)Of(typeof(T))), new("a", (T)Of(typeof(T))), new("a-b", (T)Of(typeof(T))), new("aa", (T)Of(typeof(T)))]);

    private static object ObjectOf(Type type)
    {
        if (type.IsAbstract || (type.Namespace?.StartsWith("Federation", StringComparison.Ordinal) != true && type.Namespace?.StartsWith("Kernel", StringComparison.Ordinal) != true))
        {
            throw new NotSupportedException($"Samples cannot fill {type}: add a case for it");
        }

        var constructor = type.GetConstructors().OrderByDescending(static c => c.GetParameters().Length).FirstOrDefault();
        var made = constructor is null ? RuntimeHelpers.GetUninitializedObject(type) : constructor.Invoke([.. constructor.GetParameters().Select(static p => Of(p.ParameterType, p.Name!))]);
        foreach (var property in type.GetProperties().Where(static p => p.SetMethod is not null))
        {
            property.SetValue(made, Of(property.PropertyType, property.Name));
        }

        return made;
    }

    private static class ImmutableCollectionsMarshalOf<T>
    {
        public static ImmutableArray<T> Make(T[] elements) => [.. elements];
    }
}

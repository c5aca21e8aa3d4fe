using System.Collections.Immutable;
using System.Text.Json;
using Hosting.Durability;

namespace Federation.Control.Topics.Inventory;

/// <summary>Stores the inventories by cluster, so that a process still knows a lost region's topics after its own restart.</summary>
internal static class InventoryFile
{
    private const long MaxBytes = 256 * 1024 * 1024;

    private static readonly JsonSerializerOptions Json = new()
    {
        RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true,
    };

    /// <summary>A missing or damaged file counts as empty. Answers then say that the topics are not known.</summary>
    public static ImmutableDictionary<string, ClusterInventory> Read(string? path)
    {
        try
        {
            return path is not null && new FileInfo(path) is { Exists: true, Length: <= MaxBytes } ? Parse(File.ReadAllBytes(path)) : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    public static ImmutableDictionary<string, ClusterInventory> Parse(ReadOnlySpan<byte> json)
    {
        static bool IsTime(long ms) => ms >= 0 && ms <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        static bool IsValid(ClusterInventory? one) =>
            one is not null && IsTime(one.AtMs) && one.Topics.Concat(one.Vanished).All(topic => topic is not null && IsTime(topic.SeenMs));
        try
        {
            var all = JsonSerializer.Deserialize<Dictionary<string, ClusterInventory>>(json, Json) ?? [];
            return all.Where(static cluster => IsValid(cluster.Value)).ToImmutableDictionary();
        }
        catch (JsonException)
        {
            return [];
        }
    }

    /// <summary>Throws <see cref="IOException"/>.</summary>
    public static void Write(string path, ImmutableDictionary<string, ClusterInventory> all) =>
        Disk.ReplaceFile(path, JsonSerializer.SerializeToUtf8Bytes(all, Json));
}

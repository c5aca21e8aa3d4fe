using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace SchemaRegistry.Core.Subjects;

/// <summary>
/// Where a tenant's schema ids begin. A record has only the id, so the reader of a shared topic takes its own schema for the owner's if
/// both count from 1. Each tenant therefore counts from another place. Pure.
/// </summary>
/// <param name="Start">The first id is above this one. The default counts from 1.</param>
/// <param name="SharesTopics">Whether the tenant offers a topic, or is offered one.</param>
internal readonly record struct OwnIds(int Start, bool SharesTopics)
{
    /// <summary>All starts are between this number and twice as much. Ids below it were counted from 1, or by an old registry.</summary>
    private const int Lowest = 1_000_000_000;

    /// <param name="incarnation">How many deleted tenants had the name before.</param>
    public static OwnIds Of(string tenant, int incarnation, bool sharesTopics)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{tenant}/{incarnation}"));
        return new(Lowest + (int)(BinaryPrimitives.ReadUInt64BigEndian(hash) % Lowest), sharesTopics);
    }

    /// <summary>New ids are above this one. A tenant that has low ids continues them until it shares topics.</summary>
    /// <param name="reserved">The ids up to which only the tenant's old registry assigns.</param>
    public int FloorIn(RegistryImage image, int reserved)
    {
        var hasLowIds = reserved > 0 || image.Contexts.Values.Any(static context => context.HighestId is > 0 and < Lowest);
        return SharesTopics || !hasLowIds ? Math.Max(Start, reserved) : reserved;
    }
}

using SchemaRegistry.Core.Subjects;

namespace SchemaRegistry.Core.Keys;

/// <summary>The refusals of /dek-registry. Clients create a key after the status 404, and read it after 409.</summary>
internal static class KeyErrors
{
    public static RegistryException NotFound(KeyId id) => new(new(40470, $"{id} not found"));

    public static RegistryException NotSoftDeleted(KeyId id) => new(new(40471, $"{id} has to be softly deleted first"));

    public static RegistryException SoftDeleted(KeyId id) => new(new(40472, $"{id} is softly deleted: undelete it first"));

    public static RegistryException Exists(KeyId id) => new(new(40971, $"{id} already exists"));

    public static RegistryException TooMany(int limit) => new(new(40972, $"A tenant can have at most {limit} keys"));

    public static RegistryException Invalid(string why) => new(new(42271, $"Invalid key: {why}"));

    public static RegistryException Referenced(KeyId dek) => new(new(42272, $"{dek} has to be deleted first"));

    public static RegistryException RotationPostponed(string why) => new(new(42273, $"The key cannot get a new version now: {why}"));

    public static RegistryException NotConfirmed(KeyId id, string why) => new(RegistryError.TimedOut($"{id} is not confirmed: {why}"));

    public static RegistryException Missing(KeyId id) => new(RegistryError.StoreFailed(
        $"{id} exists, but the schema log lacks it. If this lasts, create it again with the same content, from an export or a fork"));
}

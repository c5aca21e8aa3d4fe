using System.Buffers.Text;
using SchemaRegistry.Core.Subjects;
using Decision = Kernel.Machines.Decision<SchemaRegistry.Core.Subjects.Records.RegistryRecord, SchemaRegistry.Core.Subjects.RegistryReply>;

namespace SchemaRegistry.Core.Keys;

/// <summary>Decides changes of encryption keys. Throws <see cref="RegistryException"/>. Pure.</summary>
internal static class KeyRules
{
    /// <summary>KEKs and DEKs of one tenant together.</summary>
    public const int MaxKeys = 10_000;

    /// <summary>All texts of one key, except its id.</summary>
    public const int MaxContentChars = 8192;

    public const int MaxProperties = 64;

    public static Decision Decide(KeySet keys, KeyCommand command, long nowMs) => command switch
    {
        CreateKey create => Create(keys, create, nowMs),
        ConfirmKey confirm => Confirm(keys, confirm),
        UpdateKey update => Update(keys, update),
        DeleteKeys delete => Delete(keys, delete),
        UndeleteKeys undelete => Undelete(keys, undelete.Id),
        _ => throw new ArgumentException($"{command.GetType().Name} is no command for keys"),
    };

    private static Decision Create(KeySet keys, CreateKey create, long nowMs)
    {
        var (key, id) = (Checked(create.Key), create.Key.Id);
        RequireKek(keys, id, mayBeDeleted: key.IsDeleted);
        if (keys.Find(id) is { } present && present.Fingerprint == (create.Confirmed ?? present.Fingerprint))
        {
            if (present.ContentDigest != key.ContentDigest || !present.IsDeleted || key.IsDeleted)
            {
                return new([], new KeyReply(present, IsWritten: false));
            }

            return Write(present with { IsDeleted = false });
        }

        // A confirmed key that contradicts the federation's fingerprint may have encrypted records too.
        if (create.Confirmed is { } confirmed && (confirmed != key.ContentDigest || keys.Find(id) is { PendingAt: null }))
        {
            throw KeyErrors.Missing(id);
        }

        RequireOwn(keys.VersionsOf(id), create);
        if (keys.All.Count >= MaxKeys && create.Confirmed is null)
        {
            throw KeyErrors.TooMany(MaxKeys);
        }

        // A time in the future would prevent the rotation. Readers of the log replace PendingAt by the record's offset.
        var timestamp = key.TimestampMs > 0 ? Math.Min(key.TimestampMs, nowMs) : nowMs;
        return Write(key with { TimestampMs = timestamp, Fingerprint = key.ContentDigest, PendingAt = 0 });
    }

    private static Decision Confirm(KeySet keys, ConfirmKey confirm)
    {
        if (keys.Find(confirm.Id) is not { } key || key.Fingerprint != confirm.Fingerprint)
        {
            throw KeyErrors.Missing(confirm.Id);
        }

        return key.PendingAt is null ? new([], new KeyReply(key, IsWritten: false)) : Write(key with { PendingAt = null });
    }

    /// <summary>A softly deleted DEK still decrypts, so it can be wrapped again.</summary>
    private static Decision Update(KeySet keys, UpdateKey update) => keys.Find(update.Id) is { } key && !(key.IsDeleted && key.Id.IsKek)
        ? Write(Checked(update.Change(key)))
        : throw KeyErrors.NotFound(update.Id);

    private static Decision Delete(KeySet keys, DeleteKeys delete)
    {
        var named = Named(keys, delete.Id);
        if (delete.Id.IsKek && keys.DeksOf(delete.Id.Kek).FirstOrDefault(dek => delete.IsPermanent || !dek.IsDeleted) is { } used)
        {
            throw KeyErrors.Referenced(used.Id);
        }

        if (!delete.IsPermanent)
        {
            return Mark(named, isDeleted: true);
        }

        RequireOwn(named, delete);
        return named.Find(static key => !key.IsDeleted) is { } live
            ? throw KeyErrors.NotSoftDeleted(live.Id)
            : new([.. named.Select(static key => new KeyRecord(key.Id, null))], new RegistryReply.Done());
    }

    private static Decision Undelete(KeySet keys, KeyId id)
    {
        RequireKek(keys, id, mayBeDeleted: false);
        return Mark(Named(keys, id), isDeleted: false);
    }

    private static List<EncryptionKey> Named(KeySet keys, KeyId id)
    {
        List<EncryptionKey> named = id is { IsKek: false, Version: 0 }
            ? [.. keys.VersionsOf(id)]
            : [keys.Find(id) ?? throw KeyErrors.NotFound(id)];
        return named.Count > 0 ? named : throw KeyErrors.NotFound(id);
    }

    private static Decision Write(EncryptionKey key) => new([KeyRecord.Of(key)], new KeyReply(key, IsWritten: true));

    private static Decision Mark(List<EncryptionKey> keys, bool isDeleted) => new(
        [.. keys.Where(key => key.IsDeleted != isDeleted).Select(key => KeyRecord.Of(key with { IsDeleted = isDeleted }))],
        new RegistryReply.Done());

    private static void RequireKek(KeySet keys, KeyId id, bool mayBeDeleted)
    {
        var kek = new KeyId(id.Kek);
        if (!id.IsKek && (keys.Find(kek) ?? throw KeyErrors.NotFound(kek)).IsDeleted && !mayBeDeleted)
        {
            throw KeyErrors.SoftDeleted(kek);
        }
    }

    /// <summary>The clients of both registries would rotate a DEK at the same moment, each to a key of their own.</summary>
    private static void RequireOwn(IEnumerable<EncryptionKey> keys, KeyCommand command)
    {
        if (command.HasOldRegistry && keys.Any(static key => key.Imported is not null))
        {
            throw KeyErrors.Invalid("the tenant's old registry manages this key until its cluster is removed");
        }
    }

    private static EncryptionKey Checked(EncryptionKey key) => WhyInvalid(key) is { } why ? throw KeyErrors.Invalid(why) : key;

    private static string? WhyInvalid(EncryptionKey key)
    {
        string?[] texts = [key.KmsType, key.KmsKeyId, key.Doc, key.Material, .. key.KmsProperties.Keys, .. key.KmsProperties.Values];
        if (texts.Sum(static text => text?.Length) > MaxContentChars || key.KmsProperties.Count > MaxProperties)
        {
            return $"it has more than {MaxContentChars} characters, or more than {MaxProperties} kmsProps";
        }

        if (KmsSecrets.Among(key.KmsProperties) is [var secret, ..])
        {
            return $"all principals can read kmsProps, so it cannot have the secret {secret}. Put that into the clients' own settings";
        }

        if (key.Id.Kek is "" or "." or ".." or { Length: > KeyId.MaxNameChars } || key.Id.Kek.Any(char.IsControl))
        {
            return $"name must have 1 to {KeyId.MaxNameChars} printable characters, and cannot be '.' or '..'";
        }

        if (key.Id.IsKek)
        {
            return string.IsNullOrWhiteSpace(key.KmsType) || string.IsNullOrWhiteSpace(key.KmsKeyId)
                ? "kmsType and kmsKeyId are required"
                : null;
        }

        if (!SubjectName.Parse(key.Id.Subject).IsValid || key.Id.Version < 1)
        {
            return "it needs a valid subject, and a version of at least 1";
        }

        return Base64.IsValid(key.Material, out var bytes) && bytes > 0 ? null : "encryptedKeyMaterial is required, in base64";
    }
}

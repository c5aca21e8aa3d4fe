using SchemaRegistry.Core.Keys;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.State;

namespace SchemaRegistry.Service.Keys;

/// <summary>
/// Shows clients only keys that survive the loss of their region: a key is written as pending, confirmed by the guard, and written again.
/// The next request for a key completes an interrupted attempt. Methods throw <see cref="RegistryException"/>. Thread-safe.
/// </summary>
/// <param name="guard">Null outside a federation, where the log has no mirrors.</param>
internal sealed class TenantKeys(TenantRegistry registry, IKeyGuard? guard, Func<WriteHome> home)
{
    /// <summary>How long a request waits for a confirmed key that this instance has not read from the log yet.</summary>
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Includes keys that clients must not see.</summary>
    public KeySet Stored => registry.Image.Keys;

    /// <inheritdoc cref="IKeyGuard.IsHomeDown"/>
    public bool IsHomeDown => guard?.IsHomeDown == true;

    public bool IsConfirmed(EncryptionKey key) =>
        guard?.FingerprintOf(key.Id) is { } confirmed ? confirmed == key.Fingerprint : key.PendingAt is null;

    /// <summary>A confirmed key. Null at the home means that it does not exist; in another region, that the home has to be asked.</summary>
    public async Task<EncryptionKey?> FindAsync(KeyId id, CancellationToken cancel)
    {
        if (Stored.Find(id) is { } known && IsConfirmed(known))
        {
            return known;
        }

        if (!home().IsHere)
        {
            return null;
        }

        if (await IsMissingAsync(id, cancel))
        {
            throw KeyErrors.Missing(id);
        }

        return Stored.Find(id) is { } pending ? await ConfirmAsync(pending, cancel) : null;
    }

    /// <summary>Throws 40971 only when the existing key is confirmed, because the client reads that one next.</summary>
    public async Task<EncryptionKey> CreateAsync(EncryptionKey key, CancellationToken cancel)
    {
        await IsMissingAsync(key.Id, cancel);
        var reply = (KeyReply)(await ExecuteAsync(new CreateKey(key, guard?.FingerprintOf(key.Id)), cancel)).Reply;
        var confirmed = await ConfirmAsync(Stored.Find(key.Id) ?? throw KeyErrors.NotConfirmed(key.Id, "the log was truncated"), cancel);
        var isRequested = (reply.IsWritten || reply.Key.PendingAt is not null) && confirmed.ContentDigest == key.ContentDigest;
        return isRequested ? confirmed : throw KeyErrors.Exists(key.Id);
    }

    /// <summary>Waits for the mirrors, because the tenant may retire the former key in its key service next.</summary>
    public async Task<EncryptionKey> UpdateAsync(UpdateKey update, CancellationToken cancel)
    {
        _ = await FindAsync(update.Id, cancel) ?? throw KeyErrors.NotFound(update.Id);
        var (reply, offset) = await ExecuteAsync(update, cancel);
        var key = ((KeyReply)reply).Key;
        await AwaitGuardAsync(key.Id, guard?.ConfirmAsync(key, offset, cancel));
        return key;
    }

    /// <summary>The permanent deletion of a key that the log has lost gives it up, so that its id can be used again.</summary>
    public async Task DeleteAsync(DeleteKeys delete, CancellationToken cancel)
    {
        if (delete.IsPermanent && await IsMissingAsync(delete.Id, cancel))
        {
            await AwaitGuardAsync(delete.Id, guard?.ForgetAsync([delete.Id], cancel));
            return;
        }

        if (delete.IsPermanent)
        {
            // Fingerprints first: a repeated request would not find the keys any more.
            var ids = KeyRules.Decide(Stored, delete, nowMs: 0).Records.Select(static record => ((KeyRecord)record).Id);
            await AwaitGuardAsync(delete.Id, guard?.ForgetAsync([.. ids], cancel));
        }

        await ExecuteAsync(delete, cancel);
    }

    private static async Task AwaitGuardAsync(KeyId id, Task? call)
    {
        try
        {
            await (call ?? Task.CompletedTask);
        }
        catch (IOException e)
        {
            throw KeyErrors.NotConfirmed(id, e.Message);
        }
    }

    private async Task<EncryptionKey> ConfirmAsync(EncryptionKey key, CancellationToken cancel)
    {
        if (key.PendingAt is not { } offset)
        {
            return key;
        }

        await AwaitGuardAsync(key.Id, IsConfirmed(key) ? null : guard?.ConfirmAsync(key, offset, cancel));
        return ((KeyReply)(await ExecuteAsync(new ConfirmKey(key.Id, key.Fingerprint), cancel)).Reply).Key;
    }

    /// <summary>Whether the log lacks a confirmed key. Waits briefly for it: another instance may have written it just now.</summary>
    private async Task<bool> IsMissingAsync(KeyId id, CancellationToken cancel)
    {
        var next = registry.Applied;
        if (IsMissing())
        {
            await registry.WaitForAsync(next, ReadTimeout, cancel);
        }

        return IsMissing();

        bool IsMissing() => guard?.FingerprintOf(id) is { } confirmed && Stored.Find(id)?.Fingerprint != confirmed;
    }

    private async Task<WriteResult> ExecuteAsync(KeyCommand command, CancellationToken cancel)
    {
        var result = await registry.ExecuteAsync(command, cancel);
        return result.Reply is RegistryReply.Refused refused ? throw new RegistryException(refused.Error) : result;
    }
}

using SchemaRegistry.Core.Subjects;

namespace SchemaRegistry.Core.Keys;

/// <summary>A change of encryption keys. See <see cref="KeyRules"/>.</summary>
internal abstract record KeyCommand : RegistryCommand;

/// <summary>Writes a pending key, unless the id has one. The same content undeletes the existing key.</summary>
/// <param name="Confirmed">The fingerprint that the federation has for the id; null if it has none.</param>
internal sealed record CreateKey(EncryptionKey Key, string? Confirmed) : KeyCommand;

/// <summary>Records that a pending key survives the loss of its region.</summary>
internal sealed record ConfirmKey(KeyId Id, string Fingerprint) : KeyCommand;

/// <summary>Changes the description or the properties of a KEK, or the wrapping of a DEK.</summary>
internal sealed record UpdateKey(KeyId Id, Func<EncryptionKey, EncryptionKey> Change) : KeyCommand;

/// <param name="Id">With version 0, the command applies to all versions of a DEK.</param>
internal sealed record DeleteKeys(KeyId Id, bool IsPermanent) : KeyCommand;

/// <param name="Id">With version 0, the command applies to all versions of a DEK.</param>
internal sealed record UndeleteKeys(KeyId Id) : KeyCommand;

/// <summary>The key that an id has after a command.</summary>
/// <param name="IsWritten">False if the id already had this key, which need not be the requested one.</param>
internal sealed record KeyReply(EncryptionKey Key, bool IsWritten) : RegistryReply;

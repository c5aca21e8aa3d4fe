using Federation.Core.Tenancy.Authentication.Tokens;

namespace Federation.Gateway.Tokens;

/// <summary>The identity provider's present keys.</summary>
internal interface ITokenKeys
{
    /// <summary>Why the provider's address does not answer with its keys; null if it does, or if they are in a file.</summary>
    string? Problem => null;

    /// <summary>The present keys; null while they are unknown. Does not wait.</summary>
    SigningKeys? Current();

    /// <summary>Completes when <see cref="Current"/> has the keys that the provider has now, or after a few seconds. Does not fail.</summary>
    Task RefreshAsync() => Task.CompletedTask;
}

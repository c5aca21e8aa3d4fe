using Federation.Core.Tenancy.Accounts;

namespace Federation.Core.Tenancy.Authentication;

/// <summary>The user that a client names when it signs in.</summary>
/// <param name="Credential">Null if there is no such user.</param>
/// <param name="Imported">The imported password that counts for this attempt; null if none does.</param>
/// <param name="IsPrevious">Whether that password is from before the last rotation.</param>
internal sealed record SigningUser(Credential? Credential, ImportedPassword? Imported = null, bool IsPrevious = false)
{
    /// <summary>Finds a user. If the listener implies a tenant, no name leads to a credential of another tenant.</summary>
    public static SigningUser Find(SignInContext context, string name)
    {
        if (context.Tenant is not { } tenant)
        {
            return new(context.Directory.FindUser(name));
        }

        if (context.Directory.Find(tenant)?.Credentials.GetValueOrDefault(name) is not { } credential)
        {
            return new(context.Directory.FindUser(name) is { } qualified && qualified.Tenant.Name == tenant ? qualified : null);
        }

        return credential.Secrets.Imported is { } imported
            ? new(credential, imported)
            : new(credential, credential.PreviousAt(context.WallMs)?.Imported, IsPrevious: true);
    }
}

using Federation.Core.Tenancy.Accounts;

namespace Federation.Core.Tenancy.Authentication;

/// <summary>Checks user names and passwords that clients send in plain text: SASL/PLAIN and HTTP Basic.</summary>
public static class PasswordCheck
{
    private static readonly PasswordHash NoPassword = new(new byte[16], new byte[32]);

    /// <summary>
    /// The credential with this user name and password; null when there is none. An unknown user takes as long as a wrong password.
    /// </summary>
    /// <param name="onHash">Called for each hash that is computed, so that a test can count them.</param>
    /// <returns>The credential, and whether the password is the one before the last rotation.</returns>
    public static (Credential? Credential, bool IsPrevious) Find(TenantDirectory directory, string userName, ReadOnlySpan<byte> utf8Password, long wallMs, Action? onHash = null)
        => Check(directory.FindUser(userName), utf8Password, wallMs, onHash);

    /// <summary>The same for a user that the caller has looked up; null for an unknown one.</summary>
    internal static (Credential? Credential, bool IsPrevious) Check(
        Credential? credential, ReadOnlySpan<byte> utf8Password, long wallMs, Action? onHash)
    {
        var isCurrent = Matches(credential?.Secrets.Hash, utf8Password, onHash);
        var isPrevious = Matches(credential?.PreviousAt(wallMs)?.Hash, utf8Password, onHash);
        return isCurrent || isPrevious ? (credential, !isCurrent) : default;
    }

    private static bool Matches(PasswordHash? hash, ReadOnlySpan<byte> utf8Password, Action? onHash)
    {
        onHash?.Invoke();
        return (hash ?? NoPassword).Matches(utf8Password);
    }
}

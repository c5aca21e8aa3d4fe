using System.Text;
using Federation.Core.Tenancy.Accounts;

namespace Federation.Core.Tenancy.Authentication;

/// <summary>SASL/PLAIN (RFC 4616): one token with user name and password.</summary>
internal sealed class PlainExchange(SignInContext context) : ISaslExchange
{
    /// <inheritdoc />
    public string? UserName { get; private set; }

    public SaslStep Next(ReadOnlySpan<byte> token)
    {
        // [authorization identity] NUL user name NUL password
        var first = token.IndexOf((byte)0);
        var second = first < 0 ? -1 : token[(first + 1)..].IndexOf((byte)0);
        if (second < 0)
        {
            return SaslStep.Failed("Invalid SASL/PLAIN response: expected 3 tokens");
        }

        var authorization = token[..first];
        var user = token.Slice(first + 1, second);
        var password = token[(first + second + 2)..];
        UserName = Encoding.UTF8.GetString(user);
        if (user.IsEmpty || password.IsEmpty || password.Contains((byte)0))
        {
            return SaslStep.Failed("Authentication failed: user name and password must be given");
        }

        if (!authorization.IsEmpty && !authorization.SequenceEqual(user))
        {
            return SaslStep.Failed("Authentication failed: the client requested an authorization id that is different from the user name");
        }

        var found = SigningUser.Find(context, UserName);
        if (PasswordCheck.Check(found.Credential, password, context.WallMs, context.OnHash) is ({ } credential, var isPrevious))
        {
            return context.Admit(credential, isPrevious);
        }

        if (found.Imported?.Cluster is not null)
        {
            return new() { Unchecked = found };
        }

        return context.Tenant is not null && ImportedPassword.Matches(found.Imported, password)
            ? context.Admit(found.Credential!, found.IsPrevious)
            : SaslStep.Failed(SignInContext.WrongCredentials);
    }
}

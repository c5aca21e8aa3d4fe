using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;

namespace Federation.Core.Tenancy.Authentication.Tokens;

/// <summary>The server's side of OAUTHBEARER (RFC 7628): one message with a signed token.</summary>
/// <param name="rules">Null: the host verifies the token in <see cref="SaslStep.Bearer"/>, and passes the result to <see cref="Finish"/>. So it can wait for new keys.</param>
public sealed class OAuthBearerExchange(SignInContext context, TokenRules? rules = null) : ISaslExchange
{
    private const char Separator = '\u0001';
    private const int MaxReasonChars = 1000;

    /// <summary>The SASL extension with which a client chooses among the tenants in its token. It never gets another tenant than this one.</summary>
    private const string TenantExtension = "tenant=";

    private string _authorization = "";
    private string? _chosenTenant;
    private string? _failure;

    public SaslStep Next(ReadOnlySpan<byte> token)
    {
        // The client acknowledges that its token was refused.
        if (_failure is not null)
        {
            return SaslStep.Failed($"Authentication failed: {_failure}");
        }

        if (Read(token, out var error) is not { } message)
        {
            return SaslStep.Failed($"Authentication failed: {error}");
        }

        (_authorization, _chosenTenant) = (message.Authorization, message.Tenant);
        return rules is null ? SaslStep.Verify(message.Token) : Finish(rules.Verify(message.Token, context.WallMs));
    }

    /// <summary>Continues with the result of verifying the token.</summary>
    public SaslStep Finish(TokenVerdict verdict)
    {
        if (verdict is not TokenVerdict.Valid token)
        {
            return Refuse(((TokenVerdict.Invalid)verdict).Reason);
        }

        var accounts = token.Tenants.Distinct().Select(context.Directory.Find).OfType<TenantAccount>().Where(static account => account.State != TenantState.Deleted).ToList();
        if (context.Tenant is { } implied && accounts.RemoveAll(account => account.Id.Name != implied) > 0 && accounts.Count == 0)
        {
            return Refuse("the token does not name the tenant of this address");
        }

        if (accounts.Count == 0)
        {
            return Refuse(token.Tenants is [var only] ? $"there is no tenant {only}" : $"none of the token's {token.Tenants.Count} values for the tenant is the name of a tenant");
        }

        if ((accounts.Count == 1 && string.IsNullOrEmpty(_chosenTenant) ? accounts[0] : accounts.Find(account => account.Id.Name == _chosenTenant)) is not { } chosen)
        {
            return Refuse(accounts is [var named]
                ? $"the token names the tenant {named.Id}, but the SASL extension 'tenant' names {_chosenTenant}"
                : $"the token names the tenants {string.Join(", ", accounts.Select(static account => account.Id))}: choose one with the SASL extension 'tenant'");
        }

        // The provider knows only the tenant's name, and may go on issuing tokens to the applications of the deleted one.
        if (chosen.IsNumbered && !Knows(chosen, token.Principal))
        {
            return Refuse($"an earlier tenant had the name {chosen.Id}, so a token needs a principal that an ACL of the new one allows, "
                + $"or that has a credential: add one for User:{token.Principal}");
        }

        return _authorization.Length > 0 && _authorization != token.Principal ? Refuse($"the authorization id '{_authorization}' is not the token's principal '{token.Principal}'")
            : chosen.WhyRefused(context.Region) is { } why ? Refuse(why)
            : chosen.WhyOutdated(token.IssuedMs) is { } outdated ? Refuse($"the token is too old, or has no claim 'iat': {outdated}")
            : SaslStep.Done(new ClientIdentity(chosen.Id, token.Principal, Credential: null, ClientIdentity.NoPassword, token.ExpiresAtMs) { Incarnation = chosen.Incarnation });
    }

    private static bool Knows(TenantAccount account, string principal) =>
        account.Credentials.Values.Any(credential => credential.Principal == principal)
        || account.Acls.All.Any(acl => acl.Permission == AclPermission.Allow && acl.Principal == Acl.UserPrefix + principal);

    private SaslStep Refuse(string reason)
    {
        // The reason may repeat long texts of the client, and has to fit into an answer.
        _failure = reason[..Math.Min(reason.Length, MaxReasonChars)];
        return SaslStep.Continue("{\"status\":\"invalid_token\"}"u8.ToArray());
    }

    /// <summary>
    /// Reads the token, the authorization id, which may be empty, and the chosen tenant from a client's message. The message is a GS2 header, then key=value pairs. A separator
    /// follows the header and each pair, and another one ends the message.
    /// </summary>
    private static (string Token, string Authorization, string? Tenant)? Read(ReadOnlySpan<byte> message, out string? error)
    {
        error = "this is not a message of OAUTHBEARER";
        if (ScramText.Decode(message)?.Split(Separator) is not [var header, .. var pairs, "", ""] || !pairs.All(IsPair))
        {
            return null;
        }

        var parts = header.Split(',');
        if (parts is not ["n" or "y", "" or ['a', '=', _, ..], ""] || ScramText.Unescape(parts[1].Length > 0 ? parts[1][2..] : "") is not { } authorization)
        {
            error = header.StartsWith("p=", StringComparison.Ordinal) ? "channel binding is not supported" : error;
            return null;
        }

        var tokens = pairs.Where(static pair => pair.StartsWith("auth=", StringComparison.Ordinal)).ToList();
        if (tokens.Count != 1 || !tokens[0].StartsWith("auth=Bearer ", StringComparison.OrdinalIgnoreCase))
        {
            error = "the message must hold one bearer token";
            return null;
        }

        var tenant = Array.Find(pairs, static pair => pair.StartsWith(TenantExtension, StringComparison.Ordinal));
        return (tokens[0]["auth=Bearer ".Length..].Trim(), authorization, tenant?[TenantExtension.Length..]);
    }

    /// <summary>Whether the text is a key of letters, '=', and a value of printable ASCII characters, tabs and line breaks.</summary>
    private static bool IsPair(string text)
    {
        var key = text.IndexOf('=', StringComparison.Ordinal);
        return key > 0 && text[..key].All(char.IsAsciiLetter) && text[key..].All(static c => c is (>= ' ' and <= '~') or '\t' or '\r' or '\n');
    }
}

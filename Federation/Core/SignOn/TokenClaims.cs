using System.Buffers.Text;
using System.Text.Json;
using Kernel;

namespace Federation.Core.SignOn;

/// <summary>Converts the claims of a token to texts of the form name=value, which rules match. Pure.</summary>
internal static class TokenClaims
{
    public const string Subject = "sub";
    public const string Email = "email";

    /// <summary>
    /// A list gives one text for each item, and nested names are joined with dots. So a name that has dots itself, such as a URL, needs no
    /// escaping. Claims that no rule could name are left out.
    /// </summary>
    public static List<string> Read(JsonElement token)
    {
        var claims = new List<string>();
        Add(claims, "", token);
        return claims;
    }

    /// <summary>The claims of a JWT, which this does not verify; none if the text is not a JWT.</summary>
    public static List<string> In(string token)
    {
        try
        {
            return token.Split('.') is [_, var payload, _] ? Read(JsonElement.Parse(Base64Url.DecodeFromChars(payload))) : [];
        }
        catch (Exception e) when (e is FormatException or JsonException or InvalidOperationException)
        {
            return [];
        }
    }

    public static string NameOf(string claim) => claim.Split('=', 2)[0];

    /// <summary>The first value of a claim; null if there is none.</summary>
    public static string? Find(IEnumerable<string> claims, string name) =>
        claims.FirstOrDefault(claim => NameOf(claim) == name)?[(name.Length + 1)..];

    /// <summary>At some providers, users can enter any mail address. It must not give them a role.</summary>
    public static List<string> WithoutUnverified(List<string> claims) =>
        claims.Contains("email_verified=true") ? claims : claims.FindAll(static claim => NameOf(claim) != Email);

    private static void Add(List<string> claims, string name, JsonElement value)
    {
        if (name.Length >= Limits.MaxClaimChars || name.Contains('=', StringComparison.Ordinal))
        {
            return;
        }

        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                foreach (var member in value.EnumerateObject().Where(static member => member.Name.Length > 0))
                {
                    Add(claims, name.Length == 0 ? member.Name : $"{name}.{member.Name}", member.Value);
                }

                break;
            case JsonValueKind.Array:
                foreach (var item in value.EnumerateArray())
                {
                    Add(claims, name, item);
                }

                break;
            case not JsonValueKind.Null when name.Length > 0:
                var text = value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText();
                if (text.Length > 0 && name.Length + text.Length < Limits.MaxClaimChars)
                {
                    claims.Add($"{name}={text}");
                }

                break;
        }
    }
}

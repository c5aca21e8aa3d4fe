using System.Security.Cryptography;
using System.Text;
using Federation.Core.Tenancy.Accounts;

namespace Federation.Core.Tenancy.Authentication;

/// <summary>
/// The server's side of SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677), without channel binding. The password never reaches the server.
/// </summary>
/// <param name="context">The tenant directory, region and time for the check.</param>
/// <param name="hash">SHA-256 or SHA-512.</param>
/// <param name="serverNonce">Random printable characters without a comma, different for every attempt.</param>
internal sealed class ScramExchange(SignInContext context, HashAlgorithmName hash, string serverNonce) : ISaslExchange
{
    private ScramClientFirst? _first;
    private string _serverFirst = "";
    private string _nonce = "";
    private SigningUser? _user;
    private ScramKeys? _imported;
    private (ScramKeys Current, ScramKeys? Previous) _keys;

    /// <inheritdoc />
    public string? UserName => _first?.UserName;

    public SaslStep Next(ReadOnlySpan<byte> token) => _first is null ? TakeFirst(token) : TakeFinal(_first, token);

    private SaslStep TakeFirst(ReadOnlySpan<byte> token)
    {
        _first = ScramClientFirst.Read(token, out var error);
        if (_first is null)
        {
            return SaslStep.Failed($"Authentication failed: {error}");
        }

        _user = SigningUser.Find(context, _first.UserName);
        if (_user.Imported?.Cluster is not null)
        {
            return new() { Unchecked = _user };
        }

        _keys = context.ScramKeysOf(_user.Credential, _first.UserName, hash);
        _imported = hash == HashAlgorithmName.SHA512 ? _user.Imported?.Sha512 : _user.Imported?.Sha256;
        var offered = _imported ?? _keys.Current;
        _nonce = _first.Nonce + serverNonce;
        _serverFirst = $"r={_nonce},s={Convert.ToBase64String(offered.Salt)},i={offered.Iterations}";
        return SaslStep.Continue(Encoding.UTF8.GetBytes(_serverFirst));
    }

    private SaslStep TakeFinal(ScramClientFirst first, ReadOnlySpan<byte> token)
    {
        if (ScramClientFinal.Read(token) is not { } final)
        {
            return SaslStep.Failed("Authentication failed: the last message is malformed");
        }

        // librdkafka before 2.6 repeats the client's nonce at the beginning. Kafka accepts that too, and the client's proof covers it.
        if (final.Nonce != _nonce && final.Nonce != first.Nonce + _nonce)
        {
            return SaslStep.Failed("Authentication failed: the nonce is not the one of this exchange");
        }

        if (final.ChannelBinding != Convert.ToBase64String(Encoding.UTF8.GetBytes(first.Gs2Header)))
        {
            return SaslStep.Failed("Authentication failed: the GS2 header is not the one of the first message");
        }

        var signed = Encoding.UTF8.GetBytes($"{first.Bare},{_serverFirst},{final.WithoutProof}");
        var isCurrent = IsProof(_keys.Current, signed, final.Proof);
        var isPrevious = IsProof(_keys.Previous ?? _keys.Current, signed, final.Proof) && !isCurrent;
        var isImported = context.Tenant is not null && IsProof(_imported ?? _keys.Current, signed, final.Proof) && !isCurrent;

        // A nonce is valid for one proof. To send another proof, the client has to begin a new exchange.
        var user = _user;
        _user = null;
        if (user?.Credential is not { } credential || !(isCurrent || isPrevious || isImported))
        {
            return SaslStep.Failed(SignInContext.WrongCredentials);
        }

        var proven = isCurrent ? _keys.Current : _keys.Previous;
        if (isImported)
        {
            (proven, isPrevious) = (_imported, user.IsPrevious);
        }

        var signature = CryptographicOperations.HmacData(hash, proven!.ServerKey, signed);
        return context.Admit(credential, isPrevious, Encoding.UTF8.GetBytes($"v={Convert.ToBase64String(signature)}"));
    }

    /// <summary>Whether the proof was made with the client key whose hash is the stored key.</summary>
    private bool IsProof(ScramKeys keys, byte[] signed, byte[] proof)
    {
        context.OnHash?.Invoke();
        var clientKey = CryptographicOperations.HmacData(hash, keys.StoredKey, signed);
        if (proof.Length != clientKey.Length)
        {
            return false;
        }

        for (var i = 0; i < clientKey.Length; i++)
        {
            clientKey[i] ^= proof[i];
        }

        return CryptographicOperations.FixedTimeEquals(CryptographicOperations.HashData(hash, clientKey), keys.StoredKey);
    }
}

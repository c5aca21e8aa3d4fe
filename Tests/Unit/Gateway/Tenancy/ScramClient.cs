using System.Security.Cryptography;
using System.Text;

namespace Tests.Unit.Tenancy;

/// <summary>The client's side of SCRAM, written from RFC 5802 alone.</summary>
internal sealed class ScramClient(HashAlgorithmName hash, string user, string password, string nonce = "client-nonce", string gs2 = "n,,")
{
    private byte[] _serverSignature = [];

    /// <summary>The first message without its GS2 header.</summary>
    public string Bare { get; init; } = $"n={user},r={nonce}";

    public byte[] First => Encoding.UTF8.GetBytes(gs2 + Bare);

    /// <summary>The last message, in answer to the server's first.</summary>
    public byte[] Final(ReadOnlySpan<byte> serverFirst, Func<string, string>? change = null)
    {
        var text = Encoding.UTF8.GetString(serverFirst);
        var fields = text.Split(',').ToDictionary(f => f[0], f => f[2..]);
        var salted = Rfc2898DeriveBytes.Pbkdf2(
            password, Convert.FromBase64String(fields['s']), int.Parse(fields['i']), hash, hash == HashAlgorithmName.SHA512 ? 64 : 32);
        var clientKey = CryptographicOperations.HmacData(hash, salted, "Client Key"u8);
        var storedKey = CryptographicOperations.HashData(hash, clientKey);
        var withoutProof = $"c={Convert.ToBase64String(Encoding.UTF8.GetBytes(gs2))},r={fields['r']}";
        withoutProof = change?.Invoke(withoutProof) ?? withoutProof;
        var signed = Encoding.UTF8.GetBytes($"{Bare},{text},{withoutProof}");
        var proof = CryptographicOperations.HmacData(hash, storedKey, signed);
        for (var i = 0; i < proof.Length; i++)
        {
            proof[i] ^= clientKey[i];
        }

        _serverSignature = CryptographicOperations.HmacData(hash, CryptographicOperations.HmacData(hash, salted, "Server Key"u8), signed);
        return Encoding.UTF8.GetBytes($"{withoutProof},p={Convert.ToBase64String(proof)}");
    }

    /// <summary>Whether the server's last message proves that it knows the password's keys.</summary>
    public bool Trusts(ReadOnlySpan<byte> serverFinal) => Encoding.UTF8.GetString(serverFinal) == $"v={Convert.ToBase64String(_serverSignature)}";
}

using OpSync.Codec.Json;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace OpSync.Gateway.Security;

/// <summary>The configured tokens, stored as hashes. A lookup takes the same time whether or not the token exists.</summary>
/// <remarks>Generated tokens have 256 random bits and cannot be guessed, so an unsalted hash is sufficient.</remarks>
internal sealed class TokenRegistry(IReadOnlyList<GatewayToken> tokens, JwtSecret? jwtSecret, TimeProvider time)
{
    /// <summary>Maximum token length. Real tokens have about 50 characters, JWTs a few hundred.</summary>
    public const int TextMax = 1_024;

    /// <summary>Minimum length of a token that another program generated: 95 bits in letters and digits.</summary>
    public const int TextMin = 16;

    /// <summary>Prefix of tokens from <see cref="Create"/>, so that secret scanners can recognize them.</summary>
    public const string Prefix = "opsync_";

    /// <summary>The token name of every caller with a JWT.</summary>
    public const string JwtName = "jwt";

    private static readonly GatewayToken JwtHolder = new(JwtName, [], GatewayScopes.All);

    /// <summary>Generates a token and the hash to store in the configuration.</summary>
    public static (string Token, byte[] Hash) Create()
    {
        string token = Prefix + Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(32));
        return (token, HashOf(token));
    }

    public static byte[] HashOf(string token) => SHA256.HashData(Encoding.UTF8.GetBytes(token));

    /// <summary>True if a token is long enough, and can be sent in an HTTP header.</summary>
    public static bool IsWellFormed(string token) =>
        token.Length is >= TextMin and <= TextMax && !token.AsSpan().ContainsAnyExceptInRange('!', '~');

    public GatewayToken? Find(string text)
    {
        if (text.Length is 0 or > TextMax) return null;
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes(text), hash);
        GatewayToken? found = null;
        foreach (GatewayToken token in tokens)
        {
            // Compare all tokens, so that timing does not reveal which one matched.
            if (CryptographicOperations.FixedTimeEquals(hash, token.Hash)) found = token;
        }

        if (found is not null || jwtSecret is not { } secret) return found;
        bool isValid = JsonWebToken.IsValid(text, secret, time.GetUtcNow(), out DateTimeOffset? expires);
        return isValid ? JwtHolder with { Expires = expires } : null;
    }
}

using System.Security.Cryptography;
using System.Text;
using OpSync.Codec.Primitives;

namespace OpSync.Libp2p.Identity;

/// <summary>Reads the file that holds an identity's private key.</summary>
internal static class PeerKeyFile
{
    /// <summary>
    /// Longest file read, in bytes: an RSA key message in base64 fits, so that its kind can be named in the refusal.
    /// </summary>
    private const int SizeMax = 16_384;

    public static KeyFileFault TryRead(string path, out PeerIdentity? identity)
    {
        identity = null;
        byte[] bytes;
        try
        {
            using FileStream file = File.OpenRead(path);
            if (file.Length > SizeMax) return KeyFileFault.Unreadable;
            bytes = new byte[file.Length];
            file.ReadExactly(bytes);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return KeyFileFault.NotFound;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return KeyFileFault.Unreadable;
        }

        if (!FileText.TryRead(bytes, out ReadOnlyMemory<byte> utf8, out _)) return KeyFileFault.Malformed;
        string text = Encoding.UTF8.GetString(utf8.Span).Trim();
        CryptographicOperations.ZeroMemory(bytes);
        Span<byte> key = stackalloc byte[PeerIdentity.PrivateKeySize];
        if (Hex.TryDecodeExact(text, key))
        {
            return PeerIdentity.TryFromPrivateKey(KeyType.Secp256k1, key, out identity)
                ? KeyFileFault.None
                : KeyFileFault.Malformed;
        }

        byte[] message = new byte[text.Length];
        return Convert.TryFromBase64String(text, message, out int written)
            ? PeerIdentity.TryRead(message.AsSpan(0, written), out identity)
            : KeyFileFault.Malformed;
    }
}

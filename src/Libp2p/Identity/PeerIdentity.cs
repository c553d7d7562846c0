using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using OpSync.Libp2p.Crypto;

namespace OpSync.Libp2p.Identity;

/// <summary>The local peer's key pair: it signs, and its public half names the peer. Safe for any thread.</summary>
/// <remarks>Never printed; <see cref="ToString"/> gives the peer id. Disposing erases the key.</remarks>
public abstract class PeerIdentity : IDisposable
{
    /// <summary>Size of a private key in bytes, in both kinds.</summary>
    public const int PrivateKeySize = 32;

    private readonly byte[] _privateKey;

    private protected PeerIdentity(PublicKey publicKey, ReadOnlySpan<byte> privateKey)
    {
        PublicKey = publicKey;
        Id = PeerId.FromPublicKey(publicKey);
        _privateKey = privateKey.ToArray();
    }

    public PeerId Id { get; }

    public PublicKey PublicKey { get; }

    private protected ReadOnlySpan<byte> PrivateKey => _privateKey;

    /// <summary>A new random identity, Ed25519 or secp256k1.</summary>
    /// <exception cref="ArgumentOutOfRangeException">RSA and ECDSA identities are not created here.</exception>
    public static PeerIdentity Create(KeyType type)
    {
        if (type is not (KeyType.Ed25519 or KeyType.Secp256k1))
            throw new ArgumentOutOfRangeException(nameof(type), type, "An identity is an Ed25519 or a secp256k1 key.");
        while (true)   // nearly every number of 256 bits is a key
        {
            byte[] secret = RandomNumberGenerator.GetBytes(PrivateKeySize);
            bool isKey = TryFromPrivateKey(type, secret, out PeerIdentity? identity);
            CryptographicOperations.ZeroMemory(secret);
            if (isKey) return identity!;
        }
    }

    /// <summary>
    /// The identity of a raw private key of 32 bytes: an Ed25519 seed, or a secp256k1 scalar from 1 to the order - 1.
    /// </summary>
    public static bool TryFromPrivateKey(
        KeyType type, ReadOnlySpan<byte> privateKey, [NotNullWhen(true)] out PeerIdentity? identity)
    {
        identity = null;
        if (privateKey.Length != PrivateKeySize) return false;
        if (type == KeyType.Ed25519) identity = new Ed25519Identity(privateKey);
        else if (type == KeyType.Secp256k1) identity = Secp256k1Identity.TryOpen(privateKey);
        return identity is not null;
    }

    /// <summary>Reads a private key message of the peer-ids spec.</summary>
    public static KeyFileFault TryRead(ReadOnlySpan<byte> protobuf, out PeerIdentity? identity)
    {
        identity = null;
        if (!PublicKey.TryReadMessage(protobuf, out KeyType type, out ReadOnlySpan<byte> data)) return KeyFileFault.Malformed;
        switch (type)
        {
            case KeyType.Secp256k1:
                return TryFromPrivateKey(KeyType.Secp256k1, data, out identity) ? KeyFileFault.None : KeyFileFault.Malformed;
            case KeyType.Ed25519:
                // The seed and its public key; old files repeat the public key. Every copy must be the seed's.
                if (data.Length is not (64 or 96)) return KeyFileFault.Malformed;
                PeerIdentity read = new Ed25519Identity(data[..PrivateKeySize]);
                for (int at = PrivateKeySize; at < data.Length; at += Ed25519.KeySize)
                {
                    if (data.Slice(at, Ed25519.KeySize).SequenceEqual(read.PublicKey.Data.Span)) continue;
                    read.Dispose();
                    return KeyFileFault.Malformed;
                }

                identity = read;
                return KeyFileFault.None;
            default:
                return KeyFileFault.UnsupportedType;
        }
    }

    /// <summary>Reads a key file: 64 hex digits are a secp256k1 key, as in op-node's <c>opnode_p2p_priv.txt</c>; anything else
    /// must be a libp2p private key message in base64.</summary>
    public static bool TryLoad(string path, [NotNullWhen(true)] out PeerIdentity? identity, out KeyFileFault fault)
    {
        fault = PeerKeyFile.TryRead(path, out identity);
        return identity is not null;
    }

    /// <summary>Returns the content of a key file that <see cref="TryLoad"/> reads. It contains the private key.</summary>
    public byte[] ExportKeyFile() => System.Text.Encoding.ASCII.GetBytes(ToText() + "\n");

    /// <summary>Signs a message in the form the key's kind has in libp2p: 64 bytes for Ed25519, low-S DER over SHA-256 for
    /// secp256k1.</summary>
    public abstract byte[] Sign(ReadOnlySpan<byte> message);

    /// <summary>Copies the secp256k1 private key, so that the node has the same identity on other networks.</summary>
    /// <param name="key">Receives <see cref="PrivateKeySize"/> bytes. The caller erases them.</param>
    /// <returns>False for other key types.</returns>
    public bool TryCopySecp256k1(Span<byte> key) => PublicKey.Type == KeyType.Secp256k1 && _privateKey.AsSpan().TryCopyTo(key);

    /// <summary>Derives a 32-byte key for another purpose. It reveals nothing about the identity key.</summary>
    /// <param name="purpose">Domain separator: each purpose yields a different key.</param>
    public byte[] DeriveKey(string purpose) => HKDF.DeriveKey(
        HashAlgorithmName.SHA256, _privateKey, PrivateKeySize, info: System.Text.Encoding.UTF8.GetBytes(purpose));

    public sealed override string ToString() => Id.ToString();

    public void Dispose()
    {
        Dispose(disposing: true);
        GC.SuppressFinalize(this);
    }

    /// <summary>Erases the key.</summary>
    protected virtual void Dispose(bool disposing) => CryptographicOperations.ZeroMemory(_privateKey);

    private protected abstract string ToText();
}

using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Secp256k1;

/// <summary>A node's secret key on the curve secp256k1: it signs, and agrees on secrets. Safe for any thread.</summary>
/// <remarks>Disposing erases the secret; the key then throws. The secret is never printed.</remarks>
public sealed class NodeKey : IDisposable
{
    /// <summary>Bytes of a secret: a number from 1 to the order of the group, less 1.</summary>
    public const int SecretSize = 32;

    /// <summary>Bytes of a signature from which the key can be recovered: r, s and the recovery id, 0 or 1.</summary>
    public const int RecoverableSize = 65;

    /// <summary>A sequence of two numbers of 33 bytes.</summary>
    private const int DerSizeMax = 72;

    // Pinned, so that the garbage collector leaves no copy of it behind.
    private readonly byte[] _secret = GC.AllocateArray<byte>(SecretSize, pinned: true);

    private NodeKey(ReadOnlySpan<byte> secret, byte[] nativeForm)
    {
        secret.CopyTo(_secret);
        PublicKey = new NodePublicKey(nativeForm);
    }

    /// <summary>Its public half.</summary>
    public NodePublicKey PublicKey { get; }

    /// <summary>A new random key.</summary>
    public static NodeKey Create()
    {
        using RandomNumberGenerator random = RandomNumberGenerator.Create();
        return Create(random);
    }

    /// <summary>A new key of these random numbers.</summary>
    public static NodeKey Create(RandomNumberGenerator random)
    {
        Span<byte> secret = stackalloc byte[SecretSize];
        while (true)   // nearly every number of 256 bits is below the order of the group
        {
            random.GetBytes(secret);
            bool isKey = TryCreate(secret, out NodeKey? key);
            CryptographicOperations.ZeroMemory(secret);
            if (isKey) return key!;
        }
    }

    /// <summary>False for another length, for 0, and for the order of the group and above.</summary>
    public static bool TryCreate(ReadOnlySpan<byte> secret, [NotNullWhen(true)] out NodeKey? key)
    {
        byte[] nativeForm = new byte[Libsecp256k1.PointSize];
        bool isKey = secret.Length == SecretSize && Libsecp256k1.TryCreatePoint(nativeForm, secret);
        key = isKey ? new NodeKey(secret, nativeForm) : null;
        return isKey;
    }

    /// <summary>Signs a hash. The same hash gives the same signature (RFC 6979), and s is the lower one.</summary>
    /// <param name="signature">Receives r and s, 64 bytes, and the recovery id if there is room for it.</param>
    public void Sign(ReadOnlySpan<byte> hash, Span<byte> signature)
    {
        if (hash.Length != Hash32.Size) throw new ArgumentException($"A hash has {Hash32.Size} bytes.", nameof(hash));
        if (!Libsecp256k1.TrySign(signature, out int recoveryId, hash, _secret)) throw Disposed();
        if (signature.Length >= RecoverableSize) signature[RecoverableSize - 1] = (byte)recoveryId;
    }

    /// <summary>Signs a hash in DER, as libp2p has it.</summary>
    public byte[] SignDer(ReadOnlySpan<byte> hash)
    {
        Span<byte> der = stackalloc byte[DerSizeMax];
        if (hash.Length != Hash32.Size) throw new ArgumentException($"A hash has {Hash32.Size} bytes.", nameof(hash));
        if (!Libsecp256k1.TrySignDer(der, out int size, hash, _secret)) throw Disposed();
        return der[..size].ToArray();
    }

    /// <summary>The secret that both keys share, as the point that discv5 uses.</summary>
    /// <param name="compressed">Receives 33 bytes: 02 or 03, and x. The caller erases them.</param>
    public void AgreeOnPoint(NodePublicKey other, Span<byte> compressed)
    {
        if (!Libsecp256k1.TryMultiply(compressed, other.NativeForm, _secret)) throw Disposed();
    }

    /// <summary>The secret that both keys share, as the coordinate x that RLPx uses.</summary>
    public void AgreeOnX(NodePublicKey other, Span<byte> x)
    {
        Span<byte> compressed = stackalloc byte[NodePublicKey.CompressedSize];
        AgreeOnPoint(other, compressed);
        compressed[1..].CopyTo(x);
        CryptographicOperations.ZeroMemory(compressed);
    }

    /// <summary>Erases the secret.</summary>
    public void Dispose() => CryptographicOperations.ZeroMemory(_secret);

    /// <summary>The id of the node, never the secret.</summary>
    public override string ToString() => PublicKey.Id.ToString();

    // The library rejects a previously valid key only after it has been zeroed.
    private static ObjectDisposedException Disposed() => new(nameof(NodeKey));
}

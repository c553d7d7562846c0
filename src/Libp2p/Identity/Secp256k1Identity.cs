using System.Security.Cryptography;
using OpSync.Codec.Secp256k1;

namespace OpSync.Libp2p.Identity;

/// <summary>An identity over a secp256k1 key: op-node's kind.</summary>
internal sealed class Secp256k1Identity : PeerIdentity
{
    private readonly NodeKey _key;

    private Secp256k1Identity(NodeKey key, ReadOnlySpan<byte> privateKey)
        : base(PublicKey.From(key.PublicKey), privateKey) => _key = key;

    public static Secp256k1Identity? TryOpen(ReadOnlySpan<byte> privateKey) =>
        NodeKey.TryCreate(privateKey, out NodeKey? key) ? new(key, privateKey) : null;

    public override byte[] Sign(ReadOnlySpan<byte> message) => _key.SignDer(SHA256.HashData(message));

    private protected override string ToText() => Convert.ToHexStringLower(PrivateKey);

    protected override void Dispose(bool disposing)
    {
        _key.Dispose();
        base.Dispose(disposing);
    }
}

using System.Numerics;
using System.Security.Cryptography;
using System.Text;
using OpSync.Codec.OpStack;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Reference;

/// <summary>
/// op-node's validation rules for gossiped blocks (p2p/gossip.go), applied in order on the chain of <see cref="SlowResponse"/>.
/// </summary>
/// <param name="Rule">The first violated rule. <see cref="GossipRule.BadSnappy"/> covers all compression errors.</param>
/// <param name="Signer">20 bytes, or null if the signer is unrecoverable or was not checked.</param>
/// <param name="Payload">The block, if it parses.</param>
/// <param name="Ssz">The block's bytes.</param>
internal sealed record SlowGossipedBlock(GossipRule Rule, byte[]? Signer = null, SlowPayload? Payload = null, byte[]? Ssz = null)
{
    private const int SignatureSize = 65;
    private const int LengthSizeMax = 10;

    public static SlowGossipedBlock Read(byte[] data, int version, byte[][] signers, long unixSeconds)
    {
        if (SlowSnappy.Block(data, PayloadByNumber.SizeMax, LengthSizeMax) is not { Length: > SignatureSize } content)
            return new(GossipRule.BadSnappy);
        if (signers.Length == 0) return new(GossipRule.NoSigner);
        byte[] ssz = content[SignatureSize..];
        byte[] signature = content[..SignatureSize];
        if (signature[^1] is 4 or 5) signature[^1] -= 4;
        byte[]? signer = SlowSecp256k1.Recover(SignedHash(ssz), signature);
        if (signer is null || !signers.Any(signer.SequenceEqual)) return new(GossipRule.WrongSigner, signer);
        if (SlowPayload.Decode(ssz, version) is not { } payload) return new(GossipRule.BadPayload, signer);
        return new(Validate(payload, unixSeconds), signer, payload, ssz);
    }

    /// <summary>What a sequencer signs: keccak of a domain of zeros, the chain's id and the keccak of the block.</summary>
    public static byte[] SignedHash(byte[] ssz) => SlowKeccak.Hash(
        [.. new byte[32], .. SlowSecp256k1.Bytes(SlowResponse.Chain.ChainId), .. SlowKeccak.Hash(ssz)]);

    /// <summary>The message ID: 20 bytes of SHA-256 over whether the message decompresses, its topic and its content.</summary>
    public static byte[] IdOf(string topic, byte[] data)
    {
        byte[]? content = SlowSnappy.Block(data, PayloadByNumber.SizeMax, LengthSizeMax);
        byte[] name = Encoding.UTF8.GetBytes(topic), size = BitConverter.GetBytes((ulong)name.Length);
        return SHA256.HashData([content is null ? (byte)0 : (byte)1, 0, 0, 0, .. size, .. name, .. content ?? data])[..20];
    }

    private static GossipRule Validate(SlowPayload payload, long unixSeconds)
    {
        BigInteger age = unixSeconds - (BigInteger)payload.Timestamp;
        if (age > 60) return GossipRule.TooOld;
        if (age < -5) return GossipRule.TooEarly;
        if (payload.Transactions.Any(t => t.Length == 0)) return GossipRule.Unusable;
        if (!payload.BlockHash().AsSpan().SequenceEqual(payload.StatedHash)) return GossipRule.WrongHash;
        if (payload.Version >= 3)
        {
            ulong used = BitConverter.ToUInt64(payload.Fields[15]), excess = BitConverter.ToUInt64(payload.Fields[16]);
            bool mayUse = payload.Timestamp >= SlowResponse.TimestampOf(SlowResponse.Jovian);
            if (excess != 0 || (used != 0 && !mayUse)) return GossipRule.BlobGas;
        }

        if (SlowResponse.VersionAt(payload.Timestamp) != payload.Version) return GossipRule.OtherLayout;

        // The genesis of this chain has a hash that no block can have.
        return payload.Number == 0 ? GossipRule.Unusable : GossipRule.None;
    }
}

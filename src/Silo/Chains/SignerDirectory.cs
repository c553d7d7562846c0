using System.Collections.Concurrent;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;

namespace OpSync.Silo.Chains;

/// <summary>Whose signatures count on each chain, as the head grains told this silo last. Thread-safe.</summary>
internal sealed class SignerDirectory
{
    private readonly ConcurrentDictionary<ulong, BlockSigners> _signers = new();

    /// <summary>The signers of a chain; none if they are not known here yet.</summary>
    public BlockSigners Get(ulong chainId) => _signers.GetValueOrDefault(chainId);

    /// <summary>Takes what a head grain said.</summary>
    public void Set(ulong chainId, SignerSet signers) =>
        _signers[chainId] = new BlockSigners(Parse(signers.Current), Parse(signers.Previous));

    /// <summary>A signature that came with a block, if it is one of the chain's signers; otherwise null.</summary>
    /// <param name="ssz">The payload, with its envelope from version 3 on.</param>
    /// <param name="signature">65 bytes, or null.</param>
    public byte[]? Check(ulong chainId, ReadOnlySpan<byte> ssz, byte[]? signature)
    {
        if (signature is null || Get(chainId) is not { Current: not null } signers) return null;
        return BlockSignature.TryRecover(chainId, ssz, signature, out Address signer)
            && signers.Contains(signer) ? signature : null;
    }

    private static Address? Parse(string? text) => Address.TryParse(text, out Address address) ? address : null;
}

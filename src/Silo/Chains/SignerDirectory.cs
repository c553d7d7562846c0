using System.Collections.Concurrent;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;

namespace OpSync.Silo.Chains;

/// <summary>The valid signers of each chain, as last reported by its head grain. Thread-safe.</summary>
internal sealed class SignerDirectory
{
    private readonly ConcurrentDictionary<ulong, BlockSigners> _signers = new();

    /// <summary>The signers of a chain; none if they are not known here yet.</summary>
    public BlockSigners Get(ulong chainId) => _signers.GetValueOrDefault(chainId);

    /// <summary>Stores the signers reported by a head grain.</summary>
    public void Set(ulong chainId, SignerSet signers) =>
        _signers[chainId] = new BlockSigners(Parse(signers.Current), Parse(signers.Previous));

    /// <summary>Returns the signature if one of the chain's signers made it; otherwise null.</summary>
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

using System.Collections.Concurrent;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Sync.Heads;

namespace OpSync.Silo.Chains;

/// <summary>The valid signers of each chain, as last reported by its head grain. Thread-safe.</summary>
/// <remarks>A different signer that this silo has read from L1 takes precedence until the head grain reports a change.</remarks>
internal sealed class SignerDirectory
{
    private readonly ConcurrentDictionary<ulong, BlockSigners> _signers = new();
    private readonly Dictionary<ulong, BlockSigners> _reported = [];
    private readonly Dictionary<ulong, SignerRotation> _localRotations = [];
    private readonly Lock _lock = new();

    /// <summary>The signers of a chain; none if they are not known here yet.</summary>
    public BlockSigners Get(ulong chainId) => _signers.GetValueOrDefault(chainId);

    /// <summary>Stores the signers reported by a head grain.</summary>
    public void Set(ulong chainId, SignerSet signers)
    {
        BlockSigners reported = new(Parse(signers.Current), Parse(signers.Previous));
        lock (_lock)
        {
            if (reported.Current != _reported.GetValueOrDefault(chainId).Current) _localRotations.Remove(chainId);
            _reported[chainId] = reported;
            if (!_localRotations.ContainsKey(chainId)) _signers[chainId] = reported;
        }
    }

    /// <summary>Stores the signer that this silo has read from L1.</summary>
    public void SetFromL1(ulong chainId, Address signer, DateTimeOffset now)
    {
        lock (_lock)
        {
            if (!_localRotations.TryGetValue(chainId, out SignerRotation? rotation))
            {
                // A lagging L1 endpoint may still return the previous signer.
                BlockSigners known = Get(chainId);
                if (known.Contains(signer)) return;
                rotation = new SignerRotation(known.Current, previous: null, now);
                _localRotations[chainId] = rotation;
            }

            rotation.Set(signer, now);
            _signers[chainId] = rotation.At(now);
        }
    }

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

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

    /// <summary>The signers of each chain's latest rotation, once the new one has signed.</summary>
    private readonly ConcurrentDictionary<ulong, BlockSigners> _confirmed = new();
    private readonly Lock _lock = new();

    /// <summary>The signers of a chain; none if they are not known here yet.</summary>
    public BlockSigners Get(ulong chainId) => _signers.GetValueOrDefault(chainId);

    /// <summary>The signers of a chain, including a retired one, which other nodes may still accept.</summary>
    public BlockSigners GetWithRetired(ulong chainId) =>
        _confirmed.TryGetValue(chainId, out BlockSigners both) ? both : Get(chainId);

    /// <summary>The new signer of the latest rotation, if it has signed a block; otherwise null.</summary>
    public Address? GetConfirmed(ulong chainId) => _confirmed.GetValueOrDefault(chainId).Current;

    /// <summary>Records a new valid block. As in op-node, the current signer's first block retires the previous signer.</summary>
    public void Confirm(ulong chainId, Address signer)
    {
        if (Get(chainId).Previous is null) return;
        lock (_lock)
        {
            BlockSigners signers = Get(chainId);
            if (signers.Current != signer || signers.Previous is null) return;
            _confirmed[chainId] = signers;
            Publish(chainId, signers);
        }
    }

    /// <summary>Stores the signers reported by a head grain.</summary>
    public void Set(ulong chainId, SignerSet signers)
    {
        BlockSigners reported = new(Parse(signers.Current), Parse(signers.Previous));
        lock (_lock)
        {
            if (reported.Current != _reported.GetValueOrDefault(chainId).Current) _localRotations.Remove(chainId);
            _reported[chainId] = reported;
            if (!_localRotations.ContainsKey(chainId)) Publish(chainId, reported);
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
                BlockSigners known = GetWithRetired(chainId);
                if (known.Contains(signer)) return;
                rotation = new SignerRotation(known.Current, previous: null, now);
                _localRotations[chainId] = rotation;
            }

            rotation.Set(signer, now);
            Publish(chainId, rotation.At(now));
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

    /// <summary>Omits a retired signer, which the head grain reports until it learns of the confirmation.</summary>
    private void Publish(ulong chainId, BlockSigners signers)
    {
        bool isConfirmed = GetConfirmed(chainId) == signers.Current;
        if (!isConfirmed) _confirmed.TryRemove(chainId, out _);
        _signers[chainId] = isConfirmed ? new BlockSigners(signers.Current) : signers;
    }

    private static Address? Parse(string? text) => Address.TryParse(text, out Address address) ? address : null;
}

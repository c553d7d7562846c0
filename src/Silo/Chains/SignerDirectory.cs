using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Sync.Chains;

namespace OpSync.Silo.Chains;

/// <summary>This silo's copy of each chain's <see cref="SignerRotation"/>. Thread-safe.</summary>
/// <remarks>
/// The silo's own blocks and L1 reads advance the copy, so that gossip follows a rotation without the head grain. That grain's
/// report may be behind, so it counts only where it has changed, or once the silo no longer reads L1.
/// </remarks>
internal sealed class SignerDirectory(TimeProvider? time = null)
{
    /// <summary>Two periods of the L1 reads. An older read may be of an L1 block that was reorged out.</summary>
    private static readonly TimeSpan L1ReadLifetime = TimeSpan.FromMinutes(20);

    private readonly TimeProvider _time = time ?? TimeProvider.System;
    private readonly Dictionary<ulong, SignerRotation> _rotations = [];
    private readonly Dictionary<ulong, BlockSigners> _reported = [];
    private readonly Dictionary<ulong, Address?> _builtIn = [];
    private readonly Dictionary<ulong, long> _readAt = [];
    private readonly Lock _lock = new();

    /// <summary>The signers of a chain; none if they are not known here yet.</summary>
    public BlockSigners Get(ulong chainId)
    {
        lock (_lock) return _rotations.GetValueOrDefault(chainId)?.At(_time.GetUtcNow()) ?? default;
    }

    /// <summary>The signers of a chain, including a retired one, which other nodes may still accept.</summary>
    public BlockSigners GetWithRetired(ulong chainId)
    {
        lock (_lock)
        {
            BlockSigners signers = Get(chainId);
            return signers with { Previous = signers.Previous ?? FindRetired(chainId) };
        }
    }

    /// <inheritdoc cref="SignerSet.BuiltIn"/>
    public Address? GetBuiltIn(ulong chainId)
    {
        lock (_lock) return _builtIn.GetValueOrDefault(chainId);
    }

    /// <summary>The new signer of the latest rotation, if it has signed a block; otherwise null.</summary>
    public Address? GetConfirmed(ulong chainId)
    {
        lock (_lock) return FindRetired(chainId) is null ? null : Get(chainId).Current;
    }

    /// <summary>Records a new valid block. As in op-node, the current signer's first block retires the previous signer.</summary>
    public void Confirm(ulong chainId, Address signer)
    {
        lock (_lock) _rotations.GetValueOrDefault(chainId)?.Confirm(signer);
    }

    /// <summary>Stores the signers reported by a head grain.</summary>
    public void Set(ulong chainId, SignerSet signers)
    {
        BlockSigners reported = new(Parse(signers.Current), Parse(signers.Previous));
        lock (_lock)
        {
            BlockSigners before = _reported.GetValueOrDefault(chainId);
            _reported[chainId] = reported;
            _builtIn[chainId] = Parse(signers.BuiltIn);
            bool isConfirmed = before.Previous is not null && reported.Previous is null;
            if (reported.Current != before.Current)
            {
                isConfirmed = GetConfirmed(chainId) == reported.Current;
                _rotations[chainId] =
                    new SignerRotation(reported.Current, reported.Previous, _time.GetUtcNow(), Parse(signers.Retired));
            }
            else if (reported.Current is { } signer && IsL1ReadExpired(chainId))
            {
                _rotations[chainId].Set(signer, _time.GetUtcNow());
            }

            if (isConfirmed && reported.Current is { } current) Confirm(chainId, current);
        }
    }

    /// <summary>Stores the signer that this silo has read from L1. After a failed read, the known signers stay valid.</summary>
    public void SetFromL1(ulong chainId, SignerUpdate update)
    {
        if (Parse(update.Signer) is not { } signer) return;
        lock (_lock)
        {
            DateTimeOffset now = _time.GetUtcNow();
            _rotations.TryAdd(chainId, new SignerRotation(signer, previous: null, now));
            SignerRotation rotation = _rotations[chainId];
            if (rotation.IsOutdated(signer, update.L1Time, now)) return;
            rotation.Set(signer, now);
            _readAt[chainId] = _time.GetTimestamp();
        }
    }

    /// <summary>Returns the signature if one of the chain's signers made it; otherwise null.</summary>
    /// <param name="ssz">The payload, with its envelope from version 3 on.</param>
    /// <param name="signature">65 bytes, or null.</param>
    public byte[]? Check(ulong chainId, ReadOnlySpan<byte> ssz, byte[]? signature) =>
        FindSigner(chainId, ssz, signature) is null ? null : signature;

    /// <summary>Like <see cref="Check"/>, but returns the signer.</summary>
    public Address? FindSigner(ulong chainId, ReadOnlySpan<byte> ssz, byte[]? signature)
    {
        if (signature is null || Get(chainId) is not { Current: not null } signers) return null;
        return BlockSignature.TryRecover(chainId, ssz, signature, out Address signer) && signers.Contains(signer) ? signer : null;
    }

    /// <summary>A rotation that a signed block has confirmed stays, so that a lagging grain cannot revive the old key.</summary>
    private bool IsL1ReadExpired(ulong chainId) => _readAt.TryGetValue(chainId, out long at)
        && _time.GetElapsedTime(at) >= L1ReadLifetime && GetConfirmed(chainId) is null;

    private Address? FindRetired(ulong chainId) => _rotations.GetValueOrDefault(chainId)?.RetiredAt(_time.GetUtcNow());

    private static Address? Parse(string? text) => Address.TryParse(text, out Address address) ? address : null;
}

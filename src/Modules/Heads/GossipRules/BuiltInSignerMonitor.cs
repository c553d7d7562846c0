using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.GossipRules;

/// <summary>Decides whether a built-in signer is still trusted, from the signatures on a trusted source's blocks.</summary>
/// <remarks>
/// <code>
///           other keys sign the source's blocks for 2 minutes, and the built-in signer signs none of them
/// trusted ─────────────────────────────────────────────────────────────────────────────────────────────► suspended
///         ◄─────────────────────────────────────────────────────────────────────────────────────────────
///           the built-in signer signs the source's blocks for 10 minutes, and no other key signs any block
/// </code>
/// Anyone can re-sign a real block, so this evidence never makes another key trusted. It can suspend a valid signer, but only
/// while that signer's blocks do not arrive anyway. The holder of a retired key can re-sign real blocks too, so a suspension
/// lasts while both keys sign.
/// </remarks>
/// <param name="isSuspended">The persisted decision. The evidence is collected again after a restart.</param>
internal sealed class BuiltInSignerMonitor(bool isSuspended)
{
    /// <summary>Long enough for a silo that has just started to find peers that relay the built-in signer's blocks.</summary>
    private static readonly TimeSpan SuspendAfter = TimeSpan.FromMinutes(2);

    /// <summary>Longer than a restart of the gossip peers, which the holder of a retired key could otherwise exploit.</summary>
    private static readonly TimeSpan RestoreAfter = TimeSpan.FromMinutes(10);

    /// <summary>Minimum number of blocks, so that the blocks before and after a halt of the chain decide nothing.</summary>
    private const int BlocksMin = 3;

    private readonly RecentBlocks _reported = new();
    private readonly RecentBlocks _byBuiltIn = new();
    private readonly RecentBlocks _byOthers = new();   // separate, so that a flood cannot evict the built-in signer's blocks
    private Evidence? _evidence;

    /// <summary>True if the built-in signer's blocks must not be accepted.</summary>
    public bool IsSuspended { get; private set; } = isSuspended;

    /// <summary>Records a block that a trusted source reports, before or after gossip has delivered it.</summary>
    public void OnSourceBlock(BlockId block, Instant now)
    {
        if (_reported.Add(block, now)) Evaluate(block, now);
    }

    /// <summary>Records a new block with the built-in signer's signature.</summary>
    public void OnBuiltInBlock(BlockId block, Instant now)
    {
        if (_byBuiltIn.Add(block, now)) Evaluate(block, now);
    }

    /// <summary>Records a new block with the signature of any other key.</summary>
    public void OnOtherBlock(BlockId block, Instant now)
    {
        if (IsSuspended) _evidence = null;
        else if (_byOthers.Add(block, now)) Evaluate(block, now);
    }

    private void Evaluate(BlockId block, Instant now)
    {
        if (!_reported.Contains(block, now)) return;
        bool isByBuiltIn = _byBuiltIn.Contains(block, now);
        if (IsSuspended)
        {
            if (isByBuiltIn) Count(block, RestoreAfter, now);
        }
        else if (isByBuiltIn)
        {
            _evidence = null;
        }
        else if (_byOthers.Contains(block, now))
        {
            Count(block, SuspendAfter, now);
        }
    }

    private void Count(BlockId block, TimeSpan required, Instant now)
    {
        if (block.Number <= _evidence?.Highest) return;
        _evidence = new Evidence(_evidence?.Since ?? now, block.Number, (_evidence?.Blocks ?? 0) + 1);
        if (_evidence.Blocks < BlocksMin || now - _evidence.Since < required) return;
        IsSuspended = !IsSuspended;
        _evidence = null;
    }

    /// <summary>The uninterrupted evidence against the current decision.</summary>
    private sealed record Evidence(Instant Since, ulong Highest, int Blocks);
}

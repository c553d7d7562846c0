using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.Following.Legacy;
using OpSync.Modules.Heads.GossipRules;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.Following;

/// <summary>
/// Tracks a chain's accepted signers and their origin. A configured or built-in signer applies until L1 reports another one.
/// A built-in signer that L1 has not confirmed is not accepted while the <see cref="BuiltInSignerMonitor"/> suspends it.
/// </summary>
internal sealed class HeadSigners
{
    private readonly TimeProvider _time;
    private readonly SteadyTime _steady;
    private readonly SignerRotation _rotation;
    private BuiltInSignerMonitor _monitor;
    private bool _isFromL1;

    public HeadSigners(FollowOptions options, HeadDocument document, TimeProvider time)
    {
        Options = options;
        _time = time;
        _steady = new SteadyTime(time);
        _monitor = new BuiltInSignerMonitor(document.IsSignerSuspended);
        _rotation = new SignerRotation(
            Parse(document.Signer), Parse(document.PreviousSigner), document.SignerChangedAt, Parse(document.RetiredSigner));
        IsAwaited = options.L1 is not null && Configured is null;

        // A signer from L1 stays, because applying an unchanged setting again would make a retired key valid.
        bool wasFromL1 = document.IsSignerFromL1 ?? SignerOrigin.IsFromL1(document, options.Signer);
        bool hasChanged = Configured is not null && document.ConfiguredSigner is { } previous && Parse(previous) != Configured;
        _isFromL1 = wasFromL1 && (options.L1 is not null || options.Signer is null) && !hasChanged && !IsSuspended;
        bool staysSuspended = IsSuspended && options.IsNetworkSigner && options.Signer == Parse(document.Signer);
        if (_isFromL1 || staysSuspended) return;

        // A removed setting, or the built-in signer of an earlier release, is no rotation, so that key gets no grace period.
        if (!wasFromL1 && Configured is null && !IsSuspended && Parse(document.Signer) != options.Signer)
            _rotation = new SignerRotation(current: null, previous: null, changedAt: default);
        if (options.Signer is { } signer) SetSigner(signer, time.GetUtcNow());
    }

    /// <summary>The configured options for following the chain.</summary>
    public FollowOptions Options { get; }

    /// <summary>True if following is enabled.</summary>
    public bool IsFollowed => Options.IsOn;

    /// <summary>True if a signer is known.</summary>
    public bool HasSigner => Signers.Current is not null;

    /// <summary>True if the built-in signer appears to be retired, so that no signer is accepted.</summary>
    public bool IsSuspended => _monitor.IsSuspended;

    /// <summary>Describes the suspension of the built-in signer, or null.</summary>
    public string? Suspension => IsSuspended && IsFollowed
        ? $"OpSync no longer trusts the built-in signer {Stored.Current}, because another key signed the blocks that the trusted "
            + "source reported. No block is accepted by gossip until chains[].l1 or chains[].signer supplies the signer."
        : null;

    /// <summary>True if the signer is read from L1.</summary>
    public bool IsAwaited { get; }

    /// <summary>When the signer was last read from L1.</summary>
    public DateTimeOffset? ReadAt { get; private set; }

    /// <summary>Reason why the last L1 read failed, or null.</summary>
    public string? Problem { get; private set; }

    /// <summary>Origin of the signer address.</summary>
    public string? From
    {
        get
        {
            if (!HasSigner) return null;
            if (_isFromL1) return "L1";
            return Options.IsNetworkSigner ? "network" : "configuration";
        }
    }

    /// <summary>The accepted signers, as sent to the silos.</summary>
    public SignerSet Set => new(Signers.Current?.ToString(), Signers.Previous?.ToString())
    {
        Retired = Retired?.ToString(),
        BuiltIn = IsBuiltIn ? Options.Signer?.ToString() : null,
    };

    private bool IsBuiltIn => Options.IsNetworkSigner && ReadAt is null && Stored.Current == Options.Signer;

    private Address? Retired => _rotation.RetiredAt(_time.GetUtcNow());

    private Address? Configured => Options.IsNetworkSigner ? null : Options.Signer;

    private BlockSigners Stored => _rotation.At(_time.GetUtcNow());

    private BlockSigners Signers => Options.IsOn && !IsSuspended ? Stored : default;

    /// <summary>Applies the result of an L1 read.</summary>
    /// <returns>The signer, if it has changed or is no longer suspended.</returns>
    public string? Apply(SignerUpdate update)
    {
        Problem = update.Problem;
        DateTimeOffset now = _time.GetUtcNow();
        if (Parse(update.Signer) is not { } signer || _rotation.IsOutdated(signer, update.L1Time, now)) return null;
        ReadAt = now;
        _isFromL1 = true;
        return SetSigner(signer, now) ? update.Signer : null;
    }

    /// <summary>Passes the blocks of a silo's report to the monitor of the built-in signer.</summary>
    /// <returns>True if that begins or ends a suspension.</returns>
    public bool Observe(GossipedBlocks gossip)
    {
        if (!IsBuiltIn) return false;
        bool wasSuspended = IsSuspended;
        Instant now = _steady.Now;

        // A block that both keys have signed must count for the current decision, so that evidence comes first.
        foreach (GossipedBlock accepted in gossip.Blocks) _monitor.OnBuiltInBlock(accepted.Block.Id, now);
        foreach (BlockId block in gossip.ByOtherKeys) _monitor.OnOtherBlock(block, now);
        foreach (BlockId block in gossip.BySuspendedSigner) _monitor.OnBuiltInBlock(block, now);
        return IsSuspended != wasSuspended;
    }

    /// <summary>Passes a trusted source's heads, and their parents, to the monitor of the built-in signer.</summary>
    /// <returns>True if that begins or ends a suspension.</returns>
    public bool Observe(SourceUpdate update)
    {
        if (!IsBuiltIn) return false;
        bool wasSuspended = IsSuspended;
        foreach (L2BlockRef head in new[] { update.Safe, update.Unsafe }.OfType<L2BlockRef>().Where(static h => h.Id.Number > 0))
        {
            _monitor.OnSourceBlock(new BlockId(head.Id.Number - 1, head.ParentHash), _steady.Now);
            _monitor.OnSourceBlock(head.Id, _steady.Now);
        }

        return IsSuspended != wasSuspended;
    }

    /// <summary>Applies a silo's report that a signer has signed a valid block.</summary>
    /// <returns>True if that retires the previous signer.</returns>
    public bool Confirm(string? signer) => Parse(signer) is { } address && _rotation.Confirm(address);

    /// <summary>Writes the signers to the document.</summary>
    public void Save(HeadDocument document)
    {
        BlockSigners signers = Stored;
        document.Signer = signers.Current?.ToString();
        document.IsSignerFromL1 = _isFromL1;
        document.IsSignerSuspended = IsSuspended;
        document.ConfiguredSigner = Configured?.ToString() ?? "";
        document.PreviousSigner = signers.Previous?.ToString();
        document.RetiredSigner = Retired?.ToString();
        document.SignerChangedAt = _rotation.ChangedAt;
    }

    /// <summary>Ends a suspension. Unlike other previous signers, a suspended one gets no grace period.</summary>
    /// <returns>True if the accepted signer has changed.</returns>
    private bool SetSigner(Address signer, DateTimeOffset now)
    {
        bool hasChanged = _rotation.Set(signer, now);
        if (!IsSuspended) return hasChanged;
        _rotation.Confirm(signer);
        _monitor = new BuiltInSignerMonitor(isSuspended: false);
        return true;
    }

    private static Address? Parse(string? text) => Address.TryParse(text, out Address address) ? address : null;
}

using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.Following;

/// <summary>
/// Tracks a chain's accepted signers and their origin. A configured or built-in signer applies until L1 reports another one.
/// </summary>
internal sealed class HeadSigners
{
    private readonly TimeProvider _time;
    private readonly SignerRotation _rotation;

    public HeadSigners(FollowOptions options, HeadDocument document, TimeProvider time)
    {
        Options = options;
        _time = time;
        _rotation = new SignerRotation(
            Parse(document.Signer), Parse(document.PreviousSigner), document.SignerChangedAt, Parse(document.RetiredSigner));
        IsAwaited = options.L1 is not null && Configured is null;

        // The stored signer may come from L1. Applying an unchanged setting again would make a retired key valid.
        bool hasChanged = Configured is not null && document.ConfiguredSigner is { } previous && Parse(previous) != Configured;
        bool keepsStored = options.L1 is not null && document.Signer is not null && !hasChanged;
        if (options.Signer is { } signer && !keepsStored) _rotation.Set(signer, time.GetUtcNow());
    }

    /// <summary>The configured options for following the chain.</summary>
    public FollowOptions Options { get; }

    /// <summary>True if following is enabled.</summary>
    public bool IsFollowed => Options.IsOn;

    /// <summary>True if a signer is known.</summary>
    public bool HasSigner => Signers.Current is not null;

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
            if (ReadAt is not null || (Signers.Current != Options.Signer && Options.L1 is not null)) return "L1";
            return Options.IsNetworkSigner ? "network" : "configuration";
        }
    }

    /// <summary>The accepted signers, as sent to the silos.</summary>
    public SignerSet Set => new(Signers.Current?.ToString(), Signers.Previous?.ToString()) { Retired = Retired?.ToString() };

    private Address? Retired => _rotation.RetiredAt(_time.GetUtcNow());

    private Address? Configured => Options.IsNetworkSigner ? null : Options.Signer;

    private BlockSigners Signers => Options.IsOn ? _rotation.At(_time.GetUtcNow()) : default;

    /// <summary>Applies the result of an L1 read.</summary>
    /// <returns>The new signer, if it has changed.</returns>
    public string? Apply(SignerUpdate update)
    {
        Problem = update.Problem;
        DateTimeOffset now = _time.GetUtcNow();
        if (Parse(update.Signer) is not { } signer || _rotation.IsOutdated(signer, update.L1Time, now)) return null;
        ReadAt = now;
        return _rotation.Set(signer, now) ? update.Signer : null;
    }

    /// <summary>Applies a silo's report that a signer has signed a valid block.</summary>
    /// <returns>True if that retires the previous signer.</returns>
    public bool Confirm(string? signer) => Parse(signer) is { } address && _rotation.Confirm(address);

    /// <summary>Writes the signers to the document.</summary>
    public void Save(HeadDocument document)
    {
        BlockSigners signers = _rotation.At(_time.GetUtcNow());
        document.Signer = signers.Current?.ToString();
        document.ConfiguredSigner = Configured?.ToString() ?? "";
        document.PreviousSigner = signers.Previous?.ToString();
        document.RetiredSigner = Retired?.ToString();
        document.SignerChangedAt = _rotation.ChangedAt;
    }

    private static Address? Parse(string? text) => Address.TryParse(text, out Address address) ? address : null;
}

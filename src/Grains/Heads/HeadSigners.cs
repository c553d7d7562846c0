using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Sync.Heads;

namespace OpSync.Grains.Heads;

/// <summary>Whose signatures count on a chain, and from where that is known: the configuration, L1, or the list of known
/// networks. L1 counts more than the list, and the configuration more than both.</summary>
internal sealed class HeadSigners
{
    private readonly TimeProvider _time;
    private readonly SignerRotation _rotation;

    public HeadSigners(FollowOptions options, HeadDocument document, TimeProvider time)
    {
        Options = options;
        _time = time;
        _rotation = new SignerRotation(Parse(document.Signer), Parse(document.PreviousSigner), document.SignerChangedAt);
        bool isReadFromL1 = options.L1 is not null && (options.Signer is null || options.IsNetworkSigner);
        if (options.Signer is { } signer && (!isReadFromL1 || document.Signer is null)) _rotation.Set(signer, time.GetUtcNow());
        IsAwaited = isReadFromL1;
    }

    /// <summary>How the configuration wants the chain followed.</summary>
    public FollowOptions Options { get; }

    /// <summary>True if it wants that at all.</summary>
    public bool IsFollowed => Options.IsOn;

    /// <summary>True if a signer is known.</summary>
    public bool HasSigner => Signers.Current is not null;

    /// <summary>True if L1 is asked for the signer.</summary>
    public bool IsAwaited { get; }

    /// <summary>When L1 named the signer last.</summary>
    public DateTimeOffset? ReadAt { get; private set; }

    /// <summary>Why L1 could not be read the last time, or null.</summary>
    public string? Problem { get; private set; }

    /// <summary>Where the signer was learned.</summary>
    public string? From =>
        !HasSigner ? null : ReadAt is not null
            || (IsAwaited && !Options.IsNetworkSigner) ? "L1" : Options.IsNetworkSigner ? "network" : "configuration";

    /// <summary>For the silos.</summary>
    public SignerSet Set => new(Signers.Current?.ToString(), Signers.Previous?.ToString());

    private BlockSigners Signers => Options.IsOn ? _rotation.At(_time.GetUtcNow()) : default;

    /// <summary>Takes what L1 said.</summary>
    /// <returns>The new signer, if it has changed.</returns>
    public string? Apply(SignerUpdate update)
    {
        Problem = update.Problem;
        if (Parse(update.Signer) is not { } signer) return null;
        ReadAt = _time.GetUtcNow();
        return _rotation.Set(signer, ReadAt.Value) ? update.Signer : null;
    }

    /// <summary>Adds the signers to what is persisted.</summary>
    public void Save(HeadDocument document)
    {
        BlockSigners signers = _rotation.At(_time.GetUtcNow());
        (document.Signer, document.PreviousSigner, document.SignerChangedAt) = (
            signers.Current?.ToString(), signers.Previous?.ToString(), _rotation.ChangedAt);
    }

    private static Address? Parse(string? text) => Address.TryParse(text, out Address address) ? address : null;
}

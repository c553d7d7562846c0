using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>
/// Tracks the accepted signers. After a rotation the previous one is accepted until the new one signs a block, and for at most
/// 3 hours, because the sequencer switches keys some time after the change on L1.
/// </summary>
public sealed class SignerRotation
{
    /// <summary>How long the previous signer is accepted, as in op-node.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromHours(3);

    private Address? _current;
    private Address? _previous;
    private DateTimeOffset _changedAt;

    /// <summary>Restores the persisted signers.</summary>
    public SignerRotation(Address? current, Address? previous, DateTimeOffset changedAt)
    {
        _current = current;
        _previous = previous;
        _changedAt = changedAt;
    }

    /// <summary>Time of the last signer change.</summary>
    public DateTimeOffset ChangedAt => _changedAt;

    /// <summary>Returns the accepted signers.</summary>
    public BlockSigners At(DateTimeOffset now)
    {
        if (_changedAt > now) _changedAt = now;   // the local clock moved backward
        return new BlockSigners(_current, now - _changedAt < Grace ? _previous : null);
    }

    /// <summary>Sets the current signer.</summary>
    /// <returns>True if it has changed.</returns>
    public bool Set(Address signer, DateTimeOffset now)
    {
        if (_current == signer) return false;
        _previous = _current;
        _current = signer;
        _changedAt = now;
        return true;
    }

    /// <summary>Records a valid block of a signer. If that is the current one, the previous one is no longer accepted.</summary>
    /// <returns>True if the previous signer was removed.</returns>
    public bool Confirm(Address signer)
    {
        if (_current != signer || _previous is null) return false;
        _previous = null;
        return true;
    }
}

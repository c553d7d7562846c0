using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Chains;

/// <summary>
/// Tracks the accepted signers. After a rotation the previous one is accepted until the new one signs a block, and for at most
/// 3 hours, because the sequencer switches keys some time after the change on L1.
/// </summary>
/// <remarks>
/// <code>
/// event             change on L1      the new signer's first block      3 hours after the change
/// previous signer   accepted ───────► retired ────────────────────────► forgotten
/// </code>
/// </remarks>
public sealed class SignerRotation
{
    /// <summary>How long the previous signer is accepted, as in op-node.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromHours(3);

    private Address? _current;
    private Address? _previous;
    private bool _isConfirmed;
    private DateTimeOffset _changedAt;

    /// <summary>Restores the persisted signers.</summary>
    /// <param name="previous">The previous signer, if it is still accepted.</param>
    /// <param name="retired">The previous signer, if the current one has signed since.</param>
    public SignerRotation(Address? current, Address? previous, DateTimeOffset changedAt, Address? retired = null)
    {
        _current = current;
        _previous = previous ?? retired;
        _isConfirmed = previous is null;
        _changedAt = changedAt;
    }

    /// <summary>Time of the last signer change.</summary>
    public DateTimeOffset ChangedAt => _changedAt;

    /// <summary>Returns the accepted signers.</summary>
    public BlockSigners At(DateTimeOffset now)
    {
        Address? previous = PreviousAt(now);
        return new BlockSigners(_current, _isConfirmed ? null : previous);
    }

    /// <summary>Returns the previous signer while it is no longer accepted here, but other nodes may still accept it.</summary>
    public Address? RetiredAt(DateTimeOffset now) => _isConfirmed ? PreviousAt(now) : null;

    /// <summary>True if an L1 endpoint reports the previous signer only because it lags behind the change.</summary>
    /// <param name="l1Time">Timestamp of the L1 block at which the signer was read; null if unknown.</param>
    public bool IsOutdated(Address signer, DateTimeOffset? l1Time, DateTimeOffset now) =>
        signer == PreviousAt(now) && l1Time < _changedAt;

    /// <summary>Sets the current signer.</summary>
    /// <returns>True if it has changed.</returns>
    public bool Set(Address signer, DateTimeOffset now)
    {
        if (_current == signer) return false;
        _previous = _current;
        _current = signer;
        _isConfirmed = false;
        _changedAt = now;
        return true;
    }

    /// <summary>Records a valid block of a signer. If that is the current one, the previous one is no longer accepted.</summary>
    /// <returns>True if that retires the previous signer.</returns>
    public bool Confirm(Address signer)
    {
        if (_current != signer || _previous is null || _isConfirmed) return false;
        _isConfirmed = true;
        return true;
    }

    private Address? PreviousAt(DateTimeOffset now)
    {
        if (_changedAt > now) _changedAt = now;   // the local clock moved backward
        return now - _changedAt < Grace ? _previous : null;
    }
}

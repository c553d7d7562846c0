using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>Whose signatures on a chain's blocks count. After a change, the signer before counts for 3 hours more: blocks that it
/// signed are still on their way, and not everybody learns of the change at once.</summary>
public sealed class SignerRotation
{
    /// <summary>How long the signer before counts after a change, as in op-node.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromHours(3);

    private Address? _current, _previous;
    private DateTimeOffset _changedAt;

    /// <summary>Restores a book.</summary>
    public SignerRotation(Address? current, Address? previous, DateTimeOffset changedAt) =>
        (_current, _previous, _changedAt) = (current, previous, changedAt);

    /// <summary>When the signer changed last.</summary>
    public DateTimeOffset ChangedAt => _changedAt;

    /// <summary>Whose signatures count now.</summary>
    public BlockSigners At(DateTimeOffset now)
    {
        if (_changedAt > now) _changedAt = now;   // our clock was set back
        return new BlockSigners(_current, now - _changedAt < Grace ? _previous : null);
    }

    /// <summary>Takes the signer as it is told now.</summary>
    /// <returns>True if it is another than before.</returns>
    public bool Set(Address signer, DateTimeOffset now)
    {
        if (_current == signer) return false;
        (_previous, _current, _changedAt) = (_current, signer, now);
        return true;
    }
}

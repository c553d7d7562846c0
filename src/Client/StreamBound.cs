using System.Globalization;

namespace OpSync.Client;

/// <summary>The first or last block of a stream: a height, or a head, which the gateway resolves once.</summary>
public readonly record struct StreamBound
{
    private readonly ulong _number;
    private readonly ChainHead? _head;

    private StreamBound(ulong number, ChainHead? head)
    {
        _number = number;
        _head = head;
    }

    /// <summary>The height, or null for a head.</summary>
    internal ulong? Number => _head is null ? _number : null;

    /// <summary>The block at a height.</summary>
    public static implicit operator StreamBound(ulong number) => new(number, null);

    /// <summary>The block that is this head when the stream begins.</summary>
    public static implicit operator StreamBound(ChainHead head) => new(0, head);

    /// <summary>Returns the height, or the head's name in lowercase.</summary>
    public override string ToString() => _head?.ToString().ToLowerInvariant() ?? _number.ToString(CultureInfo.InvariantCulture);
}

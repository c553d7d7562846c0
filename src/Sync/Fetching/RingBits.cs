using System.Numerics;

namespace OpSync.Sync.Fetching;

/// <summary>One bit per offset of a sliding window, with a search for the next set bit.</summary>
/// <remarks>The low bits of an offset are its index, so sliding the window copies nothing.</remarks>
/// <param name="capacity">
/// A power of two, at least 64. Offsets that are set at the same time must be closer together than this.
/// </param>
internal sealed class RingBits(int capacity)
{
    private readonly ulong[] _words = new ulong[capacity >> 6];
    private readonly int _mask = capacity - 1;

    public int Count { get; private set; }

    /// <summary>The bit of an offset.</summary>
    public bool this[long offset]
    {
        get
        {
            int index = (int)offset & _mask;
            return (_words[index >> 6] >> (index & 63) & 1) != 0;
        }

        set
        {
            int index = (int)offset & _mask;
            ref ulong word = ref _words[index >> 6];
            ulong bit = 1UL << (index & 63);
            if (((word & bit) != 0) == value) return;
            word ^= bit;
            Count += value ? 1 : -1;
        }
    }

    /// <summary>The first offset in <c>[from, end)</c> whose bit is set, or -1.</summary>
    public long Next(long from, long end)
    {
        if (Count == 0) return -1;
        while (from < end)
        {
            int index = (int)from & _mask;
            ulong word = _words[index >> 6] >> (index & 63);
            if (word != 0)
            {
                from += BitOperations.TrailingZeroCount(word);
                return from < end ? from : -1;
            }

            from += 64 - (index & 63);
        }

        return -1;
    }
}

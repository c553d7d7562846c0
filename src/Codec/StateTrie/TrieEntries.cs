using System.Runtime.InteropServices;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>Collects unordered keys and values, and sorts them for a <see cref="StateTrieBuilder"/>.</summary>
/// <param name="bytesMax">Memory limit in bytes.</param>
public sealed class TrieEntries(long bytesMax)
{
    private const int EntrySize = Hash32.Size + sizeof(ulong);
    private const int BlockBits = 18;
    private const int LengthBits = 9;

    /// <summary>Capacity retained for reuse after clearing.</summary>
    private const int RetainedCapacityMax = 4_096;

    private readonly List<Entry> _entries = [];
    private readonly List<byte[]> _blocks = [];
    private int _used;

    /// <summary>Keys held.</summary>
    public int Count => _entries.Count;

    /// <summary>Adds an entry.</summary>
    /// <returns>False if it would exceed the memory limit.</returns>
    public bool TryAdd(in Hash32 key, ReadOnlySpan<byte> value)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Length, StateTrieBuilder.ValueSizeMax);
        bool isBlockFull = _blocks.Count == 0 || _used + value.Length > 1 << BlockBits;

        // A full list doubles its capacity and briefly holds both arrays.
        long slots = _entries.Count < _entries.Capacity ? _entries.Capacity : 3L * Math.Max(4, _entries.Count);
        if ((slots * EntrySize) + ((_blocks.Count + (isBlockFull ? 1L : 0L)) << BlockBits) > bytesMax) return false;
        if (isBlockFull)
        {
            _blocks.Add(new byte[1 << BlockBits]);
            _used = 0;
        }

        value.CopyTo(_blocks[^1].AsSpan(_used));
        ulong offset = ((ulong)(_blocks.Count - 1) << BlockBits) | (uint)_used;
        _entries.Add(new Entry(key, (offset << LengthBits) | (uint)value.Length));
        _used += value.Length;
        return true;
    }

    /// <summary>Brings the keys into ascending order.</summary>
    /// <returns>A key that is there twice, or null.</returns>
    public Hash32? Sort()
    {
        Span<Entry> entries = CollectionsMarshal.AsSpan(_entries);
        entries.Sort(static (a, b) => a.Key.CompareTo(b.Key));
        for (int i = 1; i < entries.Length; i++)
        {
            if (entries[i].Key == entries[i - 1].Key) return entries[i].Key;
        }

        return null;
    }

    /// <summary>The key at a position.</summary>
    public Hash32 KeyAt(int position) => _entries[position].Key;

    /// <summary>The value at a position.</summary>
    public ReadOnlySpan<byte> ValueAt(int position)
    {
        ulong value = _entries[position].Value;
        int length = (int)(value & ((1 << LengthBits) - 1));
        ulong offset = value >> LengthBits;
        return _blocks[(int)(offset >> BlockBits)].AsSpan((int)(offset & ((1 << BlockBits) - 1)), length);
    }

    /// <summary>Removes all entries and releases large buffers.</summary>
    public void Clear()
    {
        _entries.Clear();
        if (_entries.Capacity > RetainedCapacityMax) _entries.Capacity = RetainedCapacityMax;
        if (_blocks.Count > 1) _blocks.RemoveRange(1, _blocks.Count - 1);
        _used = 0;
    }

    private readonly record struct Entry(Hash32 Key, ulong Value);
}

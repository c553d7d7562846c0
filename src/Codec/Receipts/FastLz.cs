using System.Buffers;

namespace OpSync.Codec.Receipts;

/// <summary>
/// Computes the length of data after FastLZ level 1 compression. From Fjord on, L1 fees depend on this length (OP Stack specs,
/// "Fjord L1-Cost fee changes").
/// </summary>
/// <remarks>
/// Produces no output. The match rules are part of the protocol: each 3-byte hash stores its last position, a match may be up to
/// 8,191 bytes back, and no match starts in the last 13 bytes.
/// </remarks>
internal static class FastLz
{
    private const int HashBits = 13;
    private const int DistanceMax = 8_191;
    private const int TailSize = 13;

    /// <summary>Bytes of a match that one instruction covers, without its first three.</summary>
    private const int RunMax = 262;

    /// <summary>Bytes that one instruction copies as they are.</summary>
    private const int LiteralsMax = 32;

    public static uint CompressedLength(ReadOnlySpan<byte> data)
    {
        int limit = data.Length < TailSize ? 0 : data.Length - TailSize;
        int at = 2;
        int copied = 0;
        uint length = 0;
        int[] positions = ArrayPool<int>.Shared.Rent(1 << HashBits);
        Array.Clear(positions, 0, 1 << HashBits);
        while (at < limit)
        {
            int match = FindMatch(data, positions, ref at, limit);
            if (match < 0) break;
            length += LiteralsLength(at - copied);
            int run = RunLength(data[(match + 3)..], data[(at + 3)..(limit + 9)]);
            length += MatchLength(run);
            at += run;
            positions[Hash(Word(data, at))] = at;
            at++;
            positions[Hash(Word(data, at))] = at;
            at++;
            copied = at;
        }

        ArrayPool<int>.Shared.Return(positions);
        return length + LiteralsLength(data.Length - copied);
    }

    /// <summary>Advances to the next position whose 3 bytes occurred earlier.</summary>
    /// <returns>The earlier position; -1 if there is none before the limit.</returns>
    private static int FindMatch(ReadOnlySpan<byte> data, int[] positions, ref int at, int limit)
    {
        for (; at < limit; at++)
        {
            uint word = Word(data, at);
            ref int position = ref positions[Hash(word)];
            int before = position;
            position = at;
            if (at - before <= DistanceMax && word == Word(data, before)) return at + 1 < limit ? before : -1;
        }

        return -1;
    }

    /// <summary>Equal bytes, and the first that differs.</summary>
    private static int RunLength(ReadOnlySpan<byte> before, ReadOnlySpan<byte> now)
    {
        int same = before[..Math.Min(before.Length, now.Length)].CommonPrefixLength(now);
        return same < now.Length ? same + 1 : same;
    }

    private static uint LiteralsLength(int count)
    {
        int rest = count % LiteralsMax;
        return (uint)(((LiteralsMax + 1) * (count / LiteralsMax)) + (rest == 0 ? 0 : rest + 1));
    }

    private static uint MatchLength(int run)
    {
        int more = run - 1;
        return (uint)((3 * (more / RunMax)) + (more % RunMax >= 6 ? 3 : 2));
    }

    private static uint Word(ReadOnlySpan<byte> data, int at) =>
        data[at] | ((uint)data[at + 1] << 8) | ((uint)data[at + 2] << 16);

    private static int Hash(uint word) => (int)(unchecked(2_654_435_769 * word) >> (32 - HashBits));
}

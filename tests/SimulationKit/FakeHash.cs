using OpSync.Codec.Primitives;

namespace OpSync.SimulationKit;

/// <summary>Derives the hash of a block without a payload from its height and a fork number.</summary>
internal static class FakeHash
{
    public static Hash32 Of(ulong number, ulong fork = 0)
    {
        Span<byte> bytes = stackalloc byte[Hash32.Size];
        ulong state = (number + 1) * 0x9E3779B97F4A7C15 ^ (fork + 1) * 0xD1B54A32D192ED03;
        for (int i = 0; i < 4; i++)
        {
            state = (state ^ state >> 29) * 0xBF58476D1CE4E5B9 + (ulong)i;
            BitConverter.TryWriteBytes(bytes[(i * 8)..], state ^ state >> 32);
        }

        return new Hash32(bytes);
    }
}

using OpSync.Codec.Primitives;
using OpSync.SimulationKit;

namespace OpSync.Sync.Tests.Ranges;

/// <summary>A chain of linked hashes without payloads, derived from a fork number.</summary>
internal static class TestChain
{
    public static Hash32 Hash(ulong number, ulong fork = 0) => FakeHash.Of(number, fork);

    public static BlockRecord Block(ulong number, ulong fork = 0, int size = 1_000) =>
        new(number, Hash(number, fork), number == 0 ? default : Hash(number - 1, fork), 1_700_000_000 + number * 2, size);

    public static BlockRun Island(ulong first, ulong last, ulong fork = 0) =>
        new(new BlockRange(first, last), Hash(last, fork), Hash(first - 1, fork));
}

using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.SimulationKit;

/// <summary>A chain of linked hashes without payloads, with any number of forks. Fork 0 is the canonical chain.</summary>
/// <param name="id">Chain ID.</param>
/// <param name="size">Returns the block size at a height, in bytes.</param>
/// <param name="forkPoint">Highest block that all forks share.</param>
/// <param name="leaves">First height that a reorg replaces.</param>
internal sealed class SimChain(ulong id, Func<ulong, int> size, ulong forkPoint = 0, ulong leaves = ulong.MaxValue)
{
    /// <summary>The fork that is canonical after the reorg.</summary>
    public const ulong Next = 5_000_000;

    /// <summary>Unix time of block 0.</summary>
    public ulong GenesisTime { get; init; } = 1_700_000_000;

    public ulong BlockMilliseconds { get; init; } = 2_000;

    /// <summary>Returns the branch that fork 0 currently has at a height, for a chain that reorgs repeatedly; or null.</summary>
    public Func<ulong, ulong>? CanonicalBranch { get; init; }

    public ulong Id => id;

    /// <summary>The chain's rules.</summary>
    public ChainSpec Spec => field ??= new ChainSpec(
        id, IdAt(0), GenesisTime, default, ForkSchedule.FromGenesis(Fork.Isthmus), new BlockTime(0, BlockMilliseconds));

    /// <summary>The lowest height whose block is replaced.</summary>
    public ulong Leaves => leaves;

    /// <summary>
    /// Returns a copy of the chain that reorgs from the given height, or from just above the fork point if that is higher.
    /// </summary>
    public SimChain LeavingFrom(ulong number) => new(id, size, forkPoint, Math.Max(number, forkPoint + 1));

    public int Size(ulong number) => size(number);

    public Hash32 Hash(ulong number, ulong fork = 0)
    {
        ulong branch = number <= forkPoint || (fork == Next && number < leaves) ? 0 : fork;
        if (branch == 0 && CanonicalBranch is not null) branch = CanonicalBranch(number);
        Span<ulong> words = stackalloc ulong[4];
        ulong state = ((number + 1) * 0x9E3779B97F4A7C15) ^ ((branch + 1) * 0xD1B54A32D192ED03) ^ (id * 0xC2B2AE3D27D4EB4F);
        foreach (ref ulong word in words)
        {
            state = ((state ^ (state >> 29)) * 0xBF58476D1CE4E5B9) + 0x94D049BB133111EB;
            word = state ^ (state >> 32);
        }

        return new Hash32(System.Runtime.InteropServices.MemoryMarshal.AsBytes(words));
    }

    public BlockId IdAt(ulong number, ulong fork = 0) => new(number, Hash(number, fork));

    public Hash32 Parent(ulong number, ulong fork = 0) => number == 0 ? default : Hash(number - 1, fork);

    public BlockRecord Block(ulong number, ulong fork = 0) =>
        new(number, Hash(number, fork), Parent(number, fork), GenesisTime + (number * BlockMilliseconds / 1_000), Size(number));

    /// <summary>Converts a block to its stored form.</summary>
    public static StoredBlock ToStored(BlockRecord block) =>
        new(block.Number, block.Hash, block.ParentHash, block.Timestamp, ReadOnlyMemory<byte>.Empty);
}

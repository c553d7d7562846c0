using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Devp2p.Records;

/// <summary>The forks of a chain as execution clients count them, and the ids that follow from them (EIP-2124, EIP-6122).
/// Immutable.</summary>
/// <remarks>
/// <code>
/// genesis hash ──► sum 0 ──fork 1──► sum 1 ──fork 2──► sum 2      a sum is the CRC-32 of all to its left
///                                      └ at a head between fork 1 and fork 2 the id is (sum 1, fork 2)
/// </code>
/// Forks by block number come first, then those by time. Each value counts once, and none at or before genesis.
/// </remarks>
public sealed class ForkList
{
    /// <summary>No block number is as high, and no fork of a public chain as early: the time of Ethereum's genesis.</summary>
    private const ulong FirstTime = 1_438_269_973;

    /// <summary>CRC-32 of IEEE 802.3, bits reversed.</summary>
    private const uint Polynomial = 0xedb8_8320;

    private readonly ulong[] _forks;
    private readonly int _byNumber;   // so many forks go by block number; they come first
    private readonly uint[] _sums;   // one more: the first is that of genesis alone

    public ForkList(Hash32 genesis, ulong genesisTime, IEnumerable<ulong> blocks, IEnumerable<ulong> times)
    {
        Genesis = genesis;
        ulong[] numbers = [.. blocks.Where(static number => number > 0).Distinct().Order()];
        _byNumber = numbers.Length;
        _forks = [.. numbers, .. times.Where(time => time > genesisTime).Distinct().Order()];
        _sums = new uint[_forks.Length + 1];
        uint sum = Add(~0u, genesis.Bytes);
        _sums[0] = ~sum;
        Span<byte> fork = stackalloc byte[sizeof(ulong)];
        for (int i = 0; i < _forks.Length; i++)
        {
            BinaryPrimitives.WriteUInt64BigEndian(fork, _forks[i]);
            sum = Add(sum, fork);
            _sums[i + 1] = ~sum;
        }
    }

    /// <summary>Hash of the first block, as execution clients know it.</summary>
    public Hash32 Genesis { get; }

    /// <summary>The list of an OP Stack chain.</summary>
    /// <returns>False where an older chain came before this one, as with OP Mainnet, and it is not known.</returns>
    public static bool TryCreate(ChainSpec chain, [NotNullWhen(true)] out ForkList? forks)
    {
        Hash32 genesis = chain.Genesis.Hash;
        ulong[] blocks = [];
        forks = null;
        if (chain.ChainId == Networks.OpMainnet.ChainId && chain.Genesis == Networks.OpMainnet.Genesis)
        {
            genesis = Hash32.Parse("0x7ca38a1916c42007829c55e69d3e9a73265554b586a499015373241b8a3fa48b");
            blocks = [3_950_000, chain.Genesis.Number];   // Berlin and Bedrock
        }
        else if (chain.Genesis.Number > 0)
        {
            return false;
        }

        // Delta concerns op-node alone. Regolith is active from the start of all chains that have forks by time.
        IEnumerable<ulong?> times =
        [
            chain.BaseForks.Azul, chain.BaseForks.Beryl, chain.BaseForks.Cobalt, chain.DenimTime,
            .. Enumerable.Range((int)Fork.Canyon, ForkSchedule.Count - (int)Fork.Canyon)
                .Where(static fork => fork != (int)Fork.Delta).Select(fork => chain.Forks[(Fork)fork]),
        ];
        forks = new ForkList(genesis, chain.GenesisTime, blocks, times.OfType<ulong>());
        return true;
    }

    /// <summary>The id to announce at a head.</summary>
    public ForkId At(ulong number, ulong timestamp)
    {
        int passed = CountPassed(number, timestamp);
        return new ForkId(_sums[passed], passed < _forks.Length ? _forks[passed] : 0);
    }

    /// <summary>Validates a remote fork ID according to EIP-2124. Only the local head is considered.</summary>
    public ForkIdVerdict Validate(ForkId remote, ulong number, ulong timestamp)
    {
        int passed = CountPassed(number, timestamp);
        int theirs = Array.IndexOf(_sums, remote.Hash);
        if (theirs < 0) return ForkIdVerdict.Unknown;
        if (theirs > passed) return ForkIdVerdict.Fits;   // we are behind, and know the remote's forks
        if (theirs < passed) return remote.Next == _forks[theirs] ? ForkIdVerdict.Fits : ForkIdVerdict.RemoteOutdated;

        // Same rules so far. If our head is past their next fork, we are missing that fork. Test chains have forks at early
        // times, so a small value is treated as a block number only if our own forks are by number.
        bool isNumber = remote.Next < FirstTime && (passed < _byNumber || (_byNumber > 0 && _byNumber == _forks.Length));
        bool isMissing = remote.Next > 0 && remote.Next <= (isNumber ? number : timestamp);
        return isMissing ? ForkIdVerdict.Unknown : ForkIdVerdict.Fits;
    }

    private int CountPassed(ulong number, ulong timestamp)
    {
        int passed = 0;
        while (passed < _forks.Length && _forks[passed] <= (passed < _byNumber ? number : timestamp)) passed++;
        return passed;
    }

    private static uint Add(uint sum, ReadOnlySpan<byte> bytes)
    {
        foreach (byte b in bytes)
        {
            sum ^= b;
            for (int bit = 0; bit < 8; bit++) sum = (sum >> 1) ^ (Polynomial & (0 - (sum & 1)));
        }

        return sum;
    }
}

using System.Reflection;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;
using OpSync.SiloKit;
using OpSync.SimulationKit;

namespace OpSync.Gateway.Tests.Kit;

/// <summary>
/// The tip of the sample chain, which a test can extend and reorg. The fake head and block reader grains stay consistent.
/// </summary>
internal sealed class FakeChainTip
{
    private readonly Lock _lock = new();
    private readonly SortedDictionary<ulong, TestChain> _stored = [];
    private readonly IBlockReaderGrain _reader;

    public FakeChainTip() => _reader = StubProxy.Of<IBlockReaderGrain>(Answer);

    public FakeHeads Heads { get; } = new(TestChain.Id);

    /// <summary>Wraps a grain factory so that it returns the fake head and block reader grains.</summary>
    public IGrainFactory Over(IGrainFactory inner) =>
        StubProxy.Over(Heads.Over(inner), (method, _) => method.ReturnType == typeof(IBlockReaderGrain) ? _reader : null);

    /// <summary>Stores blocks of the main branch.</summary>
    /// <param name="isFinalized">True to move the safe and finalized heads too.</param>
    public void Grow(ulong first, ulong last, bool isFinalized = false)
    {
        Store(TestChain.Right, first, last);
        Heads.Update(r => r with
        {
            State = FollowState.Live,
            From = r.From ?? first,
            Stored = TestChain.Right.IdAt(last),
            Unsafe = HeadAt(TestChain.Right, last),
            Safe = isFinalized ? HeadAt(TestChain.Right, last) : r.Safe,
            Finalized = isFinalized ? HeadAt(TestChain.Right, last) : r.Finalized,
        });
    }

    /// <summary>Reorgs to the other branch from the given height.</summary>
    public void Reorganise(ulong first, ulong last)
    {
        ulong left;
        lock (_lock)
        {
            left = _stored.Keys.Last();
            for (ulong number = first; number <= left; number++) _stored.Remove(number);
        }

        Store(TestChain.Fork, first, last);
        Heads.Update(r => r with
        {
            Stored = TestChain.Fork.IdAt(last),
            Unsafe = HeadAt(TestChain.Fork, last),
            Reorganisations =
            [
                .. r.Reorganisations,
                new Reorg(
                    r.Reorganisations.Length + 1, first, TestChain.Right.IdAt(left), TestChain.Fork.IdAt(last),
                    DateTimeOffset.UnixEpoch),
            ],
        });
    }

    public static Head HeadAt(TestChain chain, ulong number) => new(
        new L2BlockRef(chain.IdAt(number), chain[number].ParentHash, chain[number].Timestamp, null, 0),
        HeadSource.Signature,
        DateTimeOffset.UnixEpoch);

    private void Store(TestChain chain, ulong first, ulong last)
    {
        lock (_lock)
        {
            for (ulong number = first; number <= last; number++) _stored[number] = chain;
        }
    }

    private object? Answer(MethodInfo method, object?[] arguments)
    {
        lock (_lock)
        {
            return method.Name switch
            {
                nameof(IBlockReaderGrain.Read) => Task.FromResult(Read((BlockPageQuery)arguments[0]!)),
                nameof(IBlockReaderGrain.GetHead) =>
                    Task.FromResult<BlockId?>(_stored.Count == 0 ? null : _stored.Last().Value.IdAt(_stored.Last().Key)),
                nameof(IBlockReaderGrain.GetRank) =>
                    Task.FromResult<byte?>(IsStored((BlockId)arguments[0]!) ? (byte)TrustRank.Signed : null),
                nameof(IBlockReaderGrain.GetByHash) => Task.FromResult(Find((Hash32)arguments[0]!)),
                nameof(IBlockReaderGrain.GetAncestors) => Task.FromResult(Trace((BlockId)arguments[0]!, (int)arguments[1]!)),
                nameof(IBlockReaderGrain.GetCanonicalAncestor) =>
                    Task.FromResult(FindCanonical((BlockId)arguments[0]!, (ulong)arguments[1]!)),
                nameof(IBlockReaderGrain.GetRuns) => Task.FromResult(new BlockRunList([])),
                _ => throw new NotSupportedException(method.Name),
            };
        }
    }

    private bool IsStored(BlockId block) =>
        _stored.TryGetValue(block.Number, out TestChain? chain) && chain.IdAt(block.Number) == block;

    private BlockId? FindCanonical(BlockId descendant, ulong number)
    {
        bool isLinked = IsStored(descendant)
            && _stored.Keys.Count(n => n > number && n <= descendant.Number) == (int)(descendant.Number - number);
        return isLinked ? new BlockId(number, _stored[number + 1][number + 1].ParentHash) : null;
    }

    private static Hash32[] Trace(BlockId block, int countMax)
    {
        if (Find(block.Hash) is null) return [];
        TestChain chain = TestChain.Right.IdAt(block.Number) == block ? TestChain.Right : TestChain.Fork;
        int count = Math.Min(countMax, (int)block.Number);
        return [.. Enumerable.Range(0, count).Select(depth => chain[block.Number - (ulong)depth].ParentHash)];
    }

    /// <summary>Finds a block on either branch, because reorged blocks remain stored.</summary>
    private static StoredPayload? Find(Hash32 hash)
    {
        foreach (TestChain chain in (TestChain[])[TestChain.Right, TestChain.Fork])
        {
            for (ulong number = 1; number <= TestChain.Last; number++)
            {
                if (chain.HashAt(number) == hash)
                    return new StoredPayload(
                        chain[number].Id, chain[number].ParentHash, chain[number].Timestamp, chain.WireAt(number), null);
            }
        }
        return null;
    }

    private BlockPage Read(BlockPageQuery query)
    {
        List<StoredPayload> found = [];
        ulong last = Math.Min(query.Last, query.First + (ulong)query.CountMax - 1);
        for (ulong number = query.First; number <= last && _stored.TryGetValue(number, out TestChain? chain); number++)
        {
            BlockInfo block = chain[number];
            found.Add(new StoredPayload(block.Id, block.ParentHash, block.Timestamp, chain.WireAt(number), null));
        }

        return new BlockPage([.. found]);
    }
}

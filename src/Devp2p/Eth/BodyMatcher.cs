using System.Runtime.InteropServices;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Trie;

namespace OpSync.Devp2p.Eth;

/// <summary>Joins headers with the bodies of a response to form payloads. Not thread-safe.</summary>
/// <remarks>
/// Bodies arrive in request order, but some clients omit those they do not have. A body is therefore matched to its header by
/// transactions root, not by position.
/// </remarks>
/// <param name="headers">
/// RLP headers, in the order in which the bodies were requested. The caller is responsible for verifying their hashes.
/// </param>
public sealed class BodyMatcher(IReadOnlyList<ReadOnlyMemory<byte>> headers)
{
    private readonly List<Range> _transactions = [];
    private int _next;

    /// <summary>
    /// Checks that a response omits no body by matching only the last one: since order is preserved, all others are then at their
    /// own index. Computing every root would cost as much as verifying the blocks.
    /// </summary>
    public bool IsWithoutGap(ReadOnlySpan<byte> last, int count) =>
        count <= headers.Count && BodyRlp.TryRead(last, _transactions)
            && HeaderRlp.TryRead(headers[count - 1].Span, out BlockHeaderView header)
            && header.TransactionsRoot == BodyRlp.ComputeRoot(last, _transactions);

    /// <summary>Joins a header with the body at the same index. A mismatch shows up when the payload hash is verified.</summary>
    /// <param name="block">A view of header and body, valid until the next call.</param>
    /// <returns>False if the body is not valid for an OP Stack block, or its transactions were pruned.</returns>
    public bool TryJoin(int index, ReadOnlySpan<byte> body, out JoinedBlock block)
    {
        block = default;
        if (!BodyRlp.TryRead(body, _transactions)
            || !HeaderRlp.TryRead(headers[index].Span, out BlockHeaderView header))
        {
            return false;
        }

        if (_transactions.Count == 0 && header.TransactionsRoot != OrderedTrie.EmptyRoot) return false;
        block = Join(index, header, body);
        return true;
    }

    /// <summary>
    /// Matches a body to one of the remaining headers. Returns false if none matches or the block is not a valid OP Stack block.
    /// </summary>
    public bool TryTake(ReadOnlySpan<byte> body, out int index, out JoinedBlock block)
    {
        block = default;
        index = -1;
        if (!BodyRlp.TryRead(body, _transactions)) return false;
        Hash32 root = BodyRlp.ComputeRoot(body, _transactions);
        for (int i = _next; i < headers.Count; i++)
        {
            if (!HeaderRlp.TryRead(headers[i].Span, out BlockHeaderView header) || header.TransactionsRoot != root) continue;
            _next = i + 1;
            index = i;
            block = Join(i, header, body);
            return true;
        }

        return false;
    }

    /// <summary>
    /// Returns true if the body's transactions match none of the headers, so it was not requested. An unknown hardfork cannot
    /// cause this, because the root covers the raw transaction bytes. A body without transactions may have been pruned.
    /// </summary>
    public bool IsUnrequested(ReadOnlySpan<byte> body)
    {
        if (!BodyRlp.TryRead(body, _transactions) || _transactions.Count == 0) return false;
        Hash32 root = BodyRlp.ComputeRoot(body, _transactions);
        foreach (ReadOnlyMemory<byte> header in headers)
        {
            if (!HeaderRlp.TryRead(header.Span, out BlockHeaderView requested) || requested.TransactionsRoot == root)
                return false;
        }

        return true;
    }

    private JoinedBlock Join(int index, BlockHeaderView header, ReadOnlySpan<byte> body) =>
        new(header, Keccak256.Hash(headers[index].Span), body, CollectionsMarshal.AsSpan(_transactions));
}

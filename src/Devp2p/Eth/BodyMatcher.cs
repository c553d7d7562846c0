using System.Runtime.InteropServices;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Devp2p.Eth;

/// <summary>Puts headers and the bodies of an answer together to payloads. One thread at a time.</summary>
/// <remarks>Bodies come in the order in which they were asked for, but some clients leave out those that they lack. So the
/// transactions tell which header a body belongs to, not its place.</remarks>
/// <param name="headers">Headers as RLP, in the order in which the bodies were asked for. Their hashes are the caller's to
/// trust.</param>
public sealed class BodyMatcher(IReadOnlyList<ReadOnlyMemory<byte>> headers)
{
    private readonly List<Range> _transactions = [];
    private int _next;

    /// <summary>Tells whether an answer has left nothing out, from its last body: as the order is kept, each of the others then
    /// stands at its place. Roots of all of them would cost as much as checking the blocks.</summary>
    public bool IsWithoutGap(ReadOnlySpan<byte> last, int count) =>
        count <= headers.Count && BodyRlp.TryRead(last, _transactions)
            && HeaderRlp.TryRead(headers[count - 1].Span, out BlockHeaderView header)
            && header.TransactionsRoot == BodyRlp.ComputeRoot(last, _transactions);

    /// <summary>Joins a header with the body at its place. Whether they belong together shows in the hash of the
    /// payload.</summary>
    /// <param name="block">A view of header and body, until the next call.</param>
    /// <returns>False for a body that no OP Stack block has.</returns>
    public bool TryJoin(int index, ReadOnlySpan<byte> body, out JoinedBlock block)
    {
        block = default;
        if (!BodyRlp.TryRead(body, _transactions)
            || !HeaderRlp.TryRead(headers[index].Span, out BlockHeaderView header)) return false;
        block = Join(index, header, body);
        return true;
    }

    /// <summary>False for a body that belongs to none of the headers left, or to one that no OP Stack block has.</summary>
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

    /// <summary>True for a body whose transactions are those of none of the headers: nobody asked for it. No fork that is unknown
    /// here can be the reason, since the root covers the transactions as they are written.</summary>
    public bool IsUnrequested(ReadOnlySpan<byte> body)
    {
        if (!BodyRlp.TryRead(body, _transactions)) return false;
        Hash32 root = BodyRlp.ComputeRoot(body, _transactions);
        foreach (ReadOnlyMemory<byte> header in headers)
        {
            if (!HeaderRlp.TryRead(header.Span, out BlockHeaderView requested) || requested.TransactionsRoot == root) return false;
        }

        return true;
    }

    private JoinedBlock Join(int index, BlockHeaderView header, ReadOnlySpan<byte> body) =>
        new(header, Keccak256.Hash(headers[index].Span), body, CollectionsMarshal.AsSpan(_transactions));
}

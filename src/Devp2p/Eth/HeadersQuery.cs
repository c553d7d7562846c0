using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.Bulk;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Devp2p.Eth;

/// <summary>Asks for headers, evenly spaced, from one block up or down: the content of GetBlockHeaders.</summary>
/// <param name="Start">Height of the first one; of no meaning with a <paramref name="StartHash"/>.</param>
/// <param name="StartHash">Hash of the first one, or null to go by height.</param>
/// <param name="Count">Headers wanted, 0 to <see cref="EthProtocol.ItemsMax"/>.</param>
/// <param name="Skip">Blocks left out between two headers.</param>
public readonly record struct HeadersQuery(ulong Start, Hash32? StartHash, int Count, ulong Skip = 0, bool IsDownwards = false)
{
    /// <summary>Returns the height of the header at an index in the response.</summary>
    /// <param name="first">Height of the first header.</param>
    /// <returns>Null if the height is out of range.</returns>
    public ulong? HeightAt(ulong first, int index)
    {
        UInt128 distance = (UInt128)(uint)index * ((UInt128)Skip + 1);
        if (IsDownwards) return distance <= first ? first - (ulong)distance : null;
        return distance <= ulong.MaxValue - first ? first + (ulong)distance : null;
    }

    /// <summary>
    /// Parses the headers of a response and checks that they have the requested heights and are linked by parent hash. Only a
    /// trusted hash can prove that they are on the right chain.
    /// </summary>
    public bool TryMatch(EthItems response, [NotNullWhen(true)] out HeaderInfo[]? headers)
    {
        headers = null;
        HeaderInfo[] read = new HeaderInfo[response.Count];
        for (int i = 0; i < read.Length; i++)
        {
            if (!HeaderInfo.TryRead(response[i].Span, out read[i])) return false;
            if (read[i].Number != HeightAt(StartHash is null ? Start : read[0].Number, i)) return false;
            if (i == 0)
            {
                if (StartHash is { } hash && read[0].Hash != hash) return false;
            }
            else if (Skip == 0)
            {
                (HeaderInfo upper, HeaderInfo lower) = IsDownwards ? (read[i - 1], read[i]) : (read[i], read[i - 1]);
                if (upper.ParentHash != lower.Hash) return false;
            }
        }

        headers = read;
        return true;
    }

    /// <summary>Parses a request, capping the count at the maximum per response.</summary>
    internal static bool TryRead(ReadOnlySpan<byte> message, out ulong requestId, out HeadersQuery query)
    {
        query = default;
        if (!NumberedList.TryRead(message, out requestId, out RlpReader fields)) return false;

        // The start is a hash if it has the length of one.
        RlpReader start = fields;
        Hash32? hash = null;
        ulong number = 0;
        if (start.TryReadString(out ReadOnlySpan<byte> bytes) && bytes.Length == Hash32.Size)
        {
            hash = new Hash32(bytes);
            fields = start;
        }
        else if (!fields.TryReadUInt64(out number))
        {
            return false;
        }

        if (!fields.TryReadUInt64(out ulong count) || !fields.TryReadUInt64(out ulong skip)) return false;
        if (!fields.TryReadUInt64(out ulong reverse) || reverse > 1 || !fields.IsEnd) return false;
        query = new HeadersQuery(number, hash, (int)Math.Min(count, EthProtocol.ItemsMax), skip, reverse == 1);
        return true;
    }

    internal byte[] Write(ulong requestId) => NumberedList.Write(
        requestId,
        [
            .. StartHash is { } hash ? RlpItem.Of(hash.Bytes) : RlpItem.Of(Start),
            .. RlpItem.Of((ulong)Count),
            .. RlpItem.Of(Skip),
            .. RlpItem.Of(IsDownwards ? 1u : 0u),
        ]);
}

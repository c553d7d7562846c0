using System.Buffers;
using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using System.Text;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Codec.Secp256k1;
using OpSync.Codec.Varint;

namespace OpSync.Devp2p.Records;

/// <summary>An Ethereum Node Record (EIP-778) with a verified signature. Immutable.</summary>
/// <remarks>
/// <code>
/// RLP list: signature (r, s) | seq | key 1 | value 1 | key 2 | value 2 | ...     at most 300 bytes, keys in ascending order
/// text:     enr: and the list in URL-safe base64 without padding
/// </code>
/// Created by <see cref="NodeRecordBuilder"/>.
/// </remarks>
public sealed class NodeRecord
{
    public const int SizeMax = 300;

    public const string Prefix = "enr:";

    private readonly byte[] _bytes;
    private readonly int _entries;   // where the first key begins

    private NodeRecord(byte[] bytes, int entries, ulong seq, NodePublicKey publicKey)
    {
        _bytes = bytes;
        _entries = entries;
        Seq = seq;
        PublicKey = publicKey;
        ForkId = ReadForkId("eth") ?? ReadForkId("opel");
    }

    /// <summary>The record in RLP, as it was signed.</summary>
    public ReadOnlySpan<byte> Bytes => _bytes;

    /// <summary>Number of this version; the highest is the newest.</summary>
    public ulong Seq { get; }

    public NodePublicKey PublicKey { get; }

    public Hash32 Id => PublicKey.Id;

    /// <summary>The fork ID of the node's execution client, or null.</summary>
    /// <remarks>
    /// op-reth never updates <c>opel</c> after startup and adds <c>eth</c> at a hardfork, so <c>eth</c> takes precedence.
    /// </remarks>
    public ForkId? ForkId { get; }

    /// <summary>The chain id that a consensus client of the OP Stack gives, or null.</summary>
    public ulong? OpStackChainId =>
        TryGetString("opstack", out ReadOnlySpan<byte> value)
        && Uvarint.Read(value, out ulong chainId, out int size) == OperationStatus.Done
        && value[size..] is [0]   // the version, always 0
            ? chainId : null;

    /// <summary>Reads a record and checks its signature, which takes some 0.1 ms.</summary>
    /// <returns>False where a rule of EIP-778 is broken, or the identity scheme is not <c>v4</c>.</returns>
    public static bool TryRead(ReadOnlySpan<byte> rlp, [NotNullWhen(true)] out NodeRecord? record)
    {
        record = null;
        RlpReader outer = new(rlp);
        if (rlp.Length > SizeMax || !outer.TryReadList(out RlpReader items) || !outer.IsEnd
            || !items.TryReadString(out ReadOnlySpan<byte> signature))
        {
            return false;
        }

        ReadOnlySpan<byte> content = items.Rest;
        if (!items.TryReadUInt64(out ulong seq) || !AreEntries(items.Rest)) return false;
        int entries = rlp.Length - items.Rest.Length;
        if (!TryFindString(items.Rest, "id"u8, out ReadOnlySpan<byte> scheme) || !scheme.SequenceEqual("v4"u8)) return false;
        if (!TryFindString(items.Rest, "secp256k1"u8, out ReadOnlySpan<byte> key)) return false;
        if (key.Length != NodePublicKey.CompressedSize || !NodePublicKey.TryRead(key, out NodePublicKey? publicKey)) return false;
        if (!publicKey.Verify(HashOf(content).Bytes, signature)) return false;
        record = new NodeRecord(rlp.ToArray(), entries, seq, publicKey);
        return true;
    }

    /// <summary>Reads the text form, and checks the signature.</summary>
    public static bool TryParse(string? text, [NotNullWhen(true)] out NodeRecord? record)
    {
        record = null;
        if (text is null || !text.StartsWith(Prefix, StringComparison.Ordinal)) return false;
        ReadOnlySpan<char> digits = text.AsSpan(Prefix.Length);
        Span<byte> bytes = stackalloc byte[SizeMax];
        return digits.Length <= Base64Url.GetEncodedLength(SizeMax) && Base64Url.IsValid(digits)
            && Base64Url.TryDecodeFromChars(digits, bytes, out int written) && TryRead(bytes[..written], out record);
    }

    /// <summary>The UDP endpoint for IPv4, or for IPv6; null where the record gives none.</summary>
    public IPEndPoint? GetUdp(AddressFamily family = AddressFamily.InterNetwork) => GetEndpoint(family, "udp", "udp6");

    /// <summary>The TCP endpoint for IPv4, or for IPv6; null where the record gives none.</summary>
    public IPEndPoint? GetTcp(AddressFamily family = AddressFamily.InterNetwork) => GetEndpoint(family, "tcp", "tcp6");

    public bool Has(string key) => TryGet(key, out _);

    /// <param name="value">One RLP item with its header.</param>
    public bool TryGet(string key, out ReadOnlySpan<byte> value)
    {
        Span<byte> bytes = stackalloc byte[SizeMax];
        value = default;
        return Encoding.UTF8.TryGetBytes(key, bytes, out int written)
            && TryFind(_bytes.AsSpan(_entries), bytes[..written], out value);
    }

    public override string ToString() => Prefix + Base64Url.EncodeToString(_bytes);

    /// <summary>What is signed: the hash of the list without the signature.</summary>
    internal static Hash32 HashOf(ReadOnlySpan<byte> content) => Keccak256.Hash(RlpItem.ListOf(content));

    /// <summary>Whether these are keys in ascending order, each with one value.</summary>
    private static bool AreEntries(ReadOnlySpan<byte> entries)
    {
        RlpReader reader = new(entries);
        ReadOnlySpan<byte> last = default;
        for (bool isFirst = true; !reader.IsEnd; isFirst = false)
        {
            if (!reader.TryReadString(out ReadOnlySpan<byte> key) || !RlpItem.TryRead(ref reader, out _)) return false;
            if (!isFirst && key.SequenceCompareTo(last) <= 0) return false;
            last = key;
        }

        return true;
    }

    private static bool TryFind(ReadOnlySpan<byte> entries, scoped ReadOnlySpan<byte> wanted, out ReadOnlySpan<byte> value)
    {
        RlpReader reader = new(entries);
        while (reader.TryReadString(out ReadOnlySpan<byte> key) && RlpItem.TryRead(ref reader, out value))
            if (key.SequenceEqual(wanted)) return true;
        value = default;
        return false;
    }

    private static bool TryFindString(ReadOnlySpan<byte> entries, scoped ReadOnlySpan<byte> wanted, out ReadOnlySpan<byte> value)
    {
        value = default;
        return TryFind(entries, wanted, out ReadOnlySpan<byte> item) && new RlpReader(item).TryReadString(out value);
    }

    private bool TryGetString(string key, out ReadOnlySpan<byte> value)
    {
        value = default;
        return TryGet(key, out ReadOnlySpan<byte> item) && new RlpReader(item).TryReadString(out value);
    }

    private IPEndPoint? GetEndpoint(AddressFamily family, string portKey, string portKey6)
    {
        bool is6 = family == AddressFamily.InterNetworkV6;
        if (!TryGetString(is6 ? "ip6" : "ip", out ReadOnlySpan<byte> address) || address.Length != (is6 ? 16 : 4)) return null;
        // A port of IPv4 also counts for IPv6 where that has none of its own.
        ReadOnlySpan<byte> item = default;
        if (!(is6 && TryGet(portKey6, out item)) && !TryGet(portKey, out item)) return null;
        return new RlpReader(item).TryReadUInt64(out ulong port) && port is > 0 and <= IPEndPoint.MaxPort
            ? new IPEndPoint(new IPAddress(address), (int)port) : null;
    }

    /// <summary>Reads <c>[[hash, next], ...]</c>, which op-reth may wrap in a byte string.</summary>
    private ForkId? ReadForkId(string key)
    {
        if (!TryGet(key, out ReadOnlySpan<byte> item)) return null;
        RlpReader reader = new(item);
        if (reader.TryReadString(out ReadOnlySpan<byte> wrapped)) reader = new RlpReader(wrapped);
        return reader.TryReadList(out RlpReader list) && Records.ForkId.TryRead(ref list, out ForkId forkId) ? forkId : null;
    }
}

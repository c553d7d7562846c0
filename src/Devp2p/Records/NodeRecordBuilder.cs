using System.Net;
using System.Net.Sockets;
using System.Text;
using OpSync.Codec.Secp256k1;
using OpSync.Codec.Varint;

namespace OpSync.Devp2p.Records;

/// <summary>Collects the entries of a <see cref="NodeRecord"/> and signs them. Not thread-safe.</summary>
public sealed class NodeRecordBuilder
{
    // Ordinal order is the order of the bytes, as keys are ASCII.
    private readonly SortedDictionary<string, byte[]> _entries = new(StringComparer.Ordinal);

    public NodeRecordBuilder Copy()
    {
        NodeRecordBuilder copy = new();
        foreach ((string key, byte[] value) in _entries) copy._entries.Add(key, value);
        return copy;
    }

    /// <param name="value">One RLP item with its header; copied.</param>
    public NodeRecordBuilder Set(string key, ReadOnlySpan<byte> value)
    {
        if (!Ascii.IsValid(key)) throw new ArgumentException("A key is ASCII text.", nameof(key));
        _entries[key] = value.ToArray();
        return this;
    }

    public NodeRecordBuilder Remove(string key)
    {
        _entries.Remove(key);
        return this;
    }

    /// <summary>Sets the address and both ports, using the IPv4 or IPv6 keys according to the address family.</summary>
    /// <param name="tcp">Port of devp2p, libp2p or both; null for none.</param>
    public NodeRecordBuilder SetEndpoint(IPAddress address, int udp, int? tcp)
    {
        string suffix = address.AddressFamily == AddressFamily.InterNetworkV6 ? "6" : "";
        Set("ip" + suffix, RlpItem.Of(address.GetAddressBytes()));
        Set("udp" + suffix, RlpItem.Of((ulong)udp));
        return tcp is { } port ? Set("tcp" + suffix, RlpItem.Of((ulong)port)) : Remove("tcp" + suffix);
    }

    /// <summary>Sets the execution-layer fork ID under both keys that clients use: <c>eth</c> and <c>opel</c>.</summary>
    public NodeRecordBuilder SetForkId(ForkId forkId)
    {
        byte[] list = RlpItem.ListOf(forkId.ToRlp());
        return Set("eth", list).Set("opel", list);
    }

    /// <summary>Sets the consensus-layer <c>opstack</c> entry: the chain ID and version 0.</summary>
    public NodeRecordBuilder SetOpStack(ulong chainId)
    {
        Span<byte> value = stackalloc byte[Uvarint.SizeMax + 1];
        Uvarint.Write(chainId, value, out int size);
        value[size] = 0;
        return Set("opstack", RlpItem.Of(value[..(size + 1)]));
    }

    /// <param name="seq">Number of this version: higher than that of each earlier one.</param>
    /// <exception cref="InvalidOperationException">The record is larger than <see cref="NodeRecord.SizeMax"/>.</exception>
    public NodeRecord Sign(NodeKey key, ulong seq)
    {
        Span<byte> publicKey = stackalloc byte[NodePublicKey.CompressedSize];
        key.PublicKey.WriteCompressed(publicKey);
        Set("id", RlpItem.Of("v4"u8));
        Set("secp256k1", RlpItem.Of(publicKey));

        byte[] content =
        [
            .. RlpItem.Of(seq),
            .. _entries.SelectMany(static e => RlpItem.Of(Encoding.ASCII.GetBytes(e.Key)).Concat(e.Value)),
        ];
        Span<byte> signature = stackalloc byte[NodePublicKey.SignatureSize];
        key.Sign(NodeRecord.HashOf(content).Bytes, signature);
        byte[] record = RlpItem.ListOf(RlpItem.Of(signature), content);
        if (record.Length > NodeRecord.SizeMax)
            throw new InvalidOperationException($"A record has at most {NodeRecord.SizeMax} bytes, not {record.Length}.");
        return NodeRecord.TryRead(record, out NodeRecord? signed)
            ? signed : throw new InvalidOperationException("A value is not one RLP item.");
    }
}

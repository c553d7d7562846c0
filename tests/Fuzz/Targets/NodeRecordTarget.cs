using System.Net;
using System.Net.Sockets;
using System.Text;
using OpSync.Codec.Keccak;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Records;
using OpSync.Fuzz.Kit;
using OpSync.TestKit;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Targets;

/// <summary>The content of a node record, signed after mutation so that every other rule is reached.</summary>
internal sealed class NodeRecordTarget : FuzzTarget
{
    /// <summary>Always the same, so that an input can be replayed.</summary>
    private static readonly NodeKey Key = NodeKey.TryCreate([1, .. new byte[NodeKey.SecretSize - 1]], out NodeKey? key)
        ? key : throw new InvalidOperationException();

    private static readonly string[] Keys =
        ["eth", "id", "ip", "ip6", "opel", "opstack", "secp256k1", "tcp", "tcp6", "udp", "udp6"];

    public override string Name => "node-record";

    public override int SizeMax => 320;

    public override int Cost => 4;

    public override IReadOnlyList<byte[]> Dictionary { get; } = [.. Keys.Select(Encoding.ASCII.GetBytes), [0x82, .. "v4"u8]];

    public override byte[] Generate(Random random)
    {
        NodeRecordBuilder builder = new();
        if (random.Next(4) > 0) builder.SetEndpoint(new IPAddress(random.NextBytes(4)), random.Next(65_536), random.Next(65_536));
        if (random.Next(3) == 0) builder.SetEndpoint(new IPAddress(random.NextBytes(16)), random.Next(65_536), null);
        if (random.Next(3) == 0) builder.SetForkId(new ForkId((uint)random.Next(), (ulong)random.Next(3)));
        if (random.Next(3) == 0) builder.SetOpStack((ulong)random.NextInt64());
        string any = Keys[random.Next(Keys.Length)];
        if (random.Next(3) == 0) builder.Set(any, SlowRlp.Encode(random.NextBytes(random.Next(40))));
        List<object> items = (List<object>)SlowRlp.Decode(builder.Sign(Key, (ulong)random.NextInt64()).Bytes.ToArray())!;
        return [.. items.Skip(1).SelectMany(SlowRlp.Encode)];
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure) => RlpTarget.DescribeItems(input, structure);

    public override Verdict Run(byte[] input)
    {
        byte[] signed = List(input), signature = new byte[NodePublicKey.SignatureSize];
        Key.Sign(Keccak256.Hash(signed).Bytes, signature);
        byte[] record = List([.. SlowRlp.Encode(signature), .. input]);
        AllocationBound bound = AllocationBound.Start();
        bool isRead = NodeRecord.TryRead(record, out NodeRecord? actual);
        bound.End(2_048);

        List<object>? items = SlowRlp.Decode(signed) as List<object>;
        // Only a list's contents are non-canonical, and they are never parsed.
        if (items is null && isRead) return Verdict.Of(true, 1);
        SortedDictionary<string, object>? entries = items is null || record.Length > NodeRecord.SizeMax ? null : Entries(items);
        FuzzFailure.UnlessEqual(entries is not null, isRead, "slow reader and reader disagree:");
        if (actual is null) return Verdict.Of(false, items is null ? 0 : 2, input.Length / 16);

        FuzzFailure.UnlessSame(SlowRlp.Number(actual.Seq), (byte[])items![0], "seq:");
        FuzzFailure.UnlessSame(record, actual.Bytes, "bytes:");
        FuzzFailure.UnlessEqual(Endpoint(entries!, "ip", "udp", "udp", 4), actual.GetUdp(), "UDP endpoint:");
        FuzzFailure.UnlessEqual(Endpoint(entries!, "ip", "tcp", "tcp", 4), actual.GetTcp(), "TCP endpoint:");
        IPEndPoint? udp6 = actual.GetUdp(AddressFamily.InterNetworkV6);
        FuzzFailure.UnlessEqual(Endpoint(entries!, "ip6", "udp6", "udp", 16), udp6, "UDP endpoint of IPv6:");
        FuzzFailure.Unless(Keys.All(k => entries!.ContainsKey(k) == actual.Has(k)), "keys:");
        return Verdict.Of(true, 4 + (actual.ForkId is null ? 0 : 1) + (actual.OpStackChainId is null ? 0 : 2), entries!.Count);
    }

    private static byte[] List(byte[] items)
    {
        // Encodes the items as one string, whose header differs from a list's by 0x40.
        byte[] text = items.Length == 1 && items[0] < 0x80 ? [0x81, .. items] : SlowRlp.Encode(items);
        text[0] += 0x40;
        return text;
    }

    /// <summary>The entries by the rules of EIP-778; null where one is broken.</summary>
    private static SortedDictionary<string, object>? Entries(List<object> items)
    {
        if (items.Count % 2 == 0 || items[0] is not byte[] { Length: <= 8 } seq || seq is [0, ..]) return null;
        SortedDictionary<string, object> entries = new(StringComparer.Ordinal);
        for (int i = 1; i < items.Count; i += 2)
        {
            if (items[i] is not byte[] key) return null;
            string text = Encoding.Latin1.GetString(key);
            if (entries.Count > 0 && string.CompareOrdinal(entries.Keys.Last(), text) >= 0) return null;
            entries.Add(text, items[i + 1]);
        }

        byte[] publicKey = new byte[NodePublicKey.CompressedSize];
        Key.PublicKey.WriteCompressed(publicKey);
        return Text(entries, "id") is { } id && id.AsSpan().SequenceEqual("v4"u8)
            && Text(entries, "secp256k1") is { } named && named.AsSpan().SequenceEqual(publicKey) ? entries : null;
    }

    private static IPEndPoint? Endpoint(
        SortedDictionary<string, object> entries, string ip, string port, string otherPort, int size)
    {
        if (Text(entries, ip) is not { } address || address.Length != size) return null;
        byte[]? digits = Text(entries, entries.ContainsKey(port) ? port : otherPort);
        if (digits is not { Length: 1 or 2 } || digits[0] == 0) return null;
        return new IPEndPoint(new IPAddress(address), digits.Aggregate(0, static (sum, digit) => sum * 256 + digit));
    }

    private static byte[]? Text(SortedDictionary<string, object> entries, string key) => entries.GetValueOrDefault(key) as byte[];
}

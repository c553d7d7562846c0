using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Rlp;
using OpSync.Codec.Snappy;
using OpSync.Devp2p.Eth;
using OpSync.TestKit;

namespace OpSync.PeerKit;

/// <summary>The recorded chain in tests/Vectors/devnet as files of an execution client: <c>genesis.json</c> and
/// <c>chain.rlp</c>.</summary>
internal static class DevnetFile
{
    /// <summary>The genesis. The recording has only its state root, not its state.</summary>
    public static GenesisFile Genesis { get; } = GenesisFile.Read(GenesisJson());

    private static readonly Lazy<byte[]> s_content = new(Export);

    private static readonly Lazy<ChainFile> s_blocks = new(static () => ChainFile.Read(Content, Genesis));

    public static byte[] Content => s_content.Value;

    public static ChainFile Blocks => s_blocks.Value;

    /// <summary>The payloads from block 1 on, as SSZ.</summary>
    public static IEnumerable<(PayloadVersion Version, byte[] Ssz)> Payloads()
    {
        byte[] ssz = new byte[PayloadByNumber.SizeMax];
        foreach ((ulong number, byte[] response) in DevnetChain.Responses())
        {
            ReadOnlySpan<byte> packed = response.AsSpan(PayloadByNumber.ResponseHeaderSize);
            SnappyFault fault = SnappyFraming.Decode(packed, ssz, out int length, out _);
            if (fault != SnappyFault.None) throw new InvalidDataException($"Block {number}: {fault}");
            yield return (DevnetChain.Spec.VersionAt(DevnetChain.Spec.TimestampOf(number)), ssz[..length]);
        }
    }

    public static JsonElement GenesisJson()
    {
        JsonObject block = JsonNode.Parse(DevnetBlocks.Find("0x0")!)!.AsObject();
        JsonObject rollup = JsonNode.Parse(File.ReadAllText(DevnetBlocks.Rollup))!.AsObject();
        JsonObject config = new() { ["chainId"] = DevnetBlocks.ChainId, ["londonBlock"] = 0, ["bedrockBlock"] = 0 };
        foreach ((string name, string source) in new[]
        {
            ("regolithTime", "regolith"), ("shanghaiTime", "canyon"), ("canyonTime", "canyon"), ("cancunTime", "ecotone"),
            ("ecotoneTime", "ecotone"), ("fjordTime", "fjord"), ("graniteTime", "granite"), ("holoceneTime", "holocene"),
            ("pragueTime", "isthmus"), ("isthmusTime", "isthmus"),
            ("jovianTime", "jovian"), ("karstTime", "karst"), ("interopTime", "interop"),
        })
        {
            config[name] = rollup[source + "_time"]!.DeepClone();
        }

        JsonObject genesis = new() { ["config"] = config, ["stateHash"] = block["stateRoot"]!.DeepClone() };
        foreach (string name in new[] { "baseFeePerGas", "difficulty", "extraData", "gasLimit", "timestamp" })
            genesis[name] = block[name]!.DeepClone();
        return JsonSerializer.SerializeToElement(genesis);
    }

    private static byte[] Export()
    {
        using MemoryStream file = new();
        byte[] header = new byte[BlockHeaderView.SizeMax];
        foreach ((PayloadVersion version, byte[] ssz) in Payloads())
        {
            PayloadFault fault = ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView payload);
            if (fault != PayloadFault.None) throw new InvalidDataException(fault.ToString());
            int headerSize = BlockHeaderView.From(payload, payload.Transactions.ComputeRoot()).Write(header);
            byte[] body = new byte[BodyRlp.SizeOf(payload)];
            BodyRlp.Write(payload, body);

            // A block is one list of the header and the items of the body.
            new RlpReader(body).TryReadList(out RlpReader items);
            byte[] block = new byte[RlpWriter.HeaderSizeMax + headerSize + items.Rest.Length];
            RlpWriter writer = new(block);
            writer.WriteListHeader(headerSize + items.Rest.Length);
            writer.WriteRaw(header.AsSpan(0, headerSize));
            writer.WriteRaw(items.Rest);
            file.Write(block.AsSpan(0, writer.Written));
        }

        return file.ToArray();
    }
}

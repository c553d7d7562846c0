using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Codec.Trie;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Eth;

/// <summary>Reads <c>genesis.json</c>, from which execution clients begin a private chain: its first block, and its
/// forks.</summary>
/// <param name="Header">The first header as RLP.</param>
/// <param name="Timestamp">That of the first block, in seconds since 1970.</param>
public sealed record GenesisFile(EthChain Chain, ReadOnlyMemory<byte> Header, ulong Timestamp)
{
    private const ulong GasLimitDefault = 4_712_388;
    private const ulong BaseFeeDefault = 1_000_000_000;

    /// <exception cref="InvalidDataException">The file is not a valid genesis. The message gives the reason.</exception>
    public static GenesisFile Read(string path)
    {
        try
        {
            using FileStream stream = File.OpenRead(path);
            using JsonDocument json = JsonDocument.Parse(stream);
            return Read(json.RootElement);
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"{path}: {e.Message}", e);
        }
    }

    /// <exception cref="InvalidDataException">The JSON is not a valid genesis. The message gives the reason.</exception>
    public static GenesisFile Read(JsonElement genesis)
    {
        GenesisFields fields = new(genesis);
        GenesisFields config = fields.Object("config");
        ulong timestamp = fields.UInt64("timestamp");
        (List<ulong> blocks, List<ulong> times) = ForksOf(config);
        byte[] header = WriteHeader(fields, config, timestamp);
        ForkList forks = new(Keccak256.Hash(header), timestamp, blocks, times);
        return new GenesisFile(new EthChain(config.UInt64("chainId"), forks), header, timestamp);
    }

    /// <summary>Treats every config field that ends in Block or Time as a hardfork.</summary>
    private static (List<ulong> Blocks, List<ulong> Times) ForksOf(GenesisFields config)
    {
        List<ulong> blocks = [];
        List<ulong> times = [];
        foreach (string name in config.Names)
        {
            if (!config.Has(name)) continue;
            if (name.EndsWith("Block", StringComparison.Ordinal)) blocks.Add(config.UInt64(name));
            if (name.EndsWith("Time", StringComparison.Ordinal)) times.Add(config.UInt64(name));
        }

        return (blocks, times);
    }

    private static byte[] WriteHeader(GenesisFields fields, GenesisFields config, ulong timestamp)
    {
        (Hash32 stateRoot, Hash32 messagePasserRoot) = GenesisState.ComputeRoots(fields);
        byte[] extraData = fields.Bytes("extraData");
        Span<byte> items = new byte[1_024 + extraData.Length];   // all other fields together have 750 bytes at most
        RlpWriter writer = new(items);
        Span<byte> nonce = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(nonce, fields.UInt64("nonce"));

        writer.WriteString(fields.Bytes("parentHash", Hash32.Size));
        writer.WriteString(EmptyListHash.Bytes);   // ommers
        writer.WriteString(fields.Bytes("coinbase", Address.Size));
        writer.WriteString(stateRoot.Bytes);
        writer.WriteString(OrderedTrie.EmptyRoot.Bytes);   // transactions
        writer.WriteString(OrderedTrie.EmptyRoot.Bytes);   // receipts
        writer.WriteString(new byte[256]);                 // logs bloom
        writer.WriteUInt256(fields.UInt256("difficulty"));
        writer.WriteUInt64(fields.UInt64("number"));
        writer.WriteUInt64(fields.UInt64("gasLimit") is var limit and > 0 ? limit : GasLimitDefault);
        writer.WriteUInt64(fields.UInt64("gasUsed"));
        writer.WriteUInt64(timestamp);
        writer.WriteString(extraData);
        writer.WriteString(fields.Bytes("mixHash", Hash32.Size));
        writer.WriteString(nonce);

        // Each fork that is active from the start adds its fields.
        if (config.IsPassed("londonBlock", 0))
            writer.WriteUInt256(fields.Has("baseFeePerGas") ? fields.UInt256("baseFeePerGas") : BaseFeeDefault);
        if (config.IsPassed("shanghaiTime", timestamp))
            writer.WriteString((config.IsPassed("isthmusTime", timestamp) ? messagePasserRoot : OrderedTrie.EmptyRoot).Bytes);
        if (config.IsPassed("cancunTime", timestamp))
        {
            writer.WriteUInt64(fields.UInt64("blobGasUsed"));
            writer.WriteUInt64(fields.UInt64("excessBlobGas"));
            writer.WriteString(default(Hash32).Bytes);     // parent beacon block root
        }

        if (config.IsPassed("pragueTime", timestamp)) writer.WriteString(EmptyRequestsHash.Bytes);
        if (config.IsPassed("amsterdamTime", timestamp))
        {
            writer.WriteString(EmptyListHash.Bytes);       // block access list
            writer.WriteUInt64(fields.UInt64("slotNumber"));
        }

        return RlpItem.ListOf(items[..writer.Written]);
    }

    private static Hash32 EmptyListHash { get; } = Keccak256.Hash([0xc0]);

    private static Hash32 EmptyRequestsHash { get; } = new(SHA256.HashData([]));
}

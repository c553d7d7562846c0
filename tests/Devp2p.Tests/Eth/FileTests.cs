using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.PeerKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Eth;

public class FileTests
{
    [Fact]
    public void Genesis_of_the_recorded_chain_has_its_hash_and_its_fork_ids()
    {
        ForkList forks = DevnetFile.Genesis.Chain.Forks;
        Assert.Equal("0xd1ec0e041bcaf1414d79e856d06de03b8b99d8e752cd51106609589052c8f824", forks.Genesis.ToString());
        Assert.Equal(DevnetBlocks.ChainId, DevnetFile.Genesis.Chain.NetworkId);

        // What op-geth announced: at genesis, and at block 460.
        Assert.Equal("22e15a71/1797609693", forks.At(0, DevnetFile.Genesis.Timestamp).ToString());
        ServedBlockRange held = DevnetFile.Blocks.Served;
        Assert.Equal("eae8062c/0", DevnetFile.Genesis.Chain.StatusOf(held).ForkId.ToString());
    }

    [Fact]
    public void Genesis_with_state_has_the_same_header_as_in_ethereumjs()
    {
        string path = RepositoryRoot.Combine("tests", "Vectors", "genesis", "ethereumjs.json");
        JsonObject vector = JsonNode.Parse(File.ReadAllText(path))!.AsObject();
        JsonObject genesis = vector["genesis"]!.AsObject();
        GenesisFile file = GenesisFile.Read(JsonSerializer.SerializeToElement(genesis));
        Assert.Equal((string)vector["header"]!, Hex.Encode(file.Header.Span));
        Assert.Equal((string)vector["hash"]!, file.Chain.Forks.Genesis.ToString());
        Assert.Equal((string)vector["forkHash"]!, $"0x{file.Chain.Forks.At(0, file.Timestamp).Hash:x8}");

        // From Isthmus on the header has the storage root of the message passer.
        genesis["config"]!["isthmusTime"] = 0;
        file = GenesisFile.Read(JsonSerializer.SerializeToElement(genesis));
        Assert.Contains(((string)vector["messagePasserRoot"]!)[2..], Hex.Encode(file.Header.Span), StringComparison.Ordinal);
    }

    [Fact]
    public void Chain_file_yields_the_recorded_chain()
    {
        ChainFile blocks = DevnetFile.Blocks;
        Assert.Equal(DevnetBlocks.Anchor, new BlockId(blocks.Served.Last, blocks.Served.LastHash).ToString());
        Assert.Equal(0UL, blocks.Served.First);
    }

    /// <summary>Amsterdam adds blockAccessListHash and slotNumber as fields 21 and 22.</summary>
    [Fact]
    public async Task Amsterdam_chain_is_parsed_hashed_and_served()
    {
        JsonObject json = JsonNode.Parse(DevnetFile.GenesisJson().GetRawText())!.AsObject();
        foreach (string fork in (string[])["shanghai", "cancun", "prague", "amsterdam"]) json["config"]![fork + "Time"] = 0;
        json["slotNumber"] = 5;
        GenesisFile genesis = GenesisFile.Read(JsonSerializer.SerializeToElement(json));
        List<byte[]> fields = [];
        RlpReader reader = new(genesis.Header.Span);
        Assert.True(reader.TryReadList(out RlpReader list));
        while (list.TryReadString(out ReadOnlySpan<byte> field)) fields.Add(field.ToArray());
        Assert.Equal((23, Keccak256.Hash([0xc0]), 5), (fields.Count, new Hash32(fields[21]), Assert.Single(fields[22])));

        (fields[0], fields[8], fields[22]) = (genesis.Chain.Forks.Genesis.Bytes.ToArray(), [1], [6]);
        byte[] header = Write([.. fields.SelectMany(static f => WriteString(f))]);
        ChainFile file = ChainFile.Read(Write([.. header, 0xc0, 0xc0, 0xc0]), genesis);
        Assert.Equal((1UL, Keccak256.Hash(header)), (file.Served.Last, file.Served.LastHash));
        using EthResponseBuilder answer = new(1);
        await file.ReadHeadersAsync(new HeadersQuery(1, null, 1), answer, TestContext.Current.CancellationToken);
        Assert.Equal(header, answer.First.ToArray());

        static byte[] Write(byte[] items)
        {
            byte[] target = new byte[RlpWriter.HeaderSize(items.Length) + items.Length];
            RlpWriter writer = new(target);
            writer.WriteListHeader(items.Length);
            writer.WriteRaw(items);
            return target;
        }

        static byte[] WriteString(byte[] item)
        {
            byte[] target = new byte[RlpWriter.StringSize(item)];
            new RlpWriter(target).WriteString(item);
            return target;
        }
    }

    [Fact]
    public void Truncated_or_modified_chain_file_is_rejected_with_a_message()
    {
        byte[] content = DevnetFile.Content;
        Assert.Equal(0UL, ChainFile.Read(ReadOnlyMemory<byte>.Empty, DevnetFile.Genesis).Served.Last);
        Assert.Contains("Block 460", Refusal(content.AsMemory(0, content.Length - 1)), StringComparison.Ordinal);
        Assert.Contains("Block 1 ", Refusal(new byte[] { 0x80 }), StringComparison.Ordinal);
        Assert.Contains("Block 1 ", Refusal(new byte[] { 0xc1, 0x80 }), StringComparison.Ordinal);

        Random random = Seeds.Create(30);
        for (int i = 0; i < Rounds.Of(30, 3_000); i++)
        {
            byte[] changed = content[..20_000];
            changed[random.Next(changed.Length)] ^= (byte)(1 << random.Next(8));
            Refusal(changed);
        }

        static string Refusal(ReadOnlyMemory<byte> content) =>
            Assert.Throws<InvalidDataException>(() => ChainFile.Read(content, DevnetFile.Genesis)).Message;
    }

    [Theory]
    [InlineData("config", "5")]
    [InlineData("alloc", "null")]
    [InlineData("timestamp", "\"0xzz\"")]
    [InlineData("timestamp", "\"0x10000000000000000\"")]
    [InlineData("timestamp", "-1")]
    [InlineData("mixHash", "\"0x123\u00e9\"")]
    [InlineData("coinbase", "\"0x000000000000000000000000000000000000000001\"")]
    [InlineData("alloc", "{\"zz\":{\"balance\":\"1\"}}")]
    [InlineData("alloc", "{\"01\":{\"balance\":\"1\"},\"0x01\":{\"balance\":\"1\"}}")]
    [InlineData("alloc", "{\"01\":{\"balance\":\"1\",\"storage\":{\"0x01\":\"0xgg\"}}}")]
    public void Genesis_with_a_bad_field_is_rejected_with_a_message(string name, string value)
    {
        JsonObject genesis = JsonNode.Parse(DevnetFile.GenesisJson().GetRawText())!.AsObject();
        genesis.Remove("stateHash");
        genesis[name] = JsonNode.Parse(value);
        string message = Assert.Throws<InvalidDataException>(
            () => GenesisFile.Read(JsonSerializer.SerializeToElement(genesis))).Message;
        Assert.NotEmpty(message);
    }

    [Theory]
    [InlineData("[]")]
    [InlineData("{}")]
    [InlineData("{")]
    [InlineData("")]
    public void Non_genesis_file_is_rejected_with_a_message(string content)
    {
        string path = Path.GetTempFileName();
        File.WriteAllText(path, content);
        Assert.NotEmpty(Assert.Throws<InvalidDataException>(() => GenesisFile.Read(path)).Message);
        File.Delete(path);
    }
}

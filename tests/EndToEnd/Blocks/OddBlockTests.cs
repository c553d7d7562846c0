using System.Text.Json.Nodes;
using OpSync.Codec.Archive;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Blocks;

/// <summary>A block with transactions of a new, an unknown and a malformed type passes through every block path.</summary>
[InProcess]
public sealed class OddBlockTests
{
    private static readonly string[] Odd = ["0x55c20102", "0x02f8", "0x7dc20001"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Full(Part.Program)]
    [Fact]
    public async Task Block_with_unusual_transactions_is_imported_shown_exported_and_served_intact()
    {
        using TempDirectory temp = new();
        (ChainSpec chain, BlockId block) = WriteFile(temp["in"]);
        await File.WriteAllBytesAsync(temp["r.json"], RollupConfig.Write(chain), Token);
        string directory = temp[$"d/{chain.ChainId}"];
        string[] names = ["--rollup", temp["r.json"]];

        (await Opsync.RunAsync(
            ["import", temp["in"], .. names, "--data-dir", directory, "--anchor", $"{block.Number}:{block.Hash}"])).ExpectExit(0);
        JsonObject shown = (await Opsync.RunAsync(["blocks", "show", "1", "--json", .. names, "--data-dir", directory]))
            .ExpectExit(0).Json;
        (await Opsync.RunAsync(["export", temp["out"], .. names, "--data-dir", directory, "--first", "1", "--last", "1"]))
            .ExpectExit(0);
        await using Service service = await Service.StartAsync([.. names, "--data-dir", temp["d"]]);
        JsonNode rest = await service.GetAsync($"/v1/chains/{chain.ChainId}/blocks/1?format=json");
        JsonNode full = await CallAsync(service, chain, withTransactions: true),
            hashes = await CallAsync(service, chain, withTransactions: false);

        Assert.Equal(File.ReadAllBytes(temp["in"]), File.ReadAllBytes(temp["out"]));
        Assert.Equal(Odd, rest["executionPayload"]!["transactions"]!.AsArray().Select(t => (string)t!).TakeLast(Odd.Length));
        JsonArray transactions = full["transactions"]!.AsArray();
        Assert.Equal((int)shown["transactions"]!, transactions.Count);
        Assert.Equal(["0x55", "0x2", "0x7d"], transactions.Select(t => (string)t!["type"]!).TakeLast(Odd.Length));
        Assert.Equal(hashes["transactions"]!.AsArray().Select(t => (string)t!), transactions.Select(t => (string)t!["hash"]!));
    }

    private static async Task<JsonNode> CallAsync(Service service, ChainSpec chain, bool withTransactions)
    {
        using HttpResponseMessage response = await service.Http.PostAsJsonAsync(
            $"/rpc/{chain.ChainId}",
            new { jsonrpc = "2.0", id = 1, method = "eth_getBlockByNumber", @params = new object[] { "0x1", withTransactions } },
            Token);
        return (await response.Content.ReadFromJsonAsync<JsonNode>(Token))!["result"]!;
    }

    /// <summary>Writes an export file with block 1 of a sample chain, extended by the unusual transactions.</summary>
    private static (ChainSpec Chain, BlockId Block) WriteFile(string path)
    {
        SampleChain chain = new(new SampleChainOptions { Profile = SampleProfile.Small });
        SampleBlock sample = chain.Blocks(1).Single();
        PayloadVersion version = sample.Facts.Version;
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(sample.Ssz, version, out ExecutionPayloadView view));
        ExecutionPayload payload = ExecutionPayload.From(view);
        foreach (string hex in Odd) payload.Transactions.Add(Convert.FromHexString(hex[2..]));
        payload.BlockHash = payload.ComputeBlockHash(version);
        byte[] wire = PayloadResponse.Encode(payload.ToSsz(version), version);

        byte[] file = new byte[ArchiveHeader.Size + ArchiveRecord.Size + wire.Length];
        new ArchiveHeader(chain.Spec.ChainId, chain.Spec.Genesis.Hash, 1, 1).Write(file);
        new ArchiveRecord(1, HasSignature: false, wire.Length).Write(file.AsSpan(ArchiveHeader.Size));
        wire.CopyTo(file, ArchiveHeader.Size + ArchiveRecord.Size);
        File.WriteAllBytes(path, file);
        return (chain.Spec, new BlockId(1, payload.BlockHash));
    }
}

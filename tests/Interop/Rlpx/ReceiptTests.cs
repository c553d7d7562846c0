using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Ranges;
using OpSync.Gateway;
using OpSync.Model;
using OpSync.PeerKit;
using OpSync.SiloKit;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Rlpx;

/// <summary>A service serves receipts even if its only client supports only devp2p.</summary>
[Full(Part.Interop)]
public sealed class ReceiptTests : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Receipts_fetched_over_devp2p_and_their_blocks_match_the_recorded_op_geth_responses()
    {
        int[] numbers =
            [5, DevnetReceipts.Canyon - 1, DevnetReceipts.Canyon + 10, 260, DevnetReceipts.Isthmus + 10, DevnetBlocks.Last];
        Dictionary<string, string> receipts = numbers.ToDictionary(
            static n => DevnetBlocks.Ids[n].Hash.ToString(), static n => Hex.Encode(ReceiptList.Write(DevnetReceipts.Of(n)!)));
        await File.WriteAllBytesAsync(_temp["chain.rlp"], DevnetFile.Content, Token);
        await File.WriteAllTextAsync(_temp["receipts.json"], JsonSerializer.Serialize(receipts), Token);
        await using JsPeer js = await EthereumJs.StartAsync(_temp["chain.rlp"], serves: true, _temp["receipts.json"]);
        await using RpcHost host = await StartAsync(js);

        foreach (int number in numbers)
        {
            JsonNode reported = (await host.ResultAsync(DevnetBlocks.ChainId, "eth_getBlockReceipts", $"[\"0x{number:x}\"]"))!;
            Receipt[] read = ReceiptResults.Read(JsonSerializer.SerializeToElement(reported));
            Assert.Equal(ReceiptList.Write(DevnetReceipts.Of(number)!), ReceiptList.Write(read));

            // With its deposit nonces, a block matches op-geth's response in every field.
            JsonNode block = (await host.ResultAsync(DevnetBlocks.ChainId, "eth_getBlockByNumber", $"[\"0x{number:x}\",true]"))!;
            Assert.True(JsonNode.DeepEquals(JsonNode.Parse(DevnetBlocks.Find($"0x{number:x}")!), block), block.ToJsonString());
        }
    }

    /// <summary>Starts a host with the recorded chain and waits until the client is a usable peer.</summary>
    private static async Task<RpcHost> StartAsync(JsPeer js)
    {
        RpcHost host = await RpcHost.StartAsync(new GatewaySettings { Chains = [RpcHost.Chain(DevnetChain.Spec)] });
        PayloadResponseReader reader = new(DevnetChain.Spec);
        List<AppendItem> items = [];
        foreach ((ulong number, byte[] response) in DevnetChain.Responses())
        {
            Assert.Equal(PayloadFault.None, reader.Read(response, number, out BlockInfo facts));
            StoredBlock block = new(number, facts.Hash, facts.ParentHash, facts.Timestamp, response);
            items.Add(new AppendItem(block, TrustRank.Configured));
        }

        foreach (AppendItem[] some in items.Chunk(200)) await host.Directory.Blocks.AppendAsync(some, Token);
        string url = $"enode://{js.PeerId[2..]}@127.0.0.1:{js.Address}", key = ExecutionKey.OfUrl(url)!.Value.Value;
        IChainGrain chain = host.Grains.GetChain(DevnetBlocks.ChainId);
        await chain.AddPeer(key, [url], configured: true);
        await TestTime.UntilAsync(
            () => chain.GetReport(), r => r.UsablePeerIds.Contains(key), static _ => "The client cannot be asked.");
        return host;
    }
}

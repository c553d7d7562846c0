using System.Text;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.Sync.Storing;

namespace OpSync.Demo;

/// <summary>A stub RPC endpoint. Serves the blocks and receipts of a stored sample chain that has receipts.</summary>
internal sealed class DemoEndpoint : IAsyncDisposable
{
    private readonly ChainSpec _chain;
    private readonly IBlockStore _store;
    private readonly DemoRpcServer _server;

    public DemoEndpoint(ChainSpec chain, IBlockStore store)
    {
        _chain = chain;
        _store = store;
        _server = new DemoRpcServer(HandleAsync);
    }

    public string Url => _server.Url;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    /// <returns>The JSON result, or null for an unsupported method.</returns>
    private async Task<string?> HandleAsync(string method, JsonElement parameters) => method switch
    {
        "eth_chainId" => $"\"0x{_chain.ChainId:x}\"",
        "eth_blockNumber" => $"\"0x{await GetHeightAsync():x}\"",
        "eth_syncing" => "false",
        "web3_clientVersion" => "\"stub/v1.0.0\"",
        "eth_getBlockByNumber" or "eth_getBlockByHash" =>
            await EncodeAsync(parameters[0], block => SampleJson.Block(block, isFull: parameters[1].GetBoolean())),
        "eth_getBlockReceipts" => await EncodeAsync(parameters[0], block => SampleJson.Receipts(block, _chain)),
        _ => null,
    };

    private async Task<string> EncodeAsync(JsonElement selector, Func<ExecutionPayloadView, byte[]> encode)
    {
        if (await FindAsync(selector.ToString()) is not { } block) return "null";
        PayloadResponseReader reader = new(_chain);
        return reader.Read(block.Wire.Span, block.Number, out BlockInfo info) == PayloadFault.None
            && ExecutionPayloadView.Read(reader.Ssz, info.Version, out ExecutionPayloadView payload) == PayloadFault.None
            ? Encoding.UTF8.GetString(encode(payload))
            : throw new IOException($"The sample chain's stored block {block.Number} is invalid.");
    }

    /// <exception cref="FormatException">The selector is not a hash, a hexadecimal height or a tag.</exception>
    private async Task<StoredBlock?> FindAsync(string selector)
    {
        if (Hash32.TryParse(selector, out Hash32 hash)) return await _store.GetAsync(hash, CancellationToken.None);
        if (selector is "safe" or "finalized") return null;   // no op-node drives this client
        ulong number = selector == "latest" ? await GetHeightAsync() : Convert.ToUInt64(selector, 16);
        return await _store.GetAsync(number, TrustRank.Signed, CancellationToken.None);
    }

    private async Task<ulong> GetHeightAsync() =>
        (await _store.GetHeadAsync(TrustRank.Signed, CancellationToken.None))?.Number ?? 0;
}

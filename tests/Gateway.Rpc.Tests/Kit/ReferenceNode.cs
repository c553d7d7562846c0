using System.Text.Json.Nodes;

namespace OpSync.Gateway.Rpc.Tests.Kit;

/// <summary>An archive node that answers the read methods by plain searches through one branch, which it holds as JSON.</summary>
internal sealed class ReferenceNode(LoggedChain chain)
{
    private readonly JsonNode[] _blocks =
        [.. chain.Blocks.Select(b => JsonNode.Parse(chain.BlockJsonAt(b.Facts.Number, isFull: true))!)];
    private readonly JsonNode[] _receipts =
        [.. chain.Blocks.Select(b => JsonNode.Parse(chain.FindReceipts($"{b.Facts.Hash}")!)!)];

    public static int NumberOf(JsonNode? quantity) => Convert.ToInt32((string)quantity!, 16);

    public JsonNode BlockAt(int number) => _blocks[number - 1];

    /// <summary>Returns the result of a call on the chain of blocks 1 to <paramref name="head"/>.</summary>
    public JsonNode? Call(int head, string method, JsonArray parameters)
    {
        JsonNode[] blocks = _blocks[..head];
        JsonNode? Find(JsonNode? key) => blocks.FirstOrDefault(b => Same(b["number"], key) || Same(b["hash"], key));
        JsonNode? block = Find(parameters[0]);
        switch (method)
        {
            case "eth_getBlockByNumber" or "eth_getBlockByHash":
                if (block is null || (bool)parameters[1]!) return block;
                JsonNode brief = block.DeepClone();
                brief["transactions"] = List(block["transactions"]!.AsArray().Select(static t => t!["hash"]));
                return brief;
            case "eth_getBlockTransactionCountByNumber" or "eth_getBlockTransactionCountByHash":
                return block is null ? null : $"0x{block["transactions"]!.AsArray().Count:x}";
            case "eth_getUncleCountByBlockNumber" or "eth_getUncleCountByBlockHash":
                return block is null ? null : "0x0";
            case "eth_getTransactionByBlockNumberAndIndex" or "eth_getTransactionByBlockHashAndIndex":
                return block?["transactions"]!.AsArray().ElementAtOrDefault(NumberOf(parameters[1]));
            case "eth_getBlockReceipts":
                return block is null ? null : _receipts[NumberOf(block["number"]) - 1];
            case "eth_getTransactionByHash":
                return blocks.SelectMany(static b => b["transactions"]!.AsArray())
                    .FirstOrDefault(t => Same(t!["hash"], parameters[0]));
            case "eth_getTransactionReceipt":
                return _receipts[..head].SelectMany(static r => r.AsArray())
                    .FirstOrDefault(r => Same(r!["transactionHash"], parameters[0]));
            case "eth_getLogs":
                JsonNode query = parameters[0]!;
                return List(
                    _receipts[..head].SelectMany(static r => r.AsArray()).SelectMany(static r => r!["logs"]!.AsArray()).Where(
                        log => (query["blockHash"] is { } hash
                                ? Same(hash, log!["blockHash"])
                                : NumberOf(log!["blockNumber"]) is var at
                                    && at >= NumberOf(query["fromBlock"]) && at <= NumberOf(query["toBlock"]))
                            && (query["topics"]?[1] is not { } topic || Same(topic, log["topics"]![1]))));
            default:
                throw new NotSupportedException(method);
        }
    }

    private static bool Same(JsonNode? a, JsonNode? b) => JsonNode.DeepEquals(a, b);

    private static JsonArray List(IEnumerable<JsonNode?> items) => [.. items.Select(static i => i?.DeepClone())];
}

using System.Text;
using System.Text.Json.Nodes;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Methods;

/// <summary>
/// Compares the read methods with <see cref="ReferenceNode"/> while the chain grows with gaps, is pruned and reorgs, and the
/// provider fails at random. Each response must equal the reference or be an error.
/// </summary>
/// <remarks>
/// Two documented deviations are allowed: a block that is not stored is null when selected by hash, and a deposit has no nonce
/// while its receipt is unavailable.
/// </remarks>
[Full(Part.Interop)]
public sealed class DifferentialTests : IAsyncDisposable
{
    private const ulong Chain = Samples.ChainId;
    private const int Last = 80, SplitAt = 25, Steps = 12, CallsPerStep = 40;

    private static readonly string[] Methods =
    [
        "eth_getBlockByNumber", "eth_getBlockByHash",
        "eth_getBlockTransactionCountByNumber", "eth_getBlockTransactionCountByHash",
        "eth_getUncleCountByBlockNumber", "eth_getUncleCountByBlockHash", "eth_getTransactionByBlockNumberAndIndex",
        "eth_getTransactionByBlockHashAndIndex", "eth_getBlockReceipts", "eth_getTransactionByHash", "eth_getTransactionReceipt",
        "eth_getLogs", "eth_feeHistory", "eth_blockNumber",
    ];

    private static readonly LoggedChain[] Branches =
        [LoggedChain.Make(Last, static n => n % 7 == 0), LoggedChain.Make(Last, static n => n % 7 == 0, SplitAt)];

    private readonly LogHost _host = new(Branches[0], Branches[1], SplitAt);
    private readonly ReferenceNode[] _references = [.. Branches.Select(static b => new ReferenceNode(b))];
    private readonly SortedSet<int> _stored = [];
    private readonly HashSet<string> _answered = [];
    private int _branch, _prunedBelow = 1;
    private volatile bool _isFailing;

    public static TheoryData<int> Numbers => [.. Enumerable.Range(1, Rounds.Of(3, 40))];

    private ReferenceNode Reference => _references[_branch];

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Theory]
    [MemberData(nameof(Numbers))]
    public async Task Read_methods_match_a_reference_node_or_return_an_expected_error_under_random_faults(int number)
    {
        Random random = Seeds.Create(number);
        ScriptProvider(new Random(random.Next()));
        await _host.StartAsync(10, new RpcLimits { RecentBlocksMax = 4 });
        _stored.UnionWith(Enumerable.Range(1, 10));
        for (int step = 0; step < Steps; step++)
        {
            await ChangeChainAsync(random);
            _isFailing = step % 2 == 1;
            for (int i = 0; i < CallsPerStep; i++)
                await CompareAsync(random, Methods[i % Methods.Length], $"{Seeds.Describe(number)}, step {step}");
        }

        // A server that only returns errors must not pass.
        Assert.Empty(Methods.Except(_answered));
        Assert.Equal(1, _branch);
    }

    private void ScriptProvider(Random random)
    {
        // A separate reference, because JSON nodes are not thread-safe.
        ReferenceNode[] branches = [.. Branches.Select(static b => new ReferenceNode(b))];
        _host.Client.Refusal = _ => Draw() == 0 ? (503, "", null) : null;
        _host.Client.Method = _ => Draw() switch
        {
            0 => """ "error":{"code":-32603,"message":"method handler crashed"}""",
            1 => """ "error":{"code":4444,"message":"pruned history unavailable"}""",
            _ => null,
        };
        _host.Client.Transaction = hash =>
        {
            lock (branches)
            {
                JsonNode? found = branches[_branch].Call(Last, "eth_getTransactionByHash", [hash]);
                return found is null ? null : Encoding.UTF8.GetBytes(found.ToJsonString());
            }
        };

        int Draw()
        {
            lock (random) return _isFailing ? random.Next(8) : -1;
        }
    }

    private async Task ChangeChainAsync(Random random)
    {
        int first = _stored.Max + 1 + (random.Next(3) == 0 ? random.Next(1, 3) : 0);
        await StoreAsync(first, random.Next(2, 5));
        int gap = Enumerable.Range(_prunedBelow, first - _prunedBelow).FirstOrDefault(n => !_stored.Contains(n));
        if (gap > 0 && random.Next(4) == 0) await StoreAsync(gap, 1);
        if (random.Next(3) == 0)
        {
            _prunedBelow = Math.Min(Math.Min(_prunedBelow + random.Next(1, 5), SplitAt - 2), first);
            await _host.PruneAsync((ulong)_prunedBelow);
            _stored.RemoveWhere(n => n < _prunedBelow);
        }

        if (_branch == 0 && _stored.Max > SplitAt + 6)
        {
            await _host.ReplaceAsync((ulong)_stored.Max);
            _stored.UnionWith(Enumerable.Range(SplitAt, _stored.Max - SplitAt));
            _branch = 1;
        }
    }

    private Task StoreAsync(int first, int count)
    {
        _stored.UnionWith(Enumerable.Range(first, count));
        return Branches[_branch].StoreAsync(
            _host.Rpc.Directory.Blocks, TestContext.Current.CancellationToken, (first - 1)..(first - 1 + count));
    }

    private async Task CompareAsync(Random random, string method, string where)
    {
        int head = _stored.Max, height = random.Next(1, Math.Min(Last, head + 3) + 1);
        int from = Math.Max(1, height - random.Next(6));
        JsonNode block = _references[random.Next(4) == 0 ? 1 - _branch : _branch].BlockAt(height);
        bool isByHash = method.Contains("Hash", StringComparison.Ordinal)
            || (method is "eth_getBlockReceipts" or "eth_getLogs" && random.Next(4) == 0);
        bool isTransaction = method is "eth_getTransactionByHash" or "eth_getTransactionReceipt";
        JsonArray transactions = block["transactions"]!.AsArray();
        string key = block[isByHash ? "hash" : "number"]!.ToJsonString();
        string topics = random.Next(2) == 0 ? "null" : $"[null,\"0x{from:x64}\"]";
        string parameters = method switch
        {
            _ when isTransaction => $"[\"{transactions[random.Next(transactions.Count)]!["hash"]}\"]",
            "eth_getBlockByNumber" or "eth_getBlockByHash" => $"[{key},{(random.Next(2) == 0 ? "true" : "false")}]",
            "eth_getLogs" when isByHash => $$"""[{"blockHash":{{key}}}]""",
            "eth_getLogs" => $$"""[{"fromBlock":"0x{{from:x}}","toBlock":{{key}},"topics":{{topics}}}]""",
            "eth_feeHistory" => $"[\"0x{height - from + 1:x}\",{key}]",
            "eth_blockNumber" => "[]",
            _ when method.EndsWith("Index", StringComparison.Ordinal) => $"[{key},\"0x{random.Next(transactions.Count + 1):x}\"]",
            _ => $"[{key}]",
        };

        // The latest block stays below a new gap for a few seconds, and a transaction above it counts as pending.
        bool mayBePending = isTransaction
            && height > ReferenceNode.NumberOf((await _host.Rpc.CallAsync(Chain, "eth_blockNumber", "[]"))["result"]);
        JsonObject response = await _host.Rpc.CallAsync(Chain, method, parameters);
        where = $"{where}: {method} {parameters} (block {height}, "
            + $"stored {string.Join(' ', _stored)}) returned {response.ToJsonString()}";
        if (response["error"] is { } error)
        {
            bool isStored = Enumerable.Range(from, height - from + 1).All(_stored.Contains);
            bool isCanonical = JsonNode.DeepEquals(block["hash"], Reference.BlockAt(height)["hash"]);
            Assert.True(_isFailing || !isStored || !isCanonical, $"Avoidable error at {where}");
            bool isExpected = (int)error["code"]! switch
            {
                -32603 or -32005 => true,
                4444 => from < _stored.Min,
                _ => method is "eth_getLogs" or "eth_feeHistory"
                    && (height > head || isByHash),
            };
            Assert.True(isExpected, $"Wrong error code at {where}");
            return;
        }

        JsonNode? result = response["result"];
        if (result is null && mayBePending) return;
        if (result is not null) _answered.Add(method);
        if (method == "eth_blockNumber")
        {
            Assert.True(_stored.Contains(ReferenceNode.NumberOf(result)), where);
        }
        else if (method == "eth_feeHistory")
        {
            int oldest = height;
            while (oldest > from && _stored.Contains(oldest - 1)) oldest--;
            Assert.True(oldest == ReferenceNode.NumberOf(result!["oldestBlock"]), where);
            Assert.Equal(
                Enumerable.Range(oldest, height - oldest + 1).Select(n => (string?)Reference.BlockAt(n)["baseFeePerGas"]),
                result["baseFeePerGas"]!.AsArray().SkipLast(1).Select(static fee => (string?)fee));
        }
        else if (result is not null || !isByHash || isTransaction || _stored.Contains(height))
        {
            JsonNode? expected = Reference.Call(head, method, JsonNode.Parse(parameters)!.AsArray());
            Assert.True(
                JsonNode.DeepEquals(expected, result) || JsonNode.DeepEquals(WithoutNonces(expected), result),
                $"Expected {expected?.ToJsonString() ?? "null"} at {where}");
        }
    }

    /// <summary>Returns a block or transaction as it is served without receipts.</summary>
    private static JsonNode? WithoutNonces(JsonNode? expected)
    {
        if (expected?.DeepClone() is not JsonObject copy) return expected;
        foreach (JsonObject item in (copy["transactions"]?.AsArray().OfType<JsonObject>() ?? [copy]))
        {
            if ((string?)item["type"] == "0x7e") item.Remove("nonce");
        }

        return copy;
    }
}

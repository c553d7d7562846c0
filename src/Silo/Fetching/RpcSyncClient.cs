using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Microsoft.Extensions.Options;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.StateSync;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>Sends calls to one RPC endpoint in batches, and converts the results to the format that peers send.</summary>
/// <remarks>
/// It limits no rate: the endpoint's grain admits the calls, and learns from the <see cref="Meter"/>.
/// <code>
/// admitted calls ──► batch ──► results, re-encoded ──► verified like those of a peer
///                     ▲  └──► meter: calls sent, calls rejected
///                     └────── smaller batches ◄── "batch too large"
/// </code>
/// </remarks>
internal sealed class RpcSyncClient(
    JsonRpcClient rpc, BlockEndpoint endpoint, IOptionsMonitor<ChainSpec> spec, RpcEndpointLimits limits, TimeProvider time)
{
    /// <summary>Maximum response size. The largest block is 20 MiB as JSON, and its receipts can be larger.</summary>
    private const int ResponseBytesMax = GetReceiptsRequest.JsonBytesMax;

    /// <summary>Time after which the best receipt method is tried again, since a URL may lead to several backends.</summary>
    private static readonly TimeSpan DowngradeDuration = TimeSpan.FromMinutes(1);

    private readonly long _start = time.GetTimestamp();
    private long _cooldownEndTicks;
    private long _downgradedAt;

    /// <summary>The limits that a response may change.</summary>
    private enum Feedback
    {
        None,
        RateLimit,
        All,
    }

    public CallMeter Meter { get; } = new(limits.Rate);

    /// <inheritdoc cref="CallMeter.BatchMax"/>
    public int BatchMax => Meter.BatchMax;

    /// <summary>The rest of the delay that the endpoint has requested with Retry-After. Until then, calls fail unsent.</summary>
    public TimeSpan Cooldown => TimeSpan.FromTicks(Math.Max(0, Volatile.Read(ref _cooldownEndTicks) - Now.Ticks));

    /// <summary>The method used to request receipts. Advances to the next one if the endpoint does not support it.</summary>
    public ReceiptFetchMethod ReceiptMethod
    {
        get => time.GetElapsedTime(_downgradedAt) < DowngradeDuration ? field : ReceiptFetchMethod.ByHash;
        set
        {
            field = value;
            _downgradedAt = time.GetTimestamp();
        }
    }

    /// <summary>The chain's current rules.</summary>
    public ChainSpec Chain => spec.CurrentValue;

    /// <summary>True if a rate limit is configured or has been learned.</summary>
    public bool HasQuota => Meter.Limit is not null;

    public RawMethod RawBlocks => LazyInitializer.EnsureInitialized(ref field, () => new RawMethod(() => HasQuota, time));

    public RawMethod RawReceipts => LazyInitializer.EnsureInitialized(ref field, () => new RawMethod(() => HasQuota, time));

    public TransactionReceiptFetcher TransactionReceipts { get; } = new();

    /// <summary>True to request compressed responses, except for the calls of <see cref="CallAsync"/>.</summary>
    public bool RequestsGzip { get; init; }

    /// <summary>Called with the error of each proof request, or null on success.</summary>
    public Action<CallProblem?>? ProofCompleted { get; set; }

    /// <summary>Calls a parameterless method that returns a string.</summary>
    public async Task<(string? Result, CallProblem? Problem)> CallAsync(string method, CancellationToken cancellationToken)
    {
        (JsonElement result, CallProblem? problem) = await rpc.CallAsync(
            Authorize(), method, "[]", JsonValueKind.String, cancellationToken).ConfigureAwait(false);
        return (problem is null ? result.GetString() : null, problem?.WithoutPartsOf(endpoint.Url));
    }

    /// <summary>Checks that the endpoint responds and serves the expected chain.</summary>
    /// <returns>The problem, or null.</returns>
    public async Task<CallProblem?> CheckChainAsync(CancellationToken cancellationToken)
    {
        (string? text, CallProblem? problem) = await CallAsync("eth_chainId", cancellationToken).ConfigureAwait(false);
        if (problem is not null) return problem;
        string digits = text!.StartsWith("0x", StringComparison.Ordinal) ? text[2..] : text;
        if (!ulong.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong chainId))
        {
            return new CallProblem("the endpoint returned an invalid chain ID", text);
        }

        ulong expected = spec.CurrentValue.ChainId;
        if (chainId == expected) return null;
        return new CallProblem(
            $"the endpoint serves chain {chainId}, expected {expected}: check that it is listed under the right chain");
    }

    /// <summary>Requests consecutive blocks.</summary>
    /// <param name="count">Number of heights, 1 or more.</param>
    /// <param name="isFull">True for full blocks, false for headers only.</param>
    /// <param name="budget">The budget to reserve the response from.</param>
    public Task<RpcBlocks> GetAsync(
        ulong first, int count, bool isFull, IReadBudget budget, CancellationToken cancellationToken) =>
        SendAsync([.. Enumerable.Range(0, count).Select(i => BlockCall(i, first + (ulong)i, isFull))], budget, cancellationToken);

    /// <summary>Executes a request if it maps to JSON-RPC calls.</summary>
    public Task<PeerResponse> QueryAsync(PeerRequest request, IReadBudget budget, CancellationToken cancellationToken) =>
        request switch
        {
            GetAncestorsRequest ancestors => GetAncestorsAsync(ancestors, budget, cancellationToken),
            GetStateItemsRequest state => GetStateAsync(state, budget, cancellationToken),
            GetProofRequest proof => GetProofAsync(proof.Query, budget, cancellationToken),
            GetReceiptsRequest receipts => RpcReceipts.FetchAsync(this, receipts, budget, cancellationToken),
            GetTransactionBlockRequest transaction => RpcReceipts.FindAsync(this, transaction, budget, cancellationToken),
            GetHeadersRequest or GetBlockRequest or GetHighestBlockRequest or GetSignedBlockRequest =>
                Task.FromResult(new PeerResponse(FetchOutcome.Unsupported)),
        };

    private async Task<PeerResponse> GetAncestorsAsync(
        GetAncestorsRequest request, IReadBudget budget, CancellationToken cancellationToken)
    {
        if (request is { Number: { } top, Count: > 1 })
        {
            // Requests by number can be batched. The blocks are used as far as they are ancestors of the requested block.
            int count = (int)Math.Min((ulong)Math.Min(request.Count, BatchMax), top + 1);
            using RpcBlocks blocks = await GetAsync(
                top - (ulong)(count - 1), count, isFull: true, budget, cancellationToken).ConfigureAwait(false);
            List<CheckedBlock> linked = [];
            RpcBlockDecoder batch = new(this, spec.CurrentValue, blocks.Results, budget);
            while (blocks.Problem is null && linked.Count < count
                && blocks.Read(count - 1 - linked.Count, out JsonElement next) is null)
            {
                Hash32 hash = linked.Count == 0 ? request.Hash : linked[^1].ParentHash;
                PeerResponse read = await ReadBlockAsync(batch, next, hash, cancellationToken).ConfigureAwait(false);
                if (read.Value is not CheckedBlock[] found) break;
                linked.AddRange(found);
            }

            if (linked.Count > 0) return new PeerResponse(FetchOutcome.Good, linked.ToArray());
        }

        string body = Call(0, "eth_getBlockByHash", $"\"{request.Hash}\",true");
        using RpcBlocks response = await SendAsync(body, 1, budget, cancellationToken).ConfigureAwait(false);
        JsonElement block = default;
        if ((response.Problem ?? response.Read(0, out block)) is { } problem)
            return new PeerResponse(FetchOutcomes.From(problem.Fault));
        RpcBlockDecoder decoder = new(this, spec.CurrentValue, [block], budget);
        return await ReadBlockAsync(decoder, block, request.Hash, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Checks a block as if a peer had sent it.</summary>
    private async Task<PeerResponse> ReadBlockAsync(
        RpcBlockDecoder decoder, JsonElement block, Hash32 hash, CancellationToken cancellationToken)
    {
        (PooledResponse? wire, CallProblem? problem) = await decoder.DecodeAsync(block, cancellationToken).ConfigureAwait(false);
        using PooledResponse? disposed = wire;
        if (problem is not null) return new PeerResponse(FetchOutcomes.From(problem.Fault), Problem: problem.Text);
        return HexJson.TryReadBlockId(block, out BlockId id)
            ? FetchOutcomes.From(
                new GetBlockRequest(id.Number, hash).Check(wire!.Memory.Span, spec.CurrentValue), isOwnForm: false)
            : new PeerResponse(FetchOutcome.Failed);
    }

    /// <summary>
    /// Requests trie nodes and code with <c>debug_dbGet</c>, which reads the client's raw database. Nodes are keyed by hash
    /// unless the client uses path-based storage. Code is keyed by its hash, prefixed with the letter c.
    /// </summary>
    private async Task<PeerResponse> GetStateAsync(
        GetStateItemsRequest request, IReadBudget budget, CancellationToken cancellationToken)
    {
        string[] calls = [.. request.Items.Take(BatchMax).Select(static (item, i) =>
            Call(i, "debug_dbGet", item.IsCode ? $"\"0x63{item.Hash.ToString()[2..]}\"" : $"\"{item.Hash}\""))];
        (RpcBlocks responses, int count) = await SendSomeAsync(calls, null, budget, cancellationToken).ConfigureAwait(false);
        using RpcBlocks disposed = responses;
        if (responses.Problem is { } batchProblem)
            return new PeerResponse(FetchOutcomes.FromOptionalMethod(batchProblem.Fault), RetryAfter: batchProblem.RetryAfter);
        List<byte[]?> items = [];
        for (int i = 0; i < count; i++)
        {
            CallProblem? problem = responses.Read(i, out JsonElement result);
            if (problem is null && ReadData(result) is { Length: > 0 } bytes) items.Add(bytes);
            else if (problem is not null && IsKeyMissing(problem)) items.Add(null);
            else if (i == 0) return new PeerResponse(FetchOutcomes.FromOptionalMethod(problem?.Fault ?? CallFault.Failed));
            else break;
        }

        return FetchOutcomes.From(request.Check(items));
    }

    /// <summary>Requests an account's proof nodes and code. The result is not verified.</summary>
    private async Task<PeerResponse> GetProofAsync(ProofQuery query, IReadBudget budget, CancellationToken cancellationToken)
    {
        (List<byte[]> nodes, CallProblem? problem) = await ProveAsync(query, budget, cancellationToken).ConfigureAwait(false);
        ProofCompleted?.Invoke(problem);
        return problem is null
            ? new PeerResponse(FetchOutcome.Good, nodes.ToArray())
            : new PeerResponse(FetchOutcomes.From(problem.Fault), Problem: problem.Text);
    }

    private async Task<(List<byte[]> Nodes, CallProblem? Problem)> ProveAsync(
        ProofQuery query, IReadBudget budget, CancellationToken cancellationToken)
    {
        Address address = new(query.Address);
        string at = $"{{\"blockHash\":\"{query.Block}\"}}";
        string keys = string.Join(
            ',', query.Slots.Select(static s => $"\"0x{Convert.ToHexStringLower(s).PadLeft(2 * Hash32.Size, '0')}\""));
        List<byte[]> nodes = [];
        using (RpcBlocks response = await SendAsync(
            Call(0, "eth_getProof", $"\"{address}\",[{keys}],{at}"), 1, budget, cancellationToken).ConfigureAwait(false))
        {
            JsonElement proof = default;
            if ((response.Problem ?? response.Read(0, out proof)) is { } problem) return (nodes, ExplainProofError(problem));
            if (!TryReadProof(proof, nodes)) return (nodes, new CallProblem("the eth_getProof response is invalid"));
        }

        if (!query.WithCode) return (nodes, null);
        using RpcBlocks code = await SendAsync(
            Call(0, "eth_getCode", $"\"{address}\",{at}"), 1, budget, cancellationToken).ConfigureAwait(false);
        JsonElement text = default;
        if ((code.Problem ?? code.Read(0, out text)) is { } fault) return (nodes, fault);
        if (ReadData(text) is not { } bytes) return (nodes, new CallProblem("the eth_getCode response is invalid"));
        nodes.Add(bytes);
        return (nodes, null);
    }

    /// <summary>
    /// Explains the error if the client is not configured to serve historical proofs (reth rpc-eth-api/src/helpers/state.rs) or
    /// does not retain old state.
    /// </summary>
    private static CallProblem ExplainProofError(CallProblem problem)
    {
        if (problem.Mentions("proof window"))
        {
            return problem with
            {
                Text = "the endpoint serves proofs only for its latest block: start op-reth with --rpc.eth-proof-window=N, "
                    + "or with --proofs-history and --proofs-history.window=N",
            };
        }

        bool isPruned = problem.Mentions("missing trie node") || problem.Mentions("historical state");
        return isPruned ? problem with { Text = "the endpoint does not retain the state of this block" } : problem;
    }

    /// <summary>True if the client reports that a key is not in its database.</summary>
    private static bool IsKeyMissing(CallProblem problem) => problem.Fault == CallFault.NotFound
        || (problem.Fault != CallFault.Unsupported && problem.Mentions("not found"));

    /// <summary>Collects the nodes of an <c>eth_getProof</c> response.</summary>
    private static bool TryReadProof(JsonElement proof, List<byte[]> nodes)
    {
        JsonElement slots = proof.Member("storageProof");
        return slots.ValueKind == JsonValueKind.Array && TryReadNodes(proof.Member("accountProof"), nodes)
            && slots.Items().All(slot => TryReadNodes(slot.Member("proof"), nodes));
    }

    private static bool TryReadNodes(JsonElement list, List<byte[]> nodes)
    {
        if (list.ValueKind != JsonValueKind.Array) return false;
        foreach (JsonElement item in list.Items())
        {
            if (ReadData(item) is not { Length: > 0 } node) return false;
            nodes.Add(node);
        }

        return true;
    }

    /// <summary>Parses a JSON-RPC hex string; returns null for any other value.</summary>
    public static byte[]? ReadData(JsonElement value)
    {
        if (value.Text() is not ['0', 'x', ..] text) return null;
        byte[] bytes = new byte[(text.Length - 2) / 2];
        return Convert.FromHexString(text.AsSpan(2), bytes, out _, out _) == OperationStatus.Done ? bytes : null;
    }

    /// <summary>The monotonic time since this client was created.</summary>
    public TimeSpan Now => time.GetElapsedTime(_start);

    /// <summary>
    /// Sends as many of the calls as fit in one batch. Retries with a smaller batch if the endpoint rejects the size.
    /// </summary>
    /// <param name="calls">Serialized calls, with IDs starting at 0.</param>
    /// <param name="reader">Reads the response; null to keep all of it.</param>
    /// <returns>The responses and the number of calls sent.</returns>
    public async Task<(RpcBlocks Blocks, int Count)> SendSomeAsync(
        IReadOnlyList<string> calls, ResponseReader? reader, IReadBudget budget, CancellationToken cancellationToken)
    {
        int first = Math.Min(calls.Count, BatchMax);
        for (int count = first; ; count /= 2)
        {
            RpcBlocks responses = await SendOnceAsync([.. calls.Take(count)], reader, budget, cancellationToken)
                .ConfigureAwait(false);

            // The cause may be one large result or an outage, so the limit for all batches is only halved, and only on evidence.
            bool fits = responses.Problem is null && responses.Read(0, out _) is not { Fault: CallFault.TooMany };
            if (fits && count < first) Meter.OnTooLarge(first);
            if (!MayBeTooLarge(responses, count)) return (responses, count);
            responses.Dispose();
        }
    }

    /// <summary>Waits until further calls of a request may be sent: see <see cref="CallMeter.ScheduleExtra"/>.</summary>
    /// <param name="deadline">The latest value of <see cref="Now"/> up to which it waits.</param>
    /// <returns>Null if they may be sent.</returns>
    public async Task<CallProblem?> PaceExtraAsync(int calls, TimeSpan deadline, CancellationToken cancellationToken)
    {
        TimeSpan left = deadline > Now ? deadline - Now : TimeSpan.Zero;
        TimeSpan delay = Meter.ScheduleExtra(calls, left, Now);
        if (delay > left) return Spare(delay);
        await Task.Delay(delay, time, cancellationToken).ConfigureAwait(false);
        return null;
    }

    /// <summary>Sends exactly these calls. A failure does not lower <see cref="BatchMax"/>: the caller handles it.</summary>
    /// <param name="reader">Reads the response; null to keep all of it.</param>
    public Task<RpcBlocks> SendOnceAsync(
        IReadOnlyList<string> calls, ResponseReader? reader, IReadBudget budget, CancellationToken cancellationToken) =>
        SendAsync(ToBody(calls), calls.Count, reader, Feedback.RateLimit, budget, cancellationToken);

    /// <summary>Sends one call of an optional method. A proxy may limit that method alone, so nothing is learned.</summary>
    /// <param name="reader">Reads the response; null to keep all of it.</param>
    public Task<RpcBlocks> SendProbeAsync(
        string call, ResponseReader? reader, IReadBudget budget, CancellationToken cancellationToken) =>
        SendAsync(call, 1, reader, Feedback.None, budget, cancellationToken);

    /// <summary>Sends serialized calls, with IDs starting at 0.</summary>
    public Task<RpcBlocks> SendAsync(IReadOnlyList<string> calls, IReadBudget budget, CancellationToken cancellationToken) =>
        SendAsync(ToBody(calls), calls.Count, budget, cancellationToken);

    private Task<RpcBlocks> SendAsync(string body, int count, IReadBudget budget, CancellationToken cancellationToken) =>
        SendAsync(body, count, null, Feedback.All, budget, cancellationToken);

    private async Task<RpcBlocks> SendAsync(
        string body, int count, ResponseReader? reader, Feedback feedback, IReadBudget budget,
        CancellationToken cancellationToken)
    {
        TimeSpan cooldown = Cooldown;
        if (cooldown > TimeSpan.Zero) return new RpcBlocks(Spare(cooldown));

        TimeSpan sentAt = Now;
        RpcBlocks? blocks = null;
        try
        {
            (UntrustedJsonDocument? response, CallProblem? problem) = await rpc.SendAsync(
                Authorize(), body, ResponseBytesMax, budget, RequestsGzip, reader, cancellationToken).ConfigureAwait(false);

            // An Engine API proxy may close the connection on a batch. A single call distinguishes that from an outage.
            if (count > 1 && problem is { Fault: CallFault.Unreachable }
                && await CheckChainAsync(cancellationToken).ConfigureAwait(false) is null)
            {
                problem = problem with { Fault = CallFault.TooMany };
            }

            blocks = response is null
                ? new RpcBlocks(problem!.WithoutPartsOf(endpoint.Url), count)
                : new RpcBlocks(response, count, Now - sentAt, endpoint.Url);
            if (feedback == Feedback.All && MayBeTooLarge(blocks, count)) Meter.OnTooLarge(count);
            return blocks;
        }
        finally
        {
            Record(feedback == Feedback.None ? null : blocks, count, Now - sentAt);
        }
    }

    /// <summary>Serializes a call.</summary>
    public static string Call(int id, string method, string parameters) => JsonRpcClient.Write(method, $"[{parameters}]", id);

    /// <summary>Serializes a call of <c>eth_getBlockByNumber</c>.</summary>
    public static string BlockCall(int id, ulong number, bool isFull) =>
        Call(id, "eth_getBlockByNumber", $"{Quantity(number)},{(isFull ? "true" : "false")}");

    /// <summary>Serializes a number as a parameter.</summary>
    public static string Quantity(ulong number) => $"\"0x{number.ToString("x", CultureInfo.InvariantCulture)}\"";

    private static string ToBody(IReadOnlyList<string> calls) => calls.Count == 1 ? calls[0] : $"[{string.Join(',', calls)}]";

    private static CallProblem Spare(TimeSpan retryAfter) =>
        new("the endpoint's rate limit is reached", Fault: CallFault.Spared, RetryAfter: retryAfter);

    /// <summary>Some providers do not support batches, and report that with various errors.</summary>
    private static bool MayBeTooLarge(RpcBlocks responses, int count) =>
        count > 1 && responses.Problem?.Fault is CallFault.TooMany or CallFault.Failed or CallFault.Unsupported;

    /// <param name="responses">Null if the request was canceled, or must only be counted.</param>
    private void Record(RpcBlocks? responses, int count, TimeSpan elapsed)
    {
        if (responses is not { Problem: null or { Fault: CallFault.Limited } })
        {
            Meter.Record(new SentBatch(count, elapsed) { HasFailed = true });
            return;
        }

        TimeSpan retryAfter = responses.Problem?.RetryAfter ?? TimeSpan.Zero;
        if (retryAfter > Cooldown) Volatile.Write(ref _cooldownEndTicks, (Now + retryAfter).Ticks);
        Meter.Record(new SentBatch(count, elapsed, responses.Limited, retryAfter));
    }

    /// <summary>Returns the endpoint with the headers for one request. An Engine API token is valid only for a minute.</summary>
    private SourceEndpoint Authorize()
    {
        if (endpoint.JwtSecret is not { } secret) return new SourceEndpoint(endpoint.Url, SourceKind.Execution, endpoint.Headers);
        string token = JsonWebToken.Create(secret, time.GetUtcNow());
        return new SourceEndpoint(
            endpoint.Url, SourceKind.Execution, [.. endpoint.Headers, ("Authorization", $"Bearer {token}")]);
    }
}

using System.Runtime.InteropServices;
using System.Text.Json;
using Microsoft.Extensions.Options;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Silo.Http;
using OpSync.Sync.Heads;

namespace OpSync.Silo.Heads;

/// <summary>Compares a trusted source's chain and hardfork times with ours.</summary>
internal sealed class SourceConfigCheck(JsonRpcClient client, IOptionsMonitor<ChainSpec> spec)
{
    /// <summary>Responses that count together, so that an outdated node behind a load balancer is not overlooked.</summary>
    private const int ResponsesMax = 10;

    /// <summary>
    /// Failed requests, one per poll, after which the source is used without its rollup config: about 10 minutes. A proxy may
    /// block the method with an error that looks temporary.
    /// </summary>
    private const int AttemptsMax = 150;

    private const string TimeSuffix = "_time";

    private readonly Queue<(ChainSpec Spec, HardforkMismatch[] Unknown)> _responses = [];
    private int _attemptsLeft = AttemptsMax;

    /// <summary>True until the first request has been answered, or has failed for minutes.</summary>
    public bool IsPending => _attemptsLeft > 0;

    /// <summary>Describes the other chain that the source is on; null if it is not known to be on one.</summary>
    public string? WrongChain { get; private set; }

    /// <param name="isExecution">True for an execution client, which reports only its chain id.</param>
    /// <returns>
    /// A temporary failure of an execution client's first check, or null. Nothing else would reveal that its heads belong to
    /// another chain.
    /// </returns>
    public async Task<CallProblem?> ProbeAsync(
        SourceEndpoint target, bool isExecution, ulong now, CancellationToken cancellationToken)
    {
        (JsonElement result, CallProblem? problem) = await client.CallAsync(
            target, isExecution ? "eth_chainId" : "optimism_rollupConfig", "[]",
            isExecution ? JsonValueKind.String : JsonValueKind.Object, cancellationToken).ConfigureAwait(false);
        bool isTemporary =
            problem is { Fault: CallFault.Limited or CallFault.Timeout or CallFault.Unreachable } or { Code: >= 500 and < 600 };
        if (isExecution && IsPending && isTemporary)
        {
            _attemptsLeft--;
            return problem;
        }

        if (isExecution || problem is null or { Code: CallFaults.NoMethod } or { Fault: CallFault.Unsupported })
            _attemptsLeft = 0;
        if (problem is null) Record(result, isExecution, now);
        return null;
    }

    private void Record(JsonElement result, bool isExecution, ulong now)
    {
        ChainSpec chain = spec.CurrentValue;
        if (isExecution)
        {
            WrongChain = result.Number() is { } id && id != chain.ChainId ? $"it is a node of chain {id}" : null;
            return;
        }

        bool hasGenesis = Hash32.TryParse(result.Member("genesis").Member("l2").Member("hash").Text(), out Hash32 genesis);
        WrongChain = hasGenesis && genesis != chain.Genesis.Hash
            ? $"it is a node of another chain, with genesis {genesis}"
            : null;
        if (WrongChain is not null || !RollupConfig.TryRead(JsonMarshal.GetRawUtf8Value(result), out ChainSpec? theirs, out _))
            return;
        if (_responses.Count == ResponsesMax) _responses.Dequeue();
        _responses.Enqueue((theirs, [.. FindUnknownHardforks(result, now)]));
    }

    /// <summary>Uses up an attempt. A request that fails while the whole source is down does not count as one.</summary>
    public void OnPollSucceeded() => _attemptsLeft = Math.Max(0, _attemptsLeft - 1);

    /// <summary>Adds the result to a report. The comparison is repeated, because our own times can be reloaded.</summary>
    public SourceUpdate Annotate(SourceUpdate update)
    {
        ChainSpec chain = spec.CurrentValue;
        HardforkMismatch[] all =
        [
            .. _responses.SelectMany(r => HardforkMismatch.Find(chain, r.Spec).Concat(r.Unknown))
                .OrderBy(static m => m.Ours is null).ThenBy(static m => m.Time),
        ];
        update = update with
        {
            LacksHardforkTimes = _responses.Count == 0,
            HasOurHardforkTimes = _responses.Count > 0
                && HardforkMismatch.Find(chain, _responses.Last().Spec).All(static m => m.TrustedBefore is null),
            Finalized = IsPending ? null : update.Finalized,
        };
        return all is not [var first, ..] ? update : update with
        {
            HardforkMismatch = first.Describe(),
            HardforkTime = first.Time,
            TrustedBefore = first.TrustedBefore,
        };
    }

    /// <summary>Finds upcoming hardforks whose names OpSync does not know.</summary>
    private static IEnumerable<HardforkMismatch> FindUnknownHardforks(JsonElement config, ulong now) =>
        from member in config.EnumerateObject()
        where member.Name.EndsWith(TimeSuffix, StringComparison.Ordinal) && !RollupConfig.OptionalKeys.Contains(member.Name)
            && member.Name.Length < 40 && member.Name.All(static c => char.IsAsciiLetterOrDigit(c) || c == '_')
        let time = member.Value.ValueKind == JsonValueKind.Number && member.Value.TryGetUInt64(out ulong value) ? value : 0
        where time > now
        select new HardforkMismatch(member.Name[..^TimeSuffix.Length], null, time);
}

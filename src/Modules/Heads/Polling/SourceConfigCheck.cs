using System.Runtime.InteropServices;
using System.Text.Json;
using Microsoft.Extensions.Options;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.Polling;

/// <summary>Compares a trusted source's chain and hardfork times with ours, and identifies its implementation.</summary>
internal sealed class SourceConfigCheck(JsonRpcClient client, IOptionsMonitor<ChainSpec> spec, TimeProvider time)
{
    /// <summary>Responses that count together, so that an outdated node behind a load balancer is not overlooked.</summary>
    private const int ResponsesMax = 10;

    private const string TimeSuffix = "_time";

    /// <summary>
    /// Time after which a source is used without its rollup config. A proxy may block the method with an error that looks
    /// temporary.
    /// </summary>
    private static readonly TimeSpan PendingMax = TimeSpan.FromMinutes(10);

    private static readonly string[] BaseHardforks = ["azul", "beryl", "cobalt", "denim"];

    private readonly Queue<(ChainSpec Spec, HardforkMismatch[] Unknown)> _responses = [];
    private long? _pendingSince;
    private bool _isAnswered;
    private int _skipsParentCheckFor;   // number of further probes for which such a node counts as behind the URL
    private int _needsVersionFor;   // the same for a kona-node with the check
    private bool _hasInterop;

    /// <summary>True until the first requests have been answered, or have failed for minutes.</summary>
    public bool IsPending => !_isAnswered && (_pendingSince is not { } since || time.GetElapsedTime(since) < PendingMax);

    /// <summary>
    /// True if each status must come with its node's version. Only that tells a kona-node with the parent check from an older one
    /// after a downgrade, or behind the same URL.
    /// </summary>
    public bool NeedsVersion => _needsVersionFor > 0;

    /// <summary>Describes the other chain that the source is on; null if it is not known to be on one.</summary>
    public string? WrongChain { get; private set; }

    /// <returns>
    /// A temporary failure of an execution client's first check, or null. Nothing else would reveal that its heads belong to
    /// another chain.
    /// </returns>
    public async Task<CallProblem?> ProbeAsync(SourceEndpoint target, SourceKind kind, CancellationToken cancellationToken)
    {
        if (kind == SourceKind.Execution) return await ProbeChainIdAsync(target, cancellationToken).ConfigureAwait(false);
        (JsonElement config, CallProblem? problem) = await client.CallAsync(
            target, "optimism_rollupConfig", "[]", JsonValueKind.Object, cancellationToken).ConfigureAwait(false);
        if (problem is null) RecordConfig(config);
        bool isAnswered = problem is null or { Code: CallFaults.NoMethod } or { Fault: CallFault.Unsupported };
        if (problem is { Fault: CallFault.Timeout or CallFault.Unreachable } || (_isAnswered && IsTemporary(problem)))
            return null;

        // A proxy that blocks the rollup config may still serve the version, which identifies kona-node.
        bool mayIdentifyLater =
            await ProbeImplementationAsync(target, problem is null ? config : null, cancellationToken).ConfigureAwait(false);
        if ((IsPending && !isAnswered) || IsTemporary(problem)) return null;

        // Until the dependency set is known, the chain may have interop, which delays finality.
        CallProblem? ofDependencies = await ProbeDependencySetAsync(target, cancellationToken).ConfigureAwait(false);
        _isAnswered |= !mayIdentifyLater && !IsTemporary(ofDependencies);
        return null;
    }

    /// <summary>Starts the wait for the rollup config. The time while the whole source is down does not count.</summary>
    public void OnPollSucceeded() => _pendingSince ??= time.GetTimestamp();

    /// <summary>Records the version that came with a status. Any but op-node's may be that of an older kona-node.</summary>
    public void OnStatusVersion(string version)
    {
        if (ParentCheck.MayBeSkipped(spec.CurrentValue, version, isKonaFamily: !version.StartsWith('v')))
            _skipsParentCheckFor = ResponsesMax;
    }

    /// <summary>Adds the result to a report. The comparison is repeated, because our own times can be reloaded.</summary>
    public SourceUpdate Annotate(SourceUpdate update)
    {
        update = update with
        {
            LacksHardforkTimes = _responses.Count == 0,
            Finalized = IsPending ? null : update.Finalized,
            EarlyFinalized = IsPending ? null : update.EarlyFinalized,
            SkipsParentCheck = _skipsParentCheckFor > 0,
            HasInterop = spec.CurrentValue.IsLagoonWithdrawn ? MayHaveActivatedInterop() : _hasInterop,
        };
        if (FindMismatch(_responses.TakeLast(1)) is { } current)
        {
            return update with
            {
                HardforkMismatch = current.Describe(),
                HardforkTime = current.Time,
                TrustedBefore = current.TrustedBefore
            };
        }

        if (FindMismatch(_responses) is not { } earlier) return update;
        return update with
        {
            HardforkMismatch = $"its time for the hardfork {earlier.Name} agrees with OpSync's now. This incident ends within 5 "
                + "minutes, unless an outdated node still responds behind its URL",
            HardforkTime = earlier.Time,
        };
    }

    /// <summary>
    /// True if the source may have activated the interop that our rollup file withdraws. That file may be outdated, so the
    /// built-in time applies to a source that serves no rollup config.
    /// </summary>
    private bool MayHaveActivatedInterop()
    {
        DateTimeOffset now = time.GetUtcNow();
        if (_responses.Count == 0) return now >= Networks.WithdrawnInteropTime(spec.CurrentValue);
        return _responses.Any(r => r.Spec.Forks[Fork.Lagoon] is not null && Networks.HasInterop(r.Spec, now));
    }

    private static bool IsTemporary(CallProblem? problem) =>
        problem is { Fault: CallFault.Limited or CallFault.Timeout or CallFault.Unreachable } or { Code: >= 500 and < 600 };

    private async Task<CallProblem?> ProbeChainIdAsync(SourceEndpoint target, CancellationToken cancellationToken)
    {
        (JsonElement result, CallProblem? problem) =
            await client.CallAsync(target, "eth_chainId", "[]", JsonValueKind.String, cancellationToken).ConfigureAwait(false);
        if (problem is not { Fault: CallFault.Unreachable }) _pendingSince ??= time.GetTimestamp();
        if (IsPending && IsTemporary(problem)) return problem;
        _isAnswered = true;
        if (problem is null)
            WrongChain = result.Number() is { } id && id != spec.CurrentValue.ChainId ? $"it is a node of chain {id}" : null;
        return null;
    }

    /// <summary>
    /// Detects kona-node and base-consensus. Unlike op-node, they write granite_channel_timeout in their rollup config.
    /// </summary>
    /// <param name="config">The rollup config; null if the source does not serve it.</param>
    /// <returns>True if only the version can identify the source, and its request failed temporarily.</returns>
    private async Task<bool> ProbeImplementationAsync(
        SourceEndpoint target, JsonElement? config, CancellationToken cancellationToken)
    {
        (JsonElement result, CallProblem? problem) =
            await client.CallAsync(target, "optimism_version", "[]", JsonValueKind.String, cancellationToken).ConfigureAwait(
                false);
        if (problem is not null && config is null) return IsTemporary(problem);
        string text = problem is null ? result.Text() ?? "" : "";
        bool isKonaFamily = config?.Member("granite_channel_timeout").ValueKind == JsonValueKind.Number;
        _skipsParentCheckFor = ParentCheck.MayBeSkipped(spec.CurrentValue, text, isKonaFamily)
            ? ResponsesMax : Math.Max(0, _skipsParentCheckFor - 1);
        _needsVersionFor = ParentCheck.IsFixedKona(spec.CurrentValue, text) ? ResponsesMax : Math.Max(0, _needsVersionFor - 1);
        return false;
    }

    private async Task<CallProblem?> ProbeDependencySetAsync(SourceEndpoint target, CancellationToken cancellationToken)
    {
        if (spec.CurrentValue.Forks[Fork.Lagoon] is null) return null;
        (JsonElement result, CallProblem? problem) = await client.CallAsync(
            target, "optimism_dependencySet", "[]", JsonValueKind.Object, cancellationToken).ConfigureAwait(false);
        if (problem is null && result.Member("dependencies") is { ValueKind: JsonValueKind.Object } chains)
            _hasInterop = chains.GetPropertyCount() > 1;
        return problem;
    }

    private void RecordConfig(JsonElement config)
    {
        bool hasGenesis = Hash32.TryParse(config.Member("genesis").Member("l2").Member("hash").Text(), out Hash32 genesis);
        WrongChain = hasGenesis && genesis != spec.CurrentValue.Genesis.Hash
            ? $"it is a node of another chain, with genesis {genesis}"
            : null;
        if (WrongChain is not null || !RollupConfig.TryRead(JsonMarshal.GetRawUtf8Value(config), out ChainSpec? theirs, out _))
            return;
        if (_responses.Count == ResponsesMax) _responses.Dequeue();
        _responses.Enqueue((theirs, [.. FindUnknownHardforks(config, (ulong)time.GetUtcNow().ToUnixTimeSeconds())]));
    }

    private HardforkMismatch? FindMismatch(IEnumerable<(ChainSpec Spec, HardforkMismatch[] Unknown)> responses) => responses
        .SelectMany(r => HardforkMismatch.Find(spec.CurrentValue, r.Spec).Concat(r.Unknown))
        .OrderBy(static m => m.Ours is null).ThenBy(static m => m.Time).Cast<HardforkMismatch?>().FirstOrDefault();

    /// <summary>Finds upcoming hardforks whose names OpSync does not know: NAME_time, and base.NAME for Base.</summary>
    private static IEnumerable<HardforkMismatch> FindUnknownHardforks(JsonElement config, ulong now)
    {
        IEnumerable<(string Name, JsonElement Value)> unknown = config.EnumerateObject()
            .Where(static m =>
                m.Name.EndsWith(TimeSuffix, StringComparison.Ordinal) && !RollupConfig.OptionalKeys.Contains(m.Name))
            .Select(static m => (m.Name[..^TimeSuffix.Length], m.Value));
        if (config.Member("base") is { ValueKind: JsonValueKind.Object } ofBase)
        {
            unknown = unknown.Concat(
                ofBase.EnumerateObject().Where(static m => !BaseHardforks.Contains(m.Name)).Select(
                    static m => (m.Name, m.Value)));
        }

        return from member in unknown
               where member.Name.Length < 40 && member.Name.All(static c => char.IsAsciiLetterOrDigit(c) || c == '_')
               let at = member.Value.ValueKind == JsonValueKind.Number && member.Value.TryGetUInt64(out ulong value) ? value : 0
               where at > now
               select new HardforkMismatch(member.Name, null, at);
    }
}

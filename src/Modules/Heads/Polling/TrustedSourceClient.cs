using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Microsoft.Extensions.Options;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.Polling;

/// <summary>Polls one trusted source for its heads, and detects the source's kind if it is not configured.</summary>
/// <param name="spec">The chain to poll, because an op-supernode serves several.</param>
/// <param name="l1">L1 endpoint used to check an execution client's finality and a consensus client's proof, or null.</param>
internal sealed class TrustedSourceClient(
    JsonRpcClient client, SourceEndpoint endpoint, IOptionsMonitor<ChainSpec> spec, TimeProvider time, Uri? l1 = null)
{
    private const long NoMethod = CallFaults.NoMethod;

    /// <summary>A method that only an op-supernode supports.</summary>
    public const string SupernodeMethod = "supernode_syncStatus";

    private const string StatusMethod = "optimism_syncStatus";
    private const string BlockMethod = "eth_getBlockByNumber";

    /// <summary>Interval for repeating the probes of kind and rollup config. An error never settles their result.</summary>
    private static readonly TimeSpan ProbePeriod = TimeSpan.FromSeconds(30);

    /// <summary>Limit of the estimated L1 finality after the source's latest block. Far less than a sequencing window.</summary>
    private const ulong EstimateLeadSecondsMax = 3_600;

    private readonly SourceConfigCheck _config = new(client, spec, time);
    private readonly SafeHeadReader _safeHeads = new(client, time, l1);
    private long? _probedAt;   // null after a failed poll: the source may have restarted with another version
    private SyncStatus? _previous;

    /// <summary>The API used for polling; null until detected. A node that follows a supernode may be of any kind.</summary>
    private SourceKind? _kind = endpoint.Kind == SourceKind.Supernode ? null : endpoint.Kind;
    private SourceEndpoint _target = endpoint;
    private ulong _finalTime;   // timestamp of the latest finalized L1 block
    private ulong _finalTimeReadFor;   // timestamp of the source's finalized block when that was read

    /// <summary>The polled endpoint.</summary>
    public SourceEndpoint Endpoint { get; } = endpoint;

    /// <inheritdoc cref="SafeHeadReader.NonCanonicalL1Block"/>
    public BlockId? NonCanonicalL1Block => _safeHeads.NonCanonicalL1Block;

    /// <summary>False if a reload has changed a setting of this source, so that it needs a new client.</summary>
    public bool HasSettings(SourceEndpoint source, Uri? l1Url) =>
        source.Kind == Endpoint.Kind && source.Headers.SequenceEqual(Endpoint.Headers) && l1Url?.AbsoluteUri == l1?.AbsoluteUri;

    /// <summary>Polls the source once.</summary>
    public async Task<(SourceUpdate Update, CallProblem? Problem)> PollAsync(CancellationToken cancellationToken)
    {
        bool isProbeDue = _config.IsPending || _probedAt is not { } probed || time.GetElapsedTime(probed) >= ProbePeriod;

        // The other kinds are inferred from errors, which may be temporary: supernode_syncStatus fails while any chain is down.
        if (_kind is null || (isProbeDue && _kind != SourceKind.Supernode && Endpoint.Kind is null))
            await DetectKindAsync(cancellationToken).ConfigureAwait(false);
        CallProblem? uncheckedChain = null;
        if (isProbeDue && _kind is not null)
        {
            _probedAt = time.GetTimestamp();
            uncheckedChain = await _config.ProbeAsync(_target, _kind.Value, cancellationToken).ConfigureAwait(false);
        }

        (SourceUpdate? update, CallProblem? problem) = uncheckedChain is null
            ? await PollHeadsAsync(cancellationToken).ConfigureAwait(false)
            : (null, uncheckedChain);
        if (problem is not null) _probedAt = null;
        else if (_kind is not null) _config.OnPollSucceeded();

        // A different implementation may now run at this address.
        if (problem?.Code == NoMethod && IsAutoDetected)
        {
            _kind = null;
            _target = Endpoint;
        }

        update = update is not null ? _config.Annotate(update)
            : new SourceUpdate(null, null, null, null, problem!.Text) { IsWrongChain = _config.WrongChain is not null };
        return (update with { Source = Endpoint.Key, Kind = Endpoint.Kind ?? _kind }, problem);
    }

    private bool IsAutoDetected => Endpoint.Kind is null or SourceKind.Supernode;

    /// <summary>
    /// Detects the source's kind. An op-node serves its sync status, an op-supernode serves each chain's status under a separate
    /// path, and an execution client supports neither.
    /// </summary>
    private async Task DetectKindAsync(CancellationToken cancellationToken)
    {
        CallProblem? statusProblem = await TryAsync(Endpoint, StatusMethod, "[]", cancellationToken).ConfigureAwait(false);
        bool isOther = statusProblem is { Code: not 0 };   // reachable, but returned an error
        if (statusProblem is not null && !isOther) return;
        SourceEndpoint root = Endpoint with { Url = new Uri(Endpoint.Url, "/") };
        if (await TryAsync(root, SupernodeMethod, "[]", cancellationToken).ConfigureAwait(false) is null)
        {
            _kind = SourceKind.Supernode;
            string chainId = spec.CurrentValue.ChainId.ToString(CultureInfo.InvariantCulture);
            if (isOther) _target = root with { Url = new Uri(root.Url, chainId) };
        }
        else if (!isOther)
        {
            _kind = SourceKind.OpNode;
        }
        else if (_kind is null   // a known op-node may serve blocks too, as another OpSync does
            && await TryAsync(Endpoint, BlockMethod, "[\"latest\",false]", cancellationToken).ConfigureAwait(false) is null)
        {
            _kind = SourceKind.Execution;
        }
    }

    private async Task<CallProblem?> TryAsync(
        SourceEndpoint target, string method, string parameters, CancellationToken cancellationToken) =>
        (await client.CallAsync(target, method, parameters, JsonValueKind.Object, cancellationToken).ConfigureAwait(false))
            .Problem;

    private Task<(SourceUpdate?, CallProblem?)> PollHeadsAsync(CancellationToken cancellationToken)
    {
        if (_config.WrongChain is { } wrong)
            return Task.FromResult<(SourceUpdate?, CallProblem?)>((null, new CallProblem(wrong)));
        return _kind == SourceKind.Execution ? PollExecutionAsync(cancellationToken) : PollOpNodeAsync(cancellationToken);
    }

    private async Task<(SourceUpdate?, CallProblem?)> PollOpNodeAsync(CancellationToken cancellationToken)
    {
        (JsonElement result, CallProblem? problem) = await ReadStatusAsync(cancellationToken).ConfigureAwait(false);
        if (problem is not null) return (null, Explain(problem, StatusMethod, "an execution client", "execution"));
        if (SyncStatus.Read(result, out SyncStatus? reported) is { } fault) return (null, new CallProblem(fault));
        if (!reported!.HasHeads) return (null, new CallProblem("it has just started and does not know its heads yet"));
        SyncStatus status = _previous is null ? reported : reported.WithFallback(_previous);
        _previous = status;
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) status.Write(writer);

        // Earlier reports may be from another branch, so only the current response determines finality.
        SourceHeads heads = SourceHeads.From(reported, spec.CurrentValue);
        L2BlockRef? localSafe = SyncStatus.IsKnown(reported.LocalSafeL2) ? reported.LocalSafeL2 : null;
        SafeHeadRecord? proof = SafeHeadRecord.FindL1Height(reported, spec.CurrentValue) is { } height
            ? await _safeHeads.ReadAsync(_target, height, cancellationToken).ConfigureAwait(false)
            : null;
        SourceUpdate update = ToUpdate(heads) with
        {
            ProofL1Block = proof?.L1Block,
            ProofSafeHead = proof?.SafeHead,
            ProofProblem = proof is null ? _safeHeads.Problem : null,
            OmitsL1 = SourceHeads.IsWithoutL1(status),   // a source that has reported L1 blocks before is only restarting
            LacksSafeHeadDatabase = proof is null && _safeHeads.LacksDatabase && SyncStatus.IsKnown(reported.PendingSafeL2),
            StatusJson = json.WrittenSpan.ToArray(),
            LocalSafe = FinalityCheck.Of(reported, spec.CurrentValue).Derived(localSafe),
        };
        return (update, null);
    }

    private async Task<(JsonElement Result, CallProblem? Problem)> ReadStatusAsync(CancellationToken cancellationToken)
    {
        if (!_config.NeedsVersion)
        {
            return await client.CallAsync(_target, StatusMethod, "[]", JsonValueKind.Object, cancellationToken)
                .ConfigureAwait(false);
        }

        (JsonElement status, string version, CallProblem? problem) =
            await VersionedStatusReader.ReadAsync(client, _target, cancellationToken).ConfigureAwait(false);
        if (problem is null) _config.OnStatusVersion(version);
        return (status, problem);
    }

    private async Task<(SourceUpdate?, CallProblem?)> PollExecutionAsync(CancellationToken cancellationToken)
    {
        L2BlockRef[] heads = new L2BlockRef[3];
        foreach ((int i, string tag) in ((string[])["safe", "finalized", "latest"]).Index())
        {
            (L2BlockRef block, CallProblem? problem) = await ReadBlockAsync(tag, cancellationToken).ConfigureAwait(false);
            if (problem is not null) return (null, problem);
            heads[i] = block;
        }

        if (heads[1].Id.Number > heads[0].Id.Number) return (null, new CallProblem("the finalized block is above the safe one"));
        ulong l1Time = await ReadFinalizedL1TimeAsync(heads[1].Timestamp, cancellationToken).ConfigureAwait(false)
            ?? EstimateFinalizedL1Time(heads.Max(static b => b.Timestamp));
        return (ToUpdate(SourceHeads.FromExecution(heads[2], heads[0], heads[1], l1Time, spec.CurrentValue)), null);
    }

    private static SourceUpdate ToUpdate(SourceHeads heads) => new(heads.Unsafe, heads.Safe, heads.Finalized, null, L1: heads.L1)
    {
        L1Time = heads.L1Time,
        L1DerivedTime = heads.L1DerivedTime,
        PendingSafe = heads.PendingSafe,
        L1Finalized = heads.L1Finalized,
        L1FinalizedTime = heads.L1FinalizedTime,
        EarlyFinalized = heads.EarlyFinalized,
        HasDerivedSafe = heads.HasDerivedSafe,
    };

    /// <summary>Returns the time of the finalized L1 block; null if unknown. An execution client has no view of L1.</summary>
    /// <param name="timestamp">Of the finalized L2 block. L1 is queried if it has risen, or is after the cached time.</param>
    private async Task<ulong?> ReadFinalizedL1TimeAsync(ulong timestamp, CancellationToken cancellationToken)
    {
        if (l1 is null) return null;
        if (timestamp <= Math.Min(_finalTime, _finalTimeReadFor)) return _finalTime;
        (JsonElement block, CallProblem? problem) = await client.CallAsync(
            new SourceEndpoint(l1, SourceKind.Execution, []), BlockMethod, "[\"finalized\",false]", JsonValueKind.Object,
            cancellationToken).ConfigureAwait(false);
        if (problem is not null || block.Member("timestamp").Number() is not { } newest) return null;
        _finalTime = newest;
        _finalTimeReadFor = timestamp;
        return newest;
    }

    /// <summary>
    /// Estimates the time of the finalized L1 block from our clock. Without the limit, a clock that is briefly a sequencing
    /// window ahead would permanently confirm the source's finalized block (rule F1 of ADR 10).
    /// </summary>
    private ulong EstimateFinalizedL1Time(ulong latestBlockTime) => Math.Min(
        (ulong)(time.GetUtcNow() - ForkChoiceTimeouts.Default.FinalizedAge).ToUnixTimeSeconds(),
        latestBlockTime + EstimateLeadSecondsMax);

    private async Task<(L2BlockRef Block, CallProblem? Problem)> ReadBlockAsync(string tag, CancellationToken cancellationToken)
    {
        (JsonElement result, CallProblem? problem) = await client.CallAsync(
            _target, BlockMethod, $"[\"{tag}\",false]", JsonValueKind.Object, cancellationToken).ConfigureAwait(false);
        if (problem is not null) return (default, Explain(problem, BlockMethod, "an op-node", "opNode"));
        if (L2BlockRef.FromRpcBlock(result, spec.CurrentValue) is not { } block)
            return (default, new CallProblem($"its {tag} block has no number or no hash"));
        if (!SyncStatus.IsKnown(block)) return (default, new CallProblem($"it does not know its {tag} block yet"));
        return (block, null);
    }

    /// <summary>A source that does not support the method is of the other kind.</summary>
    private CallProblem Explain(CallProblem problem, string method, string other, string kind)
    {
        if (problem.Code != NoMethod) return problem;
        string text = IsAutoDetected
            ? "it is neither an op-node nor an execution client"
            : $"it does not support {method}: if it is {other}, set sourceKind to {kind}";
        return problem with { Text = text };
    }
}

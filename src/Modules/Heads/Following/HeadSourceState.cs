using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.Following;

/// <summary>
/// The head grain's view of a chain's trusted sources: their endpoints, their latest responses and their quorum.
/// </summary>
internal sealed class HeadSourceState(FollowOptions options, SourceQuorum quorum, SteadyTime steady)
{
    public const string StoppedText =
        "the source responds, but has stopped deriving blocks from L1: check its L1 and beacon endpoints";

    /// <summary>A little more than the longest poll interval.</summary>
    private static readonly TimeSpan FreshAge = TimeSpan.FromSeconds(5);

    /// <summary>A poll ends well within this time, also if it times out.</summary>
    private static readonly TimeSpan FirstPollTimeMax = TimeSpan.FromSeconds(30);

    private readonly Instant _startedAt = steady.Now;
    private readonly Dictionary<string, Response> _responses = new(StringComparer.Ordinal);
    private readonly SourceAddressTracker _addresses = new();
    private readonly SyncStatusComposer _status = new();
    private BlockId? _localSafe;
    private bool _waitsForOtherChains;

    /// <summary>True if at least one trusted source is known.</summary>
    public bool HasSources => Endpoints.Count > 0;

    /// <summary>True if any trusted source responded recently.</summary>
    public bool IsAnyResponding => Endpoints.Any(IsResponding);

    /// <summary>True if a trusted source responds, and each one that does has stopped deriving.</summary>
    public bool HaveAllStopped =>
        IsAnyResponding && Endpoints.Where(IsResponding).All(e => HealthOf(e) == SourceHealth.Stopped);

    /// <summary>True if the latest response of each responding source has no safe block above its finalized one.</summary>
    public bool HasFinalizedAllBatches => Endpoints.Where(IsResponding).Select(e => _responses.GetValueOrDefault(e.Key)?.Last)
        .All(static last => last?.Safe == last?.Finalized);

    /// <summary>Explains how to get a proof of finality from the responding sources; null if none is needed.</summary>
    public string? ProofAdvice
    {
        get
        {
            // With Alt-DA, a proof trails the source's finalized head, so it would end no wait.
            if (quorum.HasAltDa) return null;
            string[] advice = [.. Endpoints.Where(e => IsResponding(e) && !HasProof(e)).Select(AdviseProof).Distinct()];
            return advice is [] ? null : string.Join(' ', advice);
        }
    }

    /// <summary>Explains why a chain without a signer receives no new blocks; null while any trusted source responds.</summary>
    public string? OutageText => HasSources && Endpoints.All(e => _responses.GetValueOrDefault(e.Key) is { Problem: not null })
        ? "The chain has no signer, and its trusted source is not responding: "
            + $"{ListFailures()}. Start the source, or set chains[].signer to receive new blocks without it."
        : null;

    private IReadOnlyList<SourceEndpoint> Endpoints => options.Sources;

    private bool IsResponding(SourceEndpoint endpoint) =>
        HealthOf(endpoint) is not (SourceHealth.Unresponsive or SourceHealth.WrongChain);

    private bool HasProof(SourceEndpoint endpoint) =>
        _responses.GetValueOrDefault(endpoint.Key)?.Last?.ProofSafeHead is not null
        && quorum.FindProofFault(endpoint.Key) is null;

    private string AdviseProof(SourceEndpoint endpoint) => FindProofProblem(endpoint) is { } problem
        ? $"OpSync cannot use the proof of {endpoint.DisplayAddress}: {problem}."
        : ForkChoiceTexts.SafeHeadDatabaseAdvice;

    private string? FindProofProblem(SourceEndpoint endpoint) => _responses.GetValueOrDefault(endpoint.Key)?.Last?.ProofProblem
        ?? ForkChoiceTexts.DescribeProofFault(quorum.FindProofFault(endpoint.Key));

    /// <summary>Returns the latest block derived from L1; null if no source reports it or none responds.</summary>
    /// <param name="safe">Our safe head. It can trail the source's, which must not be shown as a wait for other chains.</param>
    public BlockId? FindLocalSafe(BlockId? safe)
    {
        if (!IsAnyResponding || _localSafe is null) return null;
        return _waitsForOtherChains ? _localSafe : safe;
    }

    /// <summary>Applies a trusted source's response or failure.</summary>
    public void Apply(SourceUpdate update)
    {
        SourceEndpoint? endpoint = Endpoints.FirstOrDefault(e => update.Source is null || e.Key == update.Source);
        if (endpoint is null) return;   // removed from the configuration
        string key = endpoint.Key;
        _addresses.Set(key, update.Server, steady.Now);
        quorum.SetSources([.. Endpoints.Select(static e => e.Key)], FindOriginal);
        update = update with { Kind = update.Kind ?? endpoint.Kind };
        if (update.Problem is not null)
        {
            Response before = _responses.GetValueOrDefault(key) ?? new Response(null, null);
            _responses[key] = before with { Problem = update.Problem, IsWrongChain = update.IsWrongChain };
            quorum.OnResponse(key, null, steady.Now);
            return;
        }

        _responses[key] = new Response(update, steady.Now);
        _localSafe = update.LocalSafe?.Timestamp >= update.TrustedBefore ? null : update.LocalSafe?.Id;
        _waitsForOtherChains = _localSafe != update.Safe?.Id;
        quorum.OnResponse(key, ToHeads(update), steady.Now);
    }

    /// <summary>Returns the key of the first source that is the same node, by configuration or by resolved address.</summary>
    private string FindOriginal(string key)
    {
        SourceEndpoint? first = Endpoints.FirstOrDefault(e => e.Key == key || _addresses.AreSameNode(e.Key, key, steady.Now));
        return first?.DuplicateOf ?? first?.Key ?? key;
    }

    /// <summary>Returns the responses that are recent enough for another activation to treat as new.</summary>
    public SourceUpdate[] GetFreshResponses() =>
        [.. _responses.Values.Where(r => r.Problem is null && steady.Now - r.At < FreshAge).Select(static r => r.Last!)];

    /// <summary>Returns this chain's sources with their detected kinds and recent reports. A diverged one has none.</summary>
    public (SourceEndpoint Source, SourceHeads[] Reports)[] ListReports()
    {
        IReadOnlyList<SourceBallot> ballots = quorum.GetBallots(steady.Now).All;
        return
        [
            .. from endpoint in Endpoints
               let health = HealthOf(endpoint)
               where health != SourceHealth.WrongChain
               let ballot = health == SourceHealth.Diverged ? null : ballots.FirstOrDefault(b => b.Name == endpoint.Key)
               select (endpoint with { Kind = _responses.GetValueOrDefault(endpoint.Key)?.Last?.Kind }, ballot?.Reports ?? []),
        ];
    }

    /// <summary>Records that the chain has a newer block.</summary>
    public void OnChainAdvanced() => quorum.OnChainAdvanced(steady.Now);

    /// <summary>Returns the status of each trusted source, for display.</summary>
    public SourceReport[] ReportEach() => [.. Endpoints.Select(Report)];

    private SourceReport Report(SourceEndpoint endpoint)
    {
        Response? response = _responses.GetValueOrDefault(endpoint.Key);
        (string? code, string? problem) = Explain(endpoint, response);
        SourceReport report = new(
            endpoint.Kind ?? SourceKind.OpNode, endpoint.DisplayAddress, problem, null, null, code,
            HealthOf(endpoint) == SourceHealth.Unresponsive ? ReceivedAt(response) : null);
        if (response is null) return report with { AwaitsFirstPoll = steady.Now - _startedAt < FirstPollTimeMax };
        if (response.Last is not { } last) return report;
        return report with
        {
            Kind = last.Kind ?? report.Kind,
            Safe = problem is null ? last.Safe?.Id : null,
            HardforkMismatch = last.HardforkMismatch,
            HardforkTime = last.HardforkTime,
            LacksHardforkTimes = last.LacksHardforkTimes,
            HasProof = HasProof(endpoint),
            LacksSafeHeadDatabase = last.LacksSafeHeadDatabase && !quorum.HasAltDa,
            MayBeStopped = problem is null && quorum.MayBeStalled(endpoint.Key),
            ProofProblem = FindProofProblem(endpoint),
            Position = response.Problem is null && IsResponding(endpoint) ? PositionOf(last) : null,
        };
    }

    private static SourcePosition PositionOf(SourceUpdate update) => new(
        update.L1 > 0 ? update.L1 : update.Unsafe?.Id.Number ?? 0, update.Safe, update.PendingSafe, update.L1Time,
        update.L1DerivedTime)
    {
        HidesDerivation = !ToHeads(update).ReportsDerivation,
    };

    /// <summary>Returns the combined status of the trusted sources, for display and for the gateways.</summary>
    /// <param name="hasSafe">True if the sources' last vote produced a safe head.</param>
    public SourceReport? ReportAll(ChainHeads heads, bool hasSafe)
    {
        if (Endpoints is not [var first, ..]) return null;
        SourceEndpoint? good = Endpoints.FirstOrDefault(e => HealthOf(e) == SourceHealth.Healthy)
            ?? Endpoints.FirstOrDefault(IsResponding);
        SourceEndpoint shown = good ?? first;
        Response? response = _responses.GetValueOrDefault(shown.Key);
        SourceKind kind = response?.Last?.Kind ?? shown.Kind ?? SourceKind.OpNode;
        if (good is null)
        {
            string problem = Endpoints.Count == 1 ? Explain(first, response).Problem!
                : $"none of the {Endpoints.Count} trusted sources of this chain (setting source) responds. {ListFailures()}";
            return new SourceReport(kind, shown.DisplayAddress, problem, null, null, Conditions.SourceSilent.Code);
        }

        IEnumerable<SourceUpdate> usable = Endpoints.Where(e => e == good || HealthOf(e) == SourceHealth.Healthy)
            .Select(e => _responses.GetValueOrDefault(e.Key)?.Last).OfType<SourceUpdate>();
        return new SourceReport(
            kind, shown.DisplayAddress, null, _status.Compose(usable, heads.Safe, heads.Finalized),
            hasSafe ? heads.Safe?.Id : null);
    }

    /// <summary>Describes a divergence among the trusted sources or from the sequencer; null if they agree.</summary>
    /// <param name="isSigned">True if the sequencer is signing the selected chain.</param>
    public string? DescribeDispute(ChainSpec chain, ulong? disputedFrom, bool isSigned)
    {
        if (disputedFrom is { } height)
        {
            string other = isSigned ? "the sequencer" : "the stored chain";
            string unsafeHead = isSigned ? "follows the sequencer" : "may move to the source's branch after 10 minutes";
            string cause = MayBeReplacement(chain, height)
                ? "Interop may have replaced a block: if the source is a proxy for op-supernodes or follows one, set "
                    + "chains[].sourceKind to \"supernode\". Otherwise it may have"
                : "The source has probably";
            return string.Create(CultureInfo.InvariantCulture,
                $"{NameResponding()} and {other} have different blocks at height {disputedFrom:N0}. The unsafe head "
                + $"{unsafeHead}; safe and finalized do not advance. {cause} missed a "
                + $"hardfork: compare its version with the release notes. If the source is right, set "
                + $"chains[].follow.onConflict to \"sources\" until the conflict ends; no restart is needed.");
        }

        if (quorum.Split is not { } split) return null;
        string sides = string.Join(" against ", split.Sides.Select(s => NamesOf(Endpoints.Where(e => s.Contains(e.Key)))));
        return string.Create(CultureInfo.InvariantCulture,
            $"Trusted sources have different blocks at height {split.Number:N0}: {sides}. The safe and finalized heads do not "
            + $"advance until one side is repaired or removed. A third independent source, or gossip, would break the tie.");
    }

    /// <summary>True if an undetected op-supernode would explain a conflict. No call detects one behind a proxy.</summary>
    private bool MayBeReplacement(ChainSpec chain, ulong height) => chain.ForkAt(chain.TimestampOf(height)) >= Fork.Lagoon
        && !ReportEach().Any(static s => s.Kind == SourceKind.Supernode || s.HardforkMismatch is not null);

    /// <summary>Describes why the finalized head is held; null if it is not.</summary>
    public string? DescribeHold(FinalityHold? hold) => hold is not { } held ? null
        : $"{NameResponding()} reported a safe chain that contains block {held.Block}, but the client {held.Node} returned "
            + "INVALID for that block and the sequencer is not signing that chain. The finalized head stays below it.";

    private static SourceHeads ToHeads(SourceUpdate update) => new(update.Unsafe, update.Safe, update.Finalized, update.L1)
    {
        IsSupernode = update.Kind == SourceKind.Supernode,
        LocalSafe = update.LocalSafe?.Id,
        TrustedBefore = update.TrustedBefore,
        L1Time = update.L1Time,
        L1DerivedTime = update.L1DerivedTime,
        PendingSafe = update.PendingSafe,
        L1Finalized = update.L1Finalized,
        L1FinalizedTime = update.L1FinalizedTime,
        EarlyFinalized = update.EarlyFinalized,
        HasDerivedSafe = update.HasDerivedSafe,
        OmitsL1 = update.OmitsL1,
        Proof = update is { ProofL1Block: { } l1, ProofSafeHead: { } safeHead } ? new SafeHeadRecord(l1, safeHead) : null,
        SkipsParentCheck = update.SkipsParentCheck,
        HasUnknownImplementation = update is { Kind: SourceKind.Execution } or { LacksHardforkTimes: true },
        HasInterop = update.HasInterop,
        MayMixNodes = update.Kind == SourceKind.Execution,
        HasUnknownBlockTime = update is { HardforkMismatch: not null, TrustedBefore: null } or { Kind: SourceKind.Execution },
    };

    private string NameResponding() => Endpoints.Count == 1 ? $"The trusted source {Endpoints[0].DisplayAddress}"
        : $"The trusted sources {NamesOf(Endpoints.Where(IsResponding))}";

    private string ListFailures() =>
        string.Join("; ", Endpoints.Select(e => $"{e.DisplayAddress}: {FailureReason(_responses.GetValueOrDefault(e.Key))}"));

    private static string NamesOf(IEnumerable<SourceEndpoint> endpoints) =>
        string.Join(", ", endpoints.Select(static e => e.DisplayAddress));

    private SourceHealth HealthOf(SourceEndpoint endpoint) => _responses.GetValueOrDefault(endpoint.Key) is { IsWrongChain: true }
        ? SourceHealth.WrongChain : quorum.HealthOf(endpoint.Key, steady.Now);

    private (string? Trouble, string? Problem) Explain(SourceEndpoint endpoint, Response? response) => HealthOf(endpoint) switch
    {
        SourceHealth.Unresponsive => (
            Conditions.SourceSilent.Code,
            $"the trusted source of this chain (setting source) has not answered {FormatLastResponse(response)}: "
                + $"{FailureReason(response)}"),
        SourceHealth.Stopped => (Conditions.SourceStopped.Code, StoppedText),
        SourceHealth.Lagging => (
            Conditions.SourceLate.Code, "the source is minutes behind the others and is ignored: check its L1 endpoint and load"),
        SourceHealth.Diverged => (
            Conditions.SourceElsewhere.Code,
            "the source, or a node behind its URL, is on a different branch and is ignored: check whether it missed a hardfork"),
        SourceHealth.WrongChain => (
            Conditions.SourceWrongChain.Code,
            "the trusted source is ignored because "
                + (response is { IsWrongChain: true } ? response.Problem : "its block timestamps do not fit this chain")
                + ": correct chains[].source"),
        _ => (null, null),
    };

    /// <summary>Uses a timestamp instead of a duration, because the text is stored and a duration would go stale.</summary>
    private string FormatLastResponse(Response? response) =>
        ReceivedAt(response) is { } at
            ? string.Create(CultureInfo.InvariantCulture, $"since {at:yyyy-MM-dd HH:mm:ss} UTC")
            : "yet";

    private DateTimeOffset? ReceivedAt(Response? response) => response?.At is { } at ? steady.TimeOfDay(at) : null;

    private static string FailureReason(Response? response) => response?.Problem ?? "it has not been polled yet";

    /// <param name="Last">The last successful response; null if there was none.</param>
    /// <param name="At">The time of that response.</param>
    /// <param name="Problem">Reason why the last request failed; null if it succeeded.</param>
    private sealed record Response(SourceUpdate? Last, Instant? At, string? Problem = null, bool IsWrongChain = false);
}

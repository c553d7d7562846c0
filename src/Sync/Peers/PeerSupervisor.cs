using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>Decides when one peer is blocked, stored, dialed and published. Not thread-safe.</summary>
public sealed class PeerSupervisor
{
    /// <summary>Interval for writing a changed score. A ban is written immediately.</summary>
    public static readonly TimeSpan WritePeriod = TimeSpan.FromSeconds(5);

    /// <summary>No ban is longer than this, and a longer block by an operator stays in effect without the grain.</summary>
    private static readonly TimeSpan StayActiveMax = TimeSpan.FromHours(25);

    /// <summary>Time for which the grain outlives a ban, so that it publishes the end.</summary>
    private static readonly TimeSpan StayActiveMargin = TimeSpan.FromSeconds(10);

    /// <summary>An operator's command is confirmed only once it is stored.</summary>
    private static readonly Needs AfterCommand = new(ChecksLink: true, PeerWrite.Required, PeerPublication.Always);

    private readonly PeerConnection _connection = new();
    private PeerCapabilities _capabilities;
    private bool _hasUnwrittenChanges;
    private TimeSpan _writtenAt;

    /// <param name="restored">The persisted state, or null.</param>
    public PeerSupervisor(PeerPolicyOptions options, PeerState? restored, TimeSpan now, DateTimeOffset wall) =>
        Policy = new PeerPolicy(options, restored, wall, now);

    /// <summary>Grants requests and keeps the score. <see cref="SetOptions"/> replaces it.</summary>
    public PeerPolicy Policy { get; private set; }

    /// <summary>The end of the ban that the link enforces, <see cref="DateTimeOffset.MaxValue"/> for never, or null.</summary>
    public DateTimeOffset? BannedUntil => _connection.BannedUntil;

    public bool IsBanned => _connection.IsBanned;

    /// <summary>True if the state records a ban, misbehavior or protection, and so must outlive the peer's removal.</summary>
    public bool HasRecord => IsBanned || Policy.Persist() is not { Bans: 0, Lies: 0, Protected: false };

    /// <summary>Applies an event, and returns the commands to execute.</summary>
    public PeerCommands Step(PeerEvent e, PeerFacts facts, TimeSpan now, DateTimeOffset wall)
    {
        Needs needs = Apply(e, facts, now, wall);

        PeerBlockChange block = needs.ChecksLink ? FollowBan(now, wall) : PeerBlockChange.None;
        if (block == PeerBlockChange.None) block = needs.Block;
        if (block == PeerBlockChange.Unblock) _hasUnwrittenChanges = true;

        bool isDialable = facts.HasAddress && !IsBanned;
        bool needsDial = isDialable && needs.ChecksLink;
        bool needsEpoch = needsDial && facts.Epoch != PeerEpochStatus.Held;
        bool isWriteDue = e is PeerEvent.Tick && _hasUnwrittenChanges && now - _writtenAt >= WritePeriod;
        PeerWrite write = needs.Write == PeerWrite.None && (needsEpoch || isWriteDue) ? PeerWrite.Attempt : needs.Write;

        // The link needs a new epoch before it reports anything.
        bool storesEpoch = write != PeerWrite.None && facts.Epoch == PeerEpochStatus.Unwritten;
        bool dial = needsDial || (isDialable && storesEpoch);

        return new PeerCommands(block, write, dial, needs.Publish)
        {
            StayActiveFor = needs.ChecksLink ? FindStayActiveTime(wall) : null,
            IsNewlyBanned = needs.IsNewlyBanned,
            IsPardoned = needs.IsPardoned,
        };
    }

    /// <summary>Returns the state to write, and starts the next <see cref="WritePeriod"/>.</summary>
    public PeerState BeginWrite(TimeSpan now)
    {
        _writtenAt = now;
        return Policy.Persist();
    }

    public void OnWritten() => _hasUnwrittenChanges = false;

    /// <summary>Records a change to the stored state that a later tick must write.</summary>
    public void OnChanged() => _hasUnwrittenChanges = true;

    /// <summary>Completes <see cref="PeerCommands.Dial"/>. Returns true if the caller must dial.</summary>
    /// <param name="facts">The state after the step's write.</param>
    /// <param name="isStoreFull">True if that write has failed because the store is full.</param>
    public bool TryDial(PeerFacts facts, bool isStoreFull)
    {
        if (facts.Epoch == PeerEpochStatus.Held) return _connection.TryDial(facts.HasAddress);
        if (facts.Epoch != PeerEpochStatus.Unwritten || !isStoreFull) return false;

        // Gossip needs only a connection. Requests wait until a later tick has stored the epoch.
        _hasUnwrittenChanges = true;
        return !_connection.IsDialed && _connection.TryDial(facts.HasAddress);
    }

    /// <summary>Replaces the policy's options, and keeps its score.</summary>
    public void SetOptions(PeerPolicyOptions options, TimeSpan now, DateTimeOffset wall)
    {
        Policy = new PeerPolicy(options, Policy.Persist(), wall, now);
        ApplyCapabilities();
    }

    private Needs Apply(PeerEvent e, PeerFacts facts, TimeSpan now, DateTimeOffset wall) => e switch
    {
        PeerEvent.Activated activated => OnActivated(activated, now, wall),
        PeerEvent.Configured => AfterCommand,
        PeerEvent.Tick tick => new Needs(_connection.NeedsCheck(facts.HasAddress), Publish: PublicationOf(tick.IsStatusDue)),
        PeerEvent.Completed completed => OnCompleted(completed.Results, now, wall),
        PeerEvent.Verified verified => OnVerified(verified.Blocks, wall),
        PeerEvent.Misbehaved proof => OnScored(Policy.Penalize(proof.Outcome, now, wall, proof.ChainId, proof.Number)),
        PeerEvent.Suspected suspected => OnSuspected(suspected),
        PeerEvent.EvidenceFound evidence => OnEvidence(evidence.Finalized, now, wall),
        PeerEvent.LinkChanged link => OnLinkChanged(link),
        PeerEvent.Blocked blocked => OnCommand(() => Policy.Block(blocked.Until, wall)),
        PeerEvent.Unblocked => OnCommand(() => Policy.Unblock(wall)),
        PeerEvent.Protected protection => OnCommand(() => Policy.Protect(protection.On, wall)),
        PeerEvent.WriteNeeded => new Needs(Write: PeerWrite.Attempt),
        PeerEvent.Forgotten forgotten => OnForgotten(forgotten.IsDeleted),
        PeerEvent.Deactivating => OnDeactivating(),
    };

    private Needs OnActivated(PeerEvent.Activated activated, TimeSpan now, DateTimeOffset wall)
    {
        long pardons = Policy.Snapshot(now, wall).Pardons;
        foreach ((ulong chainId, string rules) in activated.Rules) _hasUnwrittenChanges |= Policy.SetRules(chainId, rules, wall);
        PeerSnapshot after = Policy.Snapshot(now, wall);
        bool isPardoned = after.Pardons != pardons;
        bool freesAddresses = isPardoned && after.BannedUntil is null && activated.HasBlockedAddresses;
        return new Needs(ChecksLink: true)
        {
            Block = freesAddresses ? PeerBlockChange.Unblock : PeerBlockChange.None,
            IsPardoned = isPardoned,
        };
    }

    private Needs OnCompleted(IReadOnlyList<RequestResult> results, TimeSpan now, DateTimeOffset wall)
    {
        int ceiling = Policy.InFlightCeiling;
        PeerSanction worst = PeerSanction.None;
        foreach (RequestResult result in results) worst = Worse(worst, Policy.Report(result, now, wall));
        Needs needs = OnScored(worst);
        bool isOnlyCeilingChanged = worst == PeerSanction.None && Policy.InFlightCeiling != ceiling;
        return isOnlyCeilingChanged ? new Needs(Publish: PeerPublication.IfChanged) : needs;
    }

    private Needs OnVerified(int blocks, DateTimeOffset wall)
    {
        Policy.CreditVerified(blocks, wall);
        return OnScored(PeerSanction.None);
    }

    private Needs OnSuspected(PeerEvent.Suspected suspected)
    {
        Policy.DeferPenalty(suspected.ChainId, suspected.Sent);
        return OnScored(PeerSanction.None);
    }

    private Needs OnEvidence(IReadOnlyList<(ulong ChainId, BlockId Block)> finalized, TimeSpan now, DateTimeOffset wall)
    {
        if (finalized.Count == 0) return default;
        PeerSanction worst = PeerSanction.None;
        foreach ((ulong chainId, BlockId block) in finalized)
            worst = Worse(worst, Policy.ResolvePending(chainId, block, now, wall));
        return OnScored(worst);
    }

    private Needs OnScored(PeerSanction sanction)
    {
        _hasUnwrittenChanges = true;
        return sanction switch
        {
            PeerSanction.None => default,
            PeerSanction.CooledDown => new Needs(Publish: PeerPublication.IfChanged),
            PeerSanction.Banned => AfterCommand with { Write = PeerWrite.Attempt, IsNewlyBanned = true },
        };
    }

    private Needs OnLinkChanged(PeerEvent.LinkChanged link)
    {
        _capabilities = link.Capabilities;
        ApplyCapabilities();
        return new Needs(Publish: PublicationOf(link.IsDescriptionChanged));
    }

    private static Needs OnCommand(Action command)
    {
        command();
        return AfterCommand;
    }

    private Needs OnForgotten(bool isDeleted)
    {
        if (isDeleted) _hasUnwrittenChanges = false;
        return new Needs(Write: isDeleted ? PeerWrite.None : PeerWrite.Required)
        {
            Block = _connection.TryDisconnect() ? PeerBlockChange.Disconnect : PeerBlockChange.None,
        };
    }

    private Needs OnDeactivating()
    {
        _connection.OnDeactivating();
        return new Needs(Write: _hasUnwrittenChanges ? PeerWrite.Attempt : PeerWrite.None);
    }

    private PeerBlockChange FollowBan(TimeSpan now, DateTimeOffset wall)
    {
        if (!_connection.SetBan(Policy.Snapshot(now, wall).BannedUntil)) return PeerBlockChange.None;
        return IsBanned ? PeerBlockChange.Block : PeerBlockChange.Unblock;
    }

    /// <summary>A banned peer gets no requests, so nothing would reactivate its grain when the ban expires.</summary>
    private TimeSpan? FindStayActiveTime(DateTimeOffset wall)
    {
        if (BannedUntil is not { } end) return null;
        return end - wall < StayActiveMax ? end - wall + StayActiveMargin : StayActiveMax;
    }

    private void ApplyCapabilities()
    {
        Policy.SetMayGrantMore(_capabilities.MayGrantMore);
        Policy.SetServesRuns(_capabilities.ServesRuns);
    }

    private static PeerPublication PublicationOf(bool isForced) => isForced ? PeerPublication.Always : PeerPublication.IfChanged;

    private static PeerSanction Worse(PeerSanction a, PeerSanction b) => a > b ? a : b;

    /// <summary>The work that an event asks for, before the ban and the epoch are taken into account.</summary>
    /// <param name="ChecksLink">True to block the link of a banned peer, and to dial any other.</param>
    private readonly record struct Needs(
        bool ChecksLink = false, PeerWrite Write = PeerWrite.None, PeerPublication Publish = PeerPublication.None)
    {
        public PeerBlockChange Block { get; init; }

        public bool IsNewlyBanned { get; init; }

        public bool IsPardoned { get; init; }
    }
}

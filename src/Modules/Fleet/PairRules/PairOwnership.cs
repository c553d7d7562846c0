namespace OpSync.Modules.Fleet.PairRules;

/// <summary>The result of <see cref="PairOwnership.Decide"/>.</summary>
internal enum OwnershipDecision
{
    /// <summary>Own the client in the current term.</summary>
    Own,

    /// <summary>Only poll the client, and accept the other instance's term.</summary>
    Standby,

    /// <summary>Own the client in a term above both known ones.</summary>
    Claim,
}

/// <summary>Decides which instance of an HA pair owns a client. Only the owner may drive it.</summary>
/// <remarks>
/// Invariants:
/// <list type="number">
/// <item>Of two owners that know each other's state, exactly one remains. One that drives precedes one that does not, then the
/// higher term wins, and then the run ID.</item>
/// <item>A client without an owner is claimed by an instance that reaches it.</item>
/// <item>Silence alone causes no claim: the client must also lack a block that the standby has.</item>
/// <item>A driving owner loses a client only if that client is in need, and the standby has blocks or a safe head for it.</item>
/// <item>If the owner reports no fault, a claim only tests the standby's link, and is retried with backoff.</item>
/// </list>
/// Two members have no quorum, so both can own a client during a partition. Each is then an ordinary second driver to the other.
/// </remarks>
internal static class PairOwnership
{
    /// <summary>A firewall can refuse connections too, so a running owner gets this long to deliver a block.</summary>
    private static readonly TimeSpan RefusingOwnerStall = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan SilentOwnerStall = TimeSpan.FromSeconds(2);

    /// <summary>The instances normally receive a block, or find a restarted client, less than this apart.</summary>
    private static readonly TimeSpan UnableOwnerStall = TimeSpan.FromSeconds(3);

    /// <summary>Longer than a failback probe and the execution of a block.</summary>
    private static readonly TimeSpan AbleOwnerStall = TimeSpan.FromSeconds(5);

    /// <summary>An owner whose call takes this long no longer counts as reaching the client.</summary>
    private static readonly TimeSpan HungCall = TimeSpan.FromSeconds(30);

    /// <summary>The instances' sources normally derive a batch less than this apart.</summary>
    private static readonly TimeSpan SafeHeadStall = TimeSpan.FromSeconds(30);

    public static OwnershipDecision Decide(OwnershipState own, OtherInstance other, ClientNeed client)
    {
        if (other.State is not { } theirs) return DecideAlone(own, other.RefusesConnections, client);
        if (own.IsOwner) return DecideAsOwner(own, theirs, other.WinsTies);
        if (!own.ReachesClient) return OwnershipDecision.Standby;

        bool shouldClaim = !IsOwnedBy(theirs, own.Term) || IsMoreAble(own, theirs, client) || IsTrialDue(own, theirs, client);
        return shouldClaim ? OwnershipDecision.Claim : OwnershipDecision.Standby;
    }

    /// <summary>True if the other instance is the owner. One that has restarted begins with an outdated term.</summary>
    public static bool IsOwnedBy(OwnershipState other, long term) => other.IsDriving || (other.IsOwner && other.Term >= term);

    private static OwnershipDecision DecideAlone(OwnershipState own, bool isRefused, ClientNeed client)
    {
        // An instance that knows of no driver continues as after a start, and watches the client before it writes.
        if (own.IsOwner || own.Driver == ClientDriver.Unknown) return OwnershipDecision.Own;

        bool isStalled = client.StalledFor >= (isRefused ? RefusingOwnerStall : SilentOwnerStall);
        bool canHelp = own.ReachesClient && own.Supply > BlockSupply.None;
        return isStalled && canHelp ? OwnershipDecision.Claim : OwnershipDecision.Standby;
    }

    private static OwnershipDecision DecideAsOwner(OwnershipState own, OwnershipState other, bool otherWinsTies)
    {
        if (other.IsOwner && Precedes(other, own, otherWinsTies)) return OwnershipDecision.Standby;
        return own.Term == 0 || own.Term < other.Term ? OwnershipDecision.Claim : OwnershipDecision.Own;
    }

    private static bool Precedes(OwnershipState one, OwnershipState other, bool winsTies)
    {
        if (one.IsDriving != other.IsDriving) return one.IsDriving;
        return one.Term == other.Term ? winsTies : one.Term > other.Term;
    }

    /// <summary>True if the owner's own state shows that it cannot do what the standby can.</summary>
    private static bool IsMoreAble(OwnershipState own, OwnershipState owner, ClientNeed client)
    {
        bool lacksSafeHead = owner.IsDriving && client.SafeStalledFor >= SafeHeadStall;
        if (!owner.ReachesClient || owner.CallTime >= HungCall)
        {
            bool lacksBlock = own.Supply > BlockSupply.None && client.StalledFor >= UnableOwnerStall;
            return !owner.IsDriving || lacksBlock || lacksSafeHead;
        }

        if (lacksSafeHead && own.Safe > owner.Safe && own.Supply >= owner.Supply) return true;

        bool hasBetterBlocks = own.Supply >= BlockSupply.AfterBackfill && own.Supply > owner.Supply;
        return hasBetterBlocks && client.StalledFor >= UnableOwnerStall + owner.CallTime;
    }

    /// <summary>A hung driver or a slow link looks like a slow client. Only driving the client distinguishes them.</summary>
    private static bool IsTrialDue(OwnershipState own, OwnershipState owner, ClientNeed client)
    {
        if (client.IsTrialDelayed || own.Supply <= BlockSupply.Unconfirmed) return false;

        // An owner that stands by for an op-node delays its failover on purpose.
        if (!owner.IsDriving && owner.CallTime < AbleOwnerStall) return false;

        if (own.Supply != BlockSupply.AfterBackfill)
            return own.Supply >= owner.Supply && (client.StalledFor >= AbleOwnerStall || client.IsFallingBehind);

        // Only the owner backfills, so the standby lacks old blocks even if its link is the better one. If both lack them, the
        // client is expected to stall, but the owner's sources may never complete the backfill.
        return !client.WasDriven && (own.Supply < owner.Supply ? client.IsFallingBehind : client.StalledFor >= HungCall);
    }
}

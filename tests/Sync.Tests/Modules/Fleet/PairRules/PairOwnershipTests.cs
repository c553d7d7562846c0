using OpSync.Modules.Fleet.PairRules;

namespace OpSync.Sync.Tests.Modules.Fleet.PairRules;

/// <summary>The invariants of <see cref="PairOwnership"/>, for all combinations of the two instances' states.</summary>
public sealed class PairOwnershipTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private static readonly OwnershipState[] Standbys =
    [
        .. from term in Enumerable.Range(0, 3)
           from driver in Enum.GetValues<ClientDriver>()
           from supply in Enum.GetValues<BlockSupply>()
           from reaches in (bool[])[false, true]
           select new OwnershipState { Term = term, Driver = driver, Supply = supply, ReachesClient = reaches },
    ];

    private static readonly OwnershipState[] Owners = [.. Standbys.Select(static state => state with { IsOwner = true })];

    private static readonly OtherInstance[] SilentOrDriving =
    [
        default,
        new() { RefusesConnections = true },
        .. Owners.Where(static owner => owner.IsDriving).Select(static owner => new OtherInstance(owner)),
    ];

    [Fact]
    public void Exactly_one_of_two_owners_remains() => Assert.Empty(
        from one in Owners
        from other in Owners
        where Owns(one, new OtherInstance(other) { WinsTies = true }) == Owns(other, new OtherInstance(one))
        select (one, other));

    [Fact]
    public void Client_without_an_owner_is_claimed_by_an_instance_that_reaches_it() => Assert.Empty(
        from one in Standbys
        from other in Standbys
        where Owns(one, new OtherInstance(other)) != one.ReachesClient
        select (one, other));

    [Fact]
    public void Client_that_lacks_nothing_stays_with_its_driver() => Assert.Empty(
        from standby in Standbys
        from owner in SilentOrDriving
        where standby.Driver == ClientDriver.Owner && Owns(standby, owner)
        select (standby, owner));

    [Fact]
    public void Standby_that_cannot_help_leaves_a_stalled_client_to_its_driver() => Assert.Empty(
        from standby in Standbys
        from owner in SilentOrDriving
        where standby is { Driver: ClientDriver.Owner } and ({ Supply: BlockSupply.None } or { ReachesClient: false })
        where Owns(standby, owner, new ClientNeed(StalledFor: Hour, IsFallingBehind: true))
        select (standby, owner));

    [Fact]
    public void Instances_do_not_take_a_client_from_each_other_in_turn_after_their_trials()
    {
        ClientNeed need = new(Hour, Hour, IsFallingBehind: true) { IsTrialDelayed = true };

        Assert.Empty(
            from one in Standbys
            from other in Standbys.Select(static state => state with { Safe = 1 })
            where Takes(one, other) && Takes(other, one)
            select (one, other));

        bool Takes(OwnershipState standby, OwnershipState owner) =>
            Owns(standby, new OtherInstance(owner with { IsOwner = true, Driver = ClientDriver.Owner }), need);
    }

    private static bool Owns(OwnershipState own, OtherInstance other, ClientNeed need = default) =>
        PairOwnership.Decide(own, other, need) != OwnershipDecision.Standby;
}

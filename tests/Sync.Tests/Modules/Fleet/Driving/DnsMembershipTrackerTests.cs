using OpSync.Modules.Fleet.Driving;

namespace OpSync.Sync.Tests.Modules.Fleet.Driving;

/// <summary>Tests DNS discovery of nodes.</summary>
public sealed class DnsMembershipTrackerTests
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(3);

    private readonly DnsMembershipTracker _watch = new();
    private readonly HashSet<string> _nodes = [];
    private TimeSpan _now;

    [Fact]
    public void Discovered_node_is_added_until_the_add_completes_and_again_if_another_silo_removes_it()
    {
        _nodes.Add(Node(1));   // added before this process started
        Assert.Equal([Node(1), Node(2)], _watch.Compare(_nodes, Set(1, 2), Set(), _now).Add);
        Assert.Equal([Node(1), Node(2)], Step(Set(1, 2), Set()).Add);   // the first attempt did not complete
        Assert.Empty(Step(Set(1, 2), Set()).Add);
        _nodes.Remove(Node(2));
        Assert.Equal([Node(2)], Step(Set(1, 2), Set()).Add);
    }

    /// <summary>The expected times are listed in the remarks of the class under test.</summary>
    [Theory]
    [InlineData(true, true, false, 6)]
    [InlineData(true, false, false, 600)]
    [InlineData(true, true, true, 597)]   // 10 minutes after the other one reappeared
    [InlineData(false, true, false, 600)]
    [InlineData(false, false, false, null)]
    public void Grace_period_before_removing_a_node_depends_on_whether_DNS_and_the_node_respond(
        bool hasAnswer, bool isSilent, bool cameBack, int? seconds)
    {
        Step(Set(1, 2), Set());
        if (cameBack) Step(Set(2), Set());
        Step(Set(1, 2), Set());
        TimeSpan start = _now;   // the first lookup without it
        while (_nodes.Count == 2 && _now < TimeSpan.FromHours(2)) Step(hasAnswer ? Set(1) : null, isSilent ? Set(2) : Set());
        Assert.Equal(seconds, _nodes.Count == 2 ? null : (int)(_now - Pause - start).TotalSeconds);
        Assert.Contains(Node(1), _nodes);
    }

    /// <param name="lookups">The address of a recreated pod in each lookup: old, new or none.</param>
    /// <param name="unnoticed">The number of lookups before the first call to the old address has failed.</param>
    [Theory]
    [InlineData("non", 0)]
    [InlineData("nnon", 0)]
    [InlineData("nnnnon", 0)]
    [InlineData("nonononon", 0)]
    [InlineData("nonononon", 2)]
    [InlineData("-o-n", 0)]
    [InlineData("-ononon", 2)]
    [InlineData("-o----------n", 2)]
    public void Old_address_is_removed_promptly_although_caches_return_it_again(string lookups, int unnoticed)
    {
        const int stable = 1, old = 2, replacement = 3;
        Step(Set(stable, old), Set());
        int lookupsListed = 0;

        foreach (char lookup in lookups + new string('n', 20))
        {
            HashSet<string> unreachable = unnoticed-- > 0 ? Set() : Set(old);
            Step(lookup switch { 'o' => Set(stable, old), 'n' => Set(stable, replacement), _ => Set(stable) }, unreachable);
            lookupsListed = _nodes.Contains(Node(old)) ? lookupsListed + 1 : 0;
            Assert.InRange(lookupsListed * Pause.TotalSeconds, 0, 9);   // an alert opens 15 s after the deletion
        }

        Assert.Equal(Set(stable, replacement), _nodes);
    }

    [Fact]
    public void Cached_response_that_omits_new_pods_does_not_delay_later_removals()
    {
        Step(Set(1), Set());
        Step(Set(1, 2), Set());
        Step(Set(1, 2, 3), Set());
        Step(Set(1), Set());
        for (int i = 0; i < 40; i++) Step(Set(1, 2, 3), Set());

        for (int i = 0; i < 3; i++) Step(Set(2, 3, 4), Set(1));

        Assert.Equal(Set(2, 3, 4), _nodes);
    }

    /// <summary>Some DNS servers return a different subset of the addresses each time.</summary>
    [Fact]
    public void Nodes_are_kept_when_DNS_returns_rotating_subsets()
    {
        Random random = new(7);
        int[] all = [.. Enumerable.Range(1, 40)];
        for (int i = 0; i < 200; i++) Step(Set(random.GetItems(all, 8)), Set());
        Assert.Equal(40, _nodes.Count);
        for (int i = 0; i < 2_000; i++) Assert.Empty(Step(Set(random.GetItems(all, 8)), Set(3)).Remove);
    }

    private (string[] Add, string[] Remove) Step(HashSet<string>? named, HashSet<string> silent)
    {
        (string[] add, string[] remove) = _watch.Compare(_nodes, named, silent, _now);
        _nodes.ExceptWith(remove);
        _nodes.UnionWith(add);
        foreach (string node in add) _watch.Done(node);
        _now += Pause;
        return (add, remove);
    }

    private static HashSet<string> Set(params int[] hosts) => [.. hosts.Select(Node)];

    private static string Node(int host) => $"replicas-10.0.0.{host}";
}

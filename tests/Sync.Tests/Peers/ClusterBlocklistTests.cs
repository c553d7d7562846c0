using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

/// <summary>Checks that a reader at any version of the blocklist gets a complete view and no redundant changes.</summary>
public sealed class ClusterBlocklistTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly BlocklistOptions Options = new() { BlockedNetworksMax = 2, BannedPeersMax = 2 };

    private readonly ClusterBlocklist _blocklist = new(Options, 0, []);

    [Fact]
    public void Reader_gets_incremental_changes_and_a_full_list_after_a_removal()
    {
        Assert.True(_blocklist.TryBlockNetwork("a", null, Now));
        long first = _blocklist.Version;
        Assert.True(_blocklist.TryBlockPeer(Ban("p", 60), Now));
        long second = _blocklist.Version;

        Assert.Equal((false, "a p"), ChangesSince(0));
        Assert.Equal((false, "p"), ChangesSince(first));
        Assert.Equal((false, ""), ChangesSince(second));

        Assert.True(_blocklist.UnblockNetwork("a", Now));
        Assert.Equal((true, "p"), ChangesSince(second));
        Assert.Equal((false, ""), ChangesSince(_blocklist.Version));
        Assert.False(_blocklist.UnblockNetwork("a", Now));
        Assert.False(_blocklist.UnblockNetwork("p", Now));
    }

    [Fact]
    public void Repeated_entry_does_not_change_the_version()
    {
        _blocklist.TryBlockNetwork("a", null, Now);
        _blocklist.TryBlockPeer(Ban("p", 60, sequence: 1), Now);
        long version = _blocklist.Version;

        Assert.True(_blocklist.TryBlockNetwork("a", null, Now));
        Assert.True(_blocklist.TryBlockPeer(Ban("p", 60, sequence: 2), Now));
        _blocklist.UnblockPeer("q", 3, Now);
        Assert.Equal(version, _blocklist.Version);

        Assert.True(_blocklist.TryBlockNetwork("a", Now.AddMinutes(1), Now));
        Assert.Equal((false, "a"), ChangesSince(version));
    }

    [Fact]
    public void Expired_entry_is_not_returned_and_frees_its_slot()
    {
        _blocklist.TryBlockNetwork("a", Now.AddMinutes(1), Now);
        _blocklist.TryBlockNetwork("b", null, Now);
        Assert.False(_blocklist.TryBlockNetwork("c", null, Now));
        Assert.True(_blocklist.TryBlockNetwork("b", Now.AddMinutes(2), Now));

        DateTimeOffset later = Now.AddMinutes(1);
        Assert.Equal("b", Names(_blocklist.Since(0, later).Entries));
        Assert.True(_blocklist.TryBlockNetwork("c", null, later));
        Assert.Equal("b c", Names(_blocklist.Entries));
    }

    [Fact]
    public void Ban_that_expires_first_is_evicted_for_a_longer_one()
    {
        _blocklist.TryBlockPeer(Ban("p", 60), Now);
        _blocklist.TryBlockPeer(Ban("q", 120), Now);

        Assert.False(_blocklist.TryBlockPeer(Ban("r", 60), Now));
        Assert.True(_blocklist.TryBlockPeer(Ban("r", 90), Now));
        Assert.True(_blocklist.TryBlockPeer(Ban("s", null), Now));
        Assert.Equal("q s", Names(_blocklist.Entries));
        Assert.True(_blocklist.TryBlockNetwork("a", null, Now));
        Assert.True(ChangesSince(1).IsWhole);
    }

    [Fact]
    public void Ban_or_unblock_with_an_older_sequence_number_is_ignored_unless_it_is_far_older()
    {
        _blocklist.TryBlockPeer(Ban("p", 60, sequence: 10), Now);
        _blocklist.TryBlockPeer(Ban("p", 60, sequence: 12), Now);

        _blocklist.UnblockPeer("p", 11, Now);
        Assert.True(_blocklist.TryBlockPeer(Ban("p", 30, sequence: 11), Now));
        Assert.Equal(Now.AddMinutes(60), _blocklist.Entries.Single().Until);

        _blocklist.UnblockPeer("p", 13, Now);
        Assert.Empty(_blocklist.Entries);

        // A much lower sequence number means that a clock was set back, not that the message is late.
        _blocklist.TryBlockPeer(Ban("p", 60, sequence: 1_000_000), Now);
        _blocklist.UnblockPeer("p", 14, Now);
        Assert.Empty(_blocklist.Entries);
    }

    [Fact]
    public void Restored_blocklist_returns_no_changes_for_the_current_version_and_a_full_list_otherwise()
    {
        _blocklist.TryBlockNetwork("a", null, Now);
        long first = _blocklist.Version;
        _blocklist.TryBlockPeer(Ban("p", 60), Now);
        ClusterBlocklist restored = new(Options, _blocklist.Version, [.. _blocklist.Entries]);

        Assert.Empty(restored.Since(_blocklist.Version, Now).Entries);
        Assert.Equal((true, 2), (restored.Since(first, Now).IsWhole, restored.Since(first, Now).Entries.Count));

        // A list older than the reader's version, as from an old backup. Later changes to it get a distinct version.
        ClusterBlocklist older = new(Options, first, [.. _blocklist.Entries.Where(e => e.Subject == "a")]);
        Assert.True(older.Since(_blocklist.Version, Now).IsWhole);
        older.TryBlockNetwork("b", null, Now.AddSeconds(1));
        Assert.True(older.Version > _blocklist.Version);
    }

    private static BlocklistEntry Ban(string peer, int? minutes, long sequence = 0) =>
        new(
            peer, IsPeer: true, minutes is { } length ? Now.AddMinutes(length) : null,
            ["192.0.2.1"], ByOperator: false, Sequence: sequence);

    private static string Names(IEnumerable<BlocklistEntry> entries) =>
        string.Join(' ', entries.Select(e => e.Subject).Order(StringComparer.Ordinal));

    private (bool IsWhole, string Names) ChangesSince(long known)
    {
        (bool isWhole, IReadOnlyList<BlocklistEntry> entries) = _blocklist.Since(known, Now);
        return (isWhole, Names(entries));
    }
}

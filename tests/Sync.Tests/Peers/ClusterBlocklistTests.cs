using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

/// <summary>Checks that a reader at any version of the blocklist gets a complete view and no redundant changes.</summary>
public sealed class ClusterBlocklistTests
{
    private static readonly DateTimeOffset s_now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly BlocklistOptions s_options = new() { BlockedNetworksMax = 2, BannedPeersMax = 2 };

    private readonly ClusterBlocklist _book = new(s_options, 0, []);

    [Fact]
    public void Reader_gets_incremental_changes_and_a_full_list_after_a_removal()
    {
        Assert.True(_book.TryBlockNetwork("a", null, s_now));
        long first = _book.Version;
        Assert.True(_book.TryBlockPeer(Ban("p", 60), s_now));
        long second = _book.Version;

        Assert.Equal((false, "a p"), ChangesSince(0));
        Assert.Equal((false, "p"), ChangesSince(first));
        Assert.Equal((false, ""), ChangesSince(second));

        Assert.True(_book.UnblockNetwork("a", s_now));
        Assert.Equal((true, "p"), ChangesSince(second));
        Assert.Equal((false, ""), ChangesSince(_book.Version));
        Assert.False(_book.UnblockNetwork("a", s_now));
        Assert.False(_book.UnblockNetwork("p", s_now));
    }

    [Fact]
    public void Repeated_entry_does_not_change_the_version()
    {
        _book.TryBlockNetwork("a", null, s_now);
        _book.TryBlockPeer(Ban("p", 60, sequence: 1), s_now);
        long version = _book.Version;

        Assert.True(_book.TryBlockNetwork("a", null, s_now));
        Assert.True(_book.TryBlockPeer(Ban("p", 60, sequence: 2), s_now));
        _book.UnblockPeer("q", 3, s_now);
        Assert.Equal(version, _book.Version);

        Assert.True(_book.TryBlockNetwork("a", s_now.AddMinutes(1), s_now));
        Assert.Equal((false, "a"), ChangesSince(version));
    }

    [Fact]
    public void Expired_entry_is_not_returned_and_frees_its_slot()
    {
        _book.TryBlockNetwork("a", s_now.AddMinutes(1), s_now);
        _book.TryBlockNetwork("b", null, s_now);
        Assert.False(_book.TryBlockNetwork("c", null, s_now));
        Assert.True(_book.TryBlockNetwork("b", s_now.AddMinutes(2), s_now));

        DateTimeOffset later = s_now.AddMinutes(1);
        Assert.Equal("b", Names(_book.Since(0, later).Entries));
        Assert.True(_book.TryBlockNetwork("c", null, later));
        Assert.Equal("b c", Names(_book.Entries));
    }

    [Fact]
    public void Ban_that_expires_first_is_evicted_for_a_longer_one()
    {
        _book.TryBlockPeer(Ban("p", 60), s_now);
        _book.TryBlockPeer(Ban("q", 120), s_now);

        Assert.False(_book.TryBlockPeer(Ban("r", 60), s_now));
        Assert.True(_book.TryBlockPeer(Ban("r", 90), s_now));
        Assert.True(_book.TryBlockPeer(Ban("s", null), s_now));
        Assert.Equal("q s", Names(_book.Entries));
        Assert.True(_book.TryBlockNetwork("a", null, s_now));
        Assert.True(ChangesSince(1).IsWhole);
    }

    [Fact]
    public void Ban_or_unblock_with_an_older_sequence_number_is_ignored_unless_it_is_far_older()
    {
        _book.TryBlockPeer(Ban("p", 60, sequence: 10), s_now);
        _book.TryBlockPeer(Ban("p", 60, sequence: 12), s_now);

        _book.UnblockPeer("p", 11, s_now);
        Assert.True(_book.TryBlockPeer(Ban("p", 30, sequence: 11), s_now));
        Assert.Equal(s_now.AddMinutes(60), _book.Entries.Single().Until);

        _book.UnblockPeer("p", 13, s_now);
        Assert.Empty(_book.Entries);

        // A much lower sequence number means that a clock was set back, not that the message is late.
        _book.TryBlockPeer(Ban("p", 60, sequence: 1_000_000), s_now);
        _book.UnblockPeer("p", 14, s_now);
        Assert.Empty(_book.Entries);
    }

    [Fact]
    public void Restored_blocklist_returns_no_changes_for_the_current_version_and_a_full_list_otherwise()
    {
        _book.TryBlockNetwork("a", null, s_now);
        long first = _book.Version;
        _book.TryBlockPeer(Ban("p", 60), s_now);
        ClusterBlocklist restored = new(s_options, _book.Version, [.. _book.Entries]);

        Assert.Empty(restored.Since(_book.Version, s_now).Entries);
        Assert.Equal((true, 2), (restored.Since(first, s_now).IsWhole, restored.Since(first, s_now).Entries.Count));

        // A list older than the reader's version, as from an old backup. Later changes to it get a distinct version.
        ClusterBlocklist older = new(s_options, first, [.. _book.Entries.Where(e => e.Subject == "a")]);
        Assert.True(older.Since(_book.Version, s_now).IsWhole);
        older.TryBlockNetwork("b", null, s_now.AddSeconds(1));
        Assert.True(older.Version > _book.Version);
    }

    private static BlocklistEntry Ban(string peer, int? minutes, long sequence = 0) =>
        new(
            peer, IsPeer: true, minutes is { } length ? s_now.AddMinutes(length) : null,
            ["192.0.2.1"], ByOperator: false, Sequence: sequence);

    private static string Names(IEnumerable<BlocklistEntry> entries) =>
        string.Join(' ', entries.Select(e => e.Subject).Order(StringComparer.Ordinal));

    private (bool IsWhole, string Names) ChangesSince(long known)
    {
        (bool isWhole, IReadOnlyList<BlocklistEntry> entries) = _book.Since(known, s_now);
        return (isWhole, Names(entries));
    }
}

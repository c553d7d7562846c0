using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Peers;

/// <summary>A link cancels the requests of a range up to a given generation, and no others.</summary>
public sealed class PeerLinkTests
{
    private readonly PeerLink _link = Create();

    [Fact]
    public void Newer_generation_cancels_the_requests_of_the_older()
    {
        CancellationToken old = _link.TokenOf(Range(1));
        CancellationToken other = _link.TokenOf(new RangeKey(TestRange.ChainId, "other", 1));

        CancellationToken fresh = _link.TokenOf(Range(2));

        Assert.Equal(
            (true, false, false), (old.IsCancellationRequested, fresh.IsCancellationRequested, other.IsCancellationRequested));
        Assert.Equal(fresh, _link.TokenOf(Range(2)));
    }

    [Fact]
    public void Older_generation_gets_a_canceled_token_and_does_not_affect_the_newer()
    {
        CancellationToken fresh = _link.TokenOf(Range(2));

        CancellationToken old = _link.TokenOf(Range(1));

        Assert.Equal((true, false), (old.IsCancellationRequested, fresh.IsCancellationRequested));
        Assert.Equal(fresh, _link.TokenOf(Range(2)));
    }

    [Fact]
    public void Cancel_affects_only_its_own_and_older_generations()
    {
        CancellationToken fresh = _link.TokenOf(Range(2));
        _link.Cancel(Range(1));
        Assert.False(fresh.IsCancellationRequested);

        _link.Cancel(Range(3));

        Assert.True(fresh.IsCancellationRequested);
    }

    [Fact]
    public void Stop_cancels_the_requests_of_all_ranges()
    {
        CancellationToken[] tokens = [_link.TokenOf(Range(1)), _link.TokenOf(new RangeKey(TestRange.ChainId, "other", 1))];

        _link.Stop();

        Assert.All(tokens, token => Assert.True(token.IsCancellationRequested));
        Assert.True(_link.TokenOf(Range(2)).IsCancellationRequested);
    }

    [Fact]
    public void Least_recently_used_range_is_evicted_at_the_limit()
    {
        CancellationToken[] tokens = [.. Enumerable.Range(0, PeerLink.RangesMax).Select(i => _link.TokenOf(Named(i)))];
        Assert.Equal(tokens[0], _link.TokenOf(Named(0)));

        CancellationToken added = _link.TokenOf(Named(PeerLink.RangesMax));

        Assert.Equal([1], Enumerable.Range(0, tokens.Length).Where(i => tokens[i].IsCancellationRequested));
        Assert.False(added.IsCancellationRequested);

        static RangeKey Named(int number) => Range(1) with { RangeId = $"range-{number}" };
    }

    [Fact]
    public void Stop_is_idempotent_and_request_tokens_stay_canceled_after_a_later_Connect()
    {
        _link.Stop();
        _link.Stop();
        _link.Connect(["/ip4/192.0.2.1/tcp/1"]);
        Assert.True(_link.TokenOf(Range(1)).IsCancellationRequested);
    }

    [Fact]
    public void New_IP_addresses_are_listed_before_known_ones_and_DNS_names_are_omitted()
    {
        _link.Connect(["/ip4/192.0.2.1/tcp/1", "/ip4/192.0.2.2/tcp/1"]);
        _link.Connect(["/ip4/192.0.2.1/tcp/1", "/ip4/192.0.2.2/tcp/1", "/dns4/example.org/tcp/1", "/ip4/192.0.2.3/tcp/1"]);

        Assert.Equal(["192.0.2.3", "192.0.2.1", "192.0.2.2"], _link.KnownAddresses.Select(a => a.ToString()));
        _link.Stop();
    }

    [Fact]
    public void Number_of_requests_that_continue_after_their_timeout_is_limited()
    {
        int max = new PeerLinkOptions().LateMax;
        Assert.Equal(max, Enumerable.Range(0, max + 3).Count(_ => _link.TryBeginLate()));
        _link.EndLate();
        Assert.True(_link.TryBeginLate());
    }

    private static RangeKey TestRange => new(10, "range", 0);

    private static RangeKey Range(long generation) => TestRange with { Generation = generation };

    /// <summary>A link that never dials: its swarm has not started.</summary>
    private static PeerLink Create()
    {
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        return new PeerLink(
            new PeerKey(identity.Id.ToString()), identity.Id, new SwarmHolder(),
            new ChainRegistry([]), new ClusterPeerIds(), new LinkContext(
                Grains: null!, new PeerEpochs(), _ => { }, new PeerLinkOptions(), new FakeTime(), NullLogger.Instance,
                CancellationToken.None));
    }
}

using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Monitoring;
using Xunit;

namespace OpSync.Grains.Tests.Monitoring;

/// <summary>Two services see the same fleet, and one of them raises the alarm.</summary>
public sealed class PairAlertDeduplicatorTests
{
    private static readonly Incident s_node = new()
    {
        Id = 1,
        Code = "nodeUnreachable",
        ChainId = 10,
        Node = "a",
        Text = "It does not answer.",
        Began = DateTimeOffset.UnixEpoch,
    };

    private static readonly PairReport s_first = new() { Address = "http://other", IsSecond = true };

    private PairAlertDeduplicator _duty = new([], TimeSpan.Zero);

    [Fact]
    public void First_one_and_one_that_is_alone_tell_at_once()
    {
        Assert.Equal([s_node], Take([s_node], null, 0));
        Assert.Equal([s_node], Take([s_node], s_first with { IsSecond = false }, 0));
    }

    [Theory]
    [InlineData("sourceSilent")]
    [InlineData("sourceStopped")]
    [InlineData("sourceLate")]
    [InlineData("sourceElsewhere")]
    public void Trouble_of_a_source_is_left_to_the_first(string code) =>
        Assert.Empty(Take([s_node with { Code = code, Node = null }], s_first, 0));

    [Fact]
    public void Second_one_is_silent_about_what_the_first_tells_until_that_is_gone()
    {
        PairReport tells = s_first with { Told = ["nodeUnreachable 10 a"] };
        Assert.Empty(Take([s_node], s_first, 0));
        Assert.Empty(Take([], tells, 5));
        Assert.Empty(Take([], tells, 600));
        Assert.Empty(_duty.GetAlertedKeys([s_node]));
        Assert.Equal([s_node], Take([], s_first with { IsSecond = false }, 605));   // nothing is heard of it
        Assert.Single(_duty.GetAlertedKeys([s_node]));
        Assert.Single(Take([s_node with { Ended = DateTimeOffset.UnixEpoch }], tells, 700));
    }

    [Fact]
    public void End_of_what_it_kept_to_itself_is_not_told_either()
    {
        Assert.Empty(Take([s_node], s_first, 0));
        Assert.Empty(Take([s_node with { Ended = DateTimeOffset.UnixEpoch }], s_first, 5));
    }

    [Fact]
    public void What_ends_at_the_first_one_a_moment_earlier_is_no_news()
    {
        PairReport tells = s_first with { Told = ["nodeUnreachable 10 a"] };
        Assert.Empty(Take([s_node], tells, 0));
        Assert.Empty(Take([], tells, 600));
        Assert.Empty(Take([], s_first, 605));
        Assert.Empty(Take([s_node with { Ended = DateTimeOffset.UnixEpoch }], s_first, 610));

        Assert.Empty(Take([s_node], tells, 700));
        Assert.Equal([s_node], Take([], s_first, 715));   // here it goes on
    }

    [Fact]
    public void Second_one_tells_what_the_first_does_not_see_and_what_is_wrong_with_itself()
    {
        Incident disk = s_node with { Id = 2, Code = "storeFull", Node = null };
        Assert.Equal([disk], Take([s_node, disk], s_first, 0));
        Assert.Equal([s_node], Take([], s_first, 15));
    }

    /// <summary>It takes a while until they hear each other.</summary>
    [Fact]
    public void What_was_kept_back_before_a_restart_is_told_if_the_first_is_gone()
    {
        _duty = new PairAlertDeduplicator([s_node], TimeSpan.FromSeconds(100));
        Assert.Empty(Take([], s_first with { IsSecond = false }, 105));
        Assert.Equal([s_node], Take([], s_first with { IsSecond = false }, 115));
        Assert.Empty(_duty.Suppressed);
    }

    private List<Incident> Take(Incident[] news, PairReport? other, int second) =>
        _duty.Filter(news, other, TimeSpan.FromSeconds(second));
}

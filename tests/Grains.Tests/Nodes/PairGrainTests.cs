using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Watching;
using OpSync.Grains.Nodes;
using OpSync.Grains.Tests.Kit;
using OpSync.TestKit;
using Orleans.Storage;
using Xunit;

namespace OpSync.Grains.Tests.Nodes;

/// <summary>Two services for one fleet.</summary>
public sealed class PairGrainTests
{
    [Fact]
    public async Task What_one_service_is_told_holds_at_both_also_after_the_link_was_cut()
    {
        Link there = new(), back = new();
        await using World one = await StartAsync(there), other = await StartAsync(back);
        (there.To, back.To) = (other, one);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);

        await AddAsync(one, "a", engine);
        await UntilAsync(other, "a", static n => n is { State: not NodeState.Paused });
        Assert.Equal(engine.JwtSecret, (await other.Grains.GetNode("a").GetOrders())!.Setup.JwtSecret);
        await other.Grains.GetNode("a").Pause(true);
        await UntilAsync(one, "a", static n => n?.State == NodeState.Paused);

        // Both know the pause. While nobody hears of it, one of them takes it back, and gets another node.
        there.IsCut = back.IsCut = true;
        await one.Grains.GetNode("a").Pause(false);
        await AddAsync(one, "b", engine);
        await World.UntilAsync(
            async () => (await one.Grains.GetPair().Look("", []))!.Problem == "cut", "It does not say that nobody answers.");
        Assert.Equal(NodeState.Paused, (await other.Grains.GetNode("a").GetReport())!.State);
        there.IsCut = back.IsCut = false;
        await UntilAsync(other, "a", static n => n is { State: not NodeState.Paused });
        await UntilAsync(other, "b", static n => n is not null);

        await one.Grains.GetTurn().PauseAll(DateTimeOffset.MaxValue, "The network is rebuilt.");
        await UntilAsync(other, "b", static n => n?.Note?.EndsWith("The network is rebuilt.", StringComparison.Ordinal) == true);
        await one.Grains.GetNode("a").Pause(false);   // by name, while all are paused
        await UntilAsync(other, "a", static n => n is { State: not NodeState.Paused });
        Assert.Equal(NodeState.Paused, (await other.Grains.GetNode("b").GetReport())!.State);
        await other.Grains.GetTurn().ResumeAll();
        await UntilAsync(one, "b", static n => n is { State: not NodeState.Paused });

        await other.Grains.GetNode("b").Remove();
        await other.Grains.GetNodeBook().Remove("b");
        await UntilAsync(one, "b", static n => n is null);
    }

    /// <summary>A configured node keeps its pause if it is taken out of one configuration for a while. One that a command removed
    /// is gone with its pause.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Node_that_comes_back_decides_nothing(bool isConfigured)
    {
        Link there = new(), back = new();
        await using World one = await StartAsync(there), other = await StartAsync(back);
        (there.To, back.To) = (other, one);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await AddAsync(one, "a", engine, isConfigured);
        if (isConfigured) await AddAsync(other, "a", engine, isConfigured);
        await UntilAsync(other, "a", static n => n is not null);
        await one.Grains.GetNode("a").Pause(true);
        await UntilAsync(other, "a", static n => n?.State == NodeState.Paused);

        await one.Grains.GetNode("a").Remove();
        await one.Grains.GetNodeBook().Remove("a");
        await AddAsync(one, "a", engine, isConfigured);
        await UntilAsync(one, "a", n => n is { } node && node.State == NodeState.Paused == isConfigured);
        await UntilAsync(other, "a", n => n is { } node && node.State == NodeState.Paused == isConfigured);

        // What comes later is taken by both, in its order: by then they know of the first.
        await AddAsync(one, "b", engine);
        await UntilAsync(other, "b", static n => n is not null);
        foreach (World world in (World[])[one, other])
            Assert.Equal(isConfigured, (await world.Grains.GetNode("a").GetReport())!.State == NodeState.Paused);
    }

    [Fact]
    public async Task Node_that_one_service_restarts_in_turn_is_no_trouble_for_the_other()
    {
        Link there = new(), back = new();
        await using World one = await StartAsync(there), other = await StartAsync(back);
        (there.To, back.To) = (other, one);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await AddAsync(one, "a", engine);
        await UntilAsync(other, "a", static n => n is not null);
        TurnPost post = new() { Command = "first", Drain = 0, Settle = 0 };
        await World.UntilAsync(async () => (await one.Grains.GetTurn().Begin(post)).Refusal is null, "No turn begins.");
        await World.UntilAsync(
            async () =>
            {
                await one.Grains.GetTurn().Step(new TurnStepPost { Command = "first" });
                return (await other.Grains.GetTurn().GetReport()).Restarts("a");
            },
            "The other one does not hear of it.");
        Assert.NotNull((await other.Grains.GetTurn().Begin(post with { Command = "second" })).Refusal);
        await World.UntilAsync(
            async () => (await other.Grains.GetWatch().Look()).Troubles.Any(static t => (t.Code, t.Node) == ("nodeInTurn", "a")),
            "The other watch does not say that it is restarted.");
    }

    [Fact]
    public async Task Of_two_turns_that_begin_together_one_gives_way()
    {
        Link there = new() { IsCut = true }, back = new() { IsCut = true };
        await using World one = await StartAsync(there), other = await StartAsync(back);
        (there.To, back.To) = (other, one);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        foreach (World world in (World[])[one, other])
        {
            await AddAsync(world, "a", engine);
            Assert.Null((await world.Grains.GetTurn().Begin(new TurnPost { Command = "x", Drain = 600 })).Refusal);
        }

        await World.UntilAsync(async () => await OutAsync() == 2, "They do not begin.");
        there.IsCut = back.IsCut = false;
        await World.UntilAsync(async () => await OutAsync() == 1, "Both go on.");

        async Task<int> OutAsync() => (await Task.WhenAll(
            one.Grains.GetTurn().GetReport(), other.Grains.GetTurn().GetReport())).Sum(static r => r.Nodes.Count(n => n.IsOut));
    }

    [Fact]
    public async Task Turns_that_begin_together_take_no_two_nodes_away_also_without_time_to_drain()
    {
        Link there = new() { IsCut = true }, back = new() { IsCut = true };
        await using World one = await StartAsync(there), other = await StartAsync(back);
        (there.To, back.To) = (other, one);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        foreach (World world in (World[])[one, other]) await AddAsync(world, "a", engine);
        TurnReport[] begun = await Task.WhenAll(
            ((World[])[one, other]).Select(static w => w.Grains.GetTurn().Begin(new TurnPost { Command = "x", Drain = 0 })));
        Assert.All(begun, static r => Assert.Null(r.Refusal));
        there.IsCut = back.IsCut = false;

        int away = 0;
        await World.UntilAsync(
            async () =>
            {
                TurnReport[] turns = await Task.WhenAll(((World[])[one, other]).Select(
                    static w => w.Grains.GetTurn().Step(new TurnStepPost { Command = "x" })));
                away = turns.Count(static t => t.Nodes.Any(static n => n.Stage == TurnStage.Away));
                return away > 0;
            },
            "Nobody goes.");
        Assert.Equal(1, away);
    }

    /// <summary>Else, after a crash, it would count as a decision of this service, later than all of the other one.</summary>
    [Fact]
    public async Task What_cannot_be_written_down_is_not_done()
    {
        bool isFull = false;
        await using World world = await StartAsync(new Link(), services =>
        {
            ServiceDescriptor known = services.Last(
                static d => d.ServiceType == typeof(IGrainStorage) && GrainStorageNames.OpSync.Equals(d.ServiceKey));
            services.AddKeyedSingleton(GrainStorageNames.OpSync, StandIn.Over(
                (IGrainStorage)known.KeyedImplementationInstance!,
                (method, args) => isFull && method.Name == nameof(IGrainStorage.WriteStateAsync) && args[0] is "pair"
                    ? Task.FromException(new IOException("The disk is full.")) : null));
        });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await AddAsync(world, "a", engine);
        PairEntry pause = new() { Key = "pause/a", Value = "paused ", Own = 1, Others = 0 };
        PairNews news = new() { Run = "1", Decisions = [pause] };

        isFull = true;
        await Assert.ThrowsAnyAsync<Exception>(() => world.Grains.GetPair().Hear(news));
        Assert.NotEqual(NodeState.Paused, (await world.Grains.GetNode("a").GetReport())!.State);
        isFull = false;
        await world.Grains.GetPair().Hear(news);
        Assert.Equal(NodeState.Paused, (await world.Grains.GetNode("a").GetReport())!.State);
    }

    [Fact]
    public async Task Without_the_setting_nobody_is_heard()
    {
        await using World world = await World.StartAsync();
        Assert.Null(await world.Grains.GetPair().Hear(new PairNews { Run = "1" }));
        Assert.Null((await world.Grains.GetWatch().Look()).Pair);
    }

    private static async Task<World> StartAsync(Link link, Action<IServiceCollection>? more = null)
    {
        World world = await World.StartAsync(new WorldOptions
        {
            Services = services =>
            {
                services.AddSingleton<IPairLink>(link);
                more?.Invoke(services);
            },
        });
        await world.Grains.GetPair().Look("All is well.", []);   // as the watch does
        return world;
    }

    private static async Task AddAsync(World world, string name, ScriptedEngine engine, bool isConfigured = false)
    {
        await world.Grains.GetNodeBook().Add(name);
        await world.Grains.GetNode(name).Configure(new NodeSetup
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = $"{engine.Url}",
            JwtSecret = engine.JwtSecret,
            IsConfigured = isConfigured,
        });
    }

    private static async Task UntilAsync(World world, string name, Func<NodeReport?, bool> holds)
    {
        NodeReport? last = null;
        await World.UntilAsync(
            async () => holds(last = await world.Grains.GetNode(name).GetReport()), () => $"{name}: {last?.State} {last?.Note}");
    }

    private sealed class Link : IPairLink
    {
        public World? To { get; set; }

        public bool IsCut { get; set; }

        public string? Address => "http://other";

        public async Task<(PairNews? Answer, string? Problem)> TellAsync(PairNews news) => IsCut || To is not { } other
            ? (null, "cut") : (await Task.Run(() => other.Grains.GetPair().Hear(news)), null);
    }
}

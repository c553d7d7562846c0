using System.Reflection;
using System.Text;
using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.SimulationKit;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Fleet;

/// <summary>Who may define and delete a node, and what remains after a failure between the writes.</summary>
public sealed class NodeCatalogTests
{
    private const string None = "none";
    private const string Command = "old, by command";
    private const string Configured = "old, configured";

    /// <summary>As 0.7.0 has stored a node that was added with <c>--save</c>.</summary>
    private const string Both = "old, configured over a command";

    private static readonly NodeSetup Old = new() { ChainId = Scenario.ChainId, Kind = NodeKind.Engine, Url = "http://old/" };
    private static readonly NodeSetup New = Old with { Url = "http://new/" };

    /// <summary>The node before, the origin, and the node after a put and after a delete.</summary>
    public static TheoryData<string, NodeOrigin, string, string> Table => new()
    {
        { None, NodeOrigin.File, "new, configured", None },
        { None, NodeOrigin.Dns, "new, configured", None },
        { None, NodeOrigin.Command, "new, by command", None },
        { None, NodeOrigin.Pair, "new, by command", None },
        { Command, NodeOrigin.File, "new, configured", Command },
        { Command, NodeOrigin.Dns, Command, Command },
        { Command, NodeOrigin.Command, "new, by command", None },
        { Command, NodeOrigin.Pair, "new, by command", None },
        { Configured, NodeOrigin.File, "new, configured", None },
        { Configured, NodeOrigin.Dns, "new, configured", None },
        { Configured, NodeOrigin.Command, Configured, Configured },
        { Configured, NodeOrigin.Pair, Configured, Configured },
        { Both, NodeOrigin.File, "new, configured", Command },
        { Both, NodeOrigin.Dns, "new, configured", Command },
        { Both, NodeOrigin.Command, Both, Both },
        { Both, NodeOrigin.Pair, Both, Both },
    };

    [Theory]
    [MemberData(nameof(Table))]
    public void Change_has_its_result_when_repeated_after_a_failure_of_any_call(
        string before, NodeOrigin origin, string afterPut, string afterDelete)
    {
        AssertEachFailure(before, afterPut, catalog => catalog.PutAsync("a", origin, New));
        AssertEachFailure(before, afterDelete, catalog => catalog.DeleteAsync("a", origin));
    }

    [Theory]
    [InlineData("node")]
    [InlineData("nodebook")]
    public void Commands_succeed_when_repeated_after_a_failed_write(string unwritable)
    {
        GrainWorld world = Start();
        NodeCatalog catalog = new(world.Grains);

        FailAndRepeat(() => catalog.PutAsync("a", NodeOrigin.Command, Old));
        Assert.Equal(Command, Describe(world));
        FailAndRepeat(() => catalog.DeleteAsync("a", NodeOrigin.Command));
        Assert.Equal(None, Describe(world));
        Assert.Equal(NodeChangeOutcome.NotFound, world.Wait(catalog.DeleteAsync("a", NodeOrigin.Command)).Outcome);

        void FailAndRepeat(Func<Task<NodeChangeResult>> command)
        {
            world.Disk.Unwritable.Add(unwritable);
            Assert.Throws<OrleansException>(() => world.Wait(command()));
            world.Pass(1);
            world.Disk.Unwritable.Clear();
            Assert.Equal(NodeChangeOutcome.Done, world.Wait(command()).Outcome);
        }
    }

    [Fact]
    public void Concurrent_changes_in_any_order_never_hide_a_node_or_undo_the_precedence()
    {
        for (int seed = 0; seed < 200; seed++)
        {
            Random random = new(seed);
            GrainWorld world = new(Plan with { Seed = seed });
            NodeCatalog catalog = new(world.Silo.Grains);
            if (seed % 2 == 0) world.Wait(catalog.PutAsync("a", NodeOrigin.Command, Old));
            List<Task> changes = [];
            foreach (int change in random.GetItems([0, 1, 2], 3))
            {
                changes.Add(change switch
                {
                    0 => catalog.DeleteAsync("a", NodeOrigin.Command),
                    1 => catalog.PutAsync("a", NodeOrigin.Command, New),
                    _ => catalog.RemoveIfUndefinedAsync("a"),
                });
                world.RunOn(TimeSpan.FromMicroseconds(random.Next(2_000)));
            }

            world.Wait(Task.WhenAll(changes));
            Assert.NotEqual("unlisted", Describe(world));

            world.Wait(Task.WhenAll(catalog.PutAsync("a", NodeOrigin.File, Old), catalog.PutAsync("a", NodeOrigin.Command, New)));
            Assert.StartsWith(Configured, Describe(world), StringComparison.Ordinal);
        }
    }

    /// <summary>Fails the first call, then the second, and so on, each before and after it took effect.</summary>
    private static void AssertEachFailure(string before, string expected, Func<NodeCatalog, Task> change)
    {
        bool hasFailed = true;
        for (int attempt = 0; hasFailed; attempt++)
        {
            GrainWorld world = Start();
            NodeCatalog catalog = new(world.Grains);
            if (before == Command) world.Wait(catalog.PutAsync("a", NodeOrigin.Command, Old));
            if (before == Configured) world.Wait(catalog.PutAsync("a", NodeOrigin.File, Old));
            if (before == Both) StoreWithBothOwners(world);
            Assert.Equal(before, Describe(world));

            NodeCatalog failing = new(FailingAt(world.Grains, call: attempt / 2, takesEffect: attempt % 2 == 1));
            hasFailed = Record.Exception(() => world.Wait(change(failing))) is TimeoutException;
            world.Pass(1);
            Assert.NotEqual("unlisted", Describe(world));
            if (hasFailed)
            {
                world.Restart();
                world.Wait(change(new NodeCatalog(world.Grains)));
            }

            Assert.Equal((attempt, expected), (attempt, Describe(world)));
        }
    }

    private static void StoreWithBothOwners(GrainWorld world)
    {
        string document = $$"""
            {"ChainId":{{Old.ChainId}},"Kind":{{(int)Old.Kind}},"Url":"{{Old.Url}}","IsConfigured":true,"WasAddedByCommand":true}
            """;
        world.Disk.Put(SimSilo.IdOf(world.Grains.GetNode("a")), 1, Encoding.UTF8.GetBytes(document));
        world.Wait(world.Grains.GetNodeRegistry().Add("a"));
    }

    private static IGrainFactory FailingAt(IGrainFactory grains, int call, bool takesEffect)
    {
        int calls = 0;
        return StubProxy.Of<IGrainFactory>((get, key) => get.ReturnType.Name switch
        {
            nameof(INodeGrain) => Wrap(grains.GetNode((string)key[0]!)),
            nameof(IFleetGrain) => Wrap(grains.GetFleet()),
            _ => (object)Wrap(grains.GetNodeRegistry()),
        });

        T Wrap<T>(T grain)
            where T : class => StubProxy.Over(grain, (method, arguments) =>
        {
            if (calls++ != call) return null;
            if (takesEffect) method.Invoke(grain, BindingFlags.DoNotWrapExceptions, null, arguments, null);
            throw new TimeoutException();
        });
    }

    private static string Describe(GrainWorld world)
    {
        bool isListed = world.Wait(world.Grains.GetNodeRegistry().List()).Contains("a");
        if (world.Wait(world.Grains.GetNode("a").GetOverrides()) is not { } node) return isListed ? "only a name" : None;
        if (!isListed) return "unlisted";
        string owner = node switch
        {
            { Setup.IsConfigured: false } => "by command",
            { WasAddedByCommand: true } => "configured over a command",
            _ => "configured",
        };
        return $"{new Uri(node.Setup.Url).Host}, {owner}";
    }
}

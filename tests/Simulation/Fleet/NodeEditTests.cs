using System.Text;
using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.Modules.Fleet.Nodes;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Fleet;

/// <summary>A pause or a drain stays with its client through every edit of the file that keeps its name or its URL.</summary>
public sealed class NodeEditTests
{
    private static readonly NodeEntry A = new(null, "a"), B = new(null, "b"), C = new(null, "c");

    /// <summary>The hosts of the paused and of the drained clients.</summary>
    private readonly HashSet<string> _paused = [], _drained = [];

    private readonly List<NodeEntry> _deleted = [];
    private readonly List<string> _history = [];
    private ConfiguredInstance[] _instances = [];
    private NodeEntry[] _file = [A, B, C];
    private int _serial;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 4)];

    private GrainWorld World => _instances[0].World;

    private IEnumerable<GrainWorld> Worlds => _instances.Select(static i => i.World).Distinct();

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Decisions_follow_their_clients_through_reloads_restarts_and_crashes(int seed)
    {
        Random random = new(seed);
        StartAll(new GrainWorld(Plan with { Seed = seed }));
        for (int round = 0; round < 30; round++)
        {
            DecideRandomly(random);
            NodeEntry[] before = _file;
            EditRandomly(random);
            int mode = random.Next(4);
            if (mode >= 2) Watch(_instances[0].Reload(_file), TimeSpan.FromMilliseconds(random.Next(30)));
            if (mode == 3)
            {
                // The interrupted edit is undone, and made again.
                World.Restart();
                Watch(_instances[0].Start(before));
            }

            if (mode is 1 or 2) World.Restart();
            Watch(mode is 1 or 2 ? _instances[0].Start(_file) : _instances[0].Reload(_file));
            AssertDecisions();
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Decisions_follow_their_clients_while_several_silos_apply_an_edit(int seed)
    {
        Random random = new(seed);
        GrainWorld cluster = new(Plan with { Seed = seed });
        StartAll(cluster, cluster);
        for (int round = 0; round < 20; round++)
        {
            DecideRandomly(random);
            EditRandomly(random);
            Task first = _instances[0].Reload(_file);
            Watch(first, TimeSpan.FromMilliseconds(random.Next(30)));
            Watch(Task.WhenAll(first, _instances[1].Reload(_file)));
            AssertDecisions();
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Decisions_follow_their_clients_while_the_instances_of_a_pair_reload_at_different_times(int seed)
    {
        Random random = new(seed);
        StartPair();
        for (int round = 0; round < 10; round++)
        {
            DecideRandomly(random);
            PassAndPoll(5);
            EditRandomly(random);
            int first = random.Next(2);
            Watch(_instances[first].Reload(_file));
            PassAndPoll(random.Next(8));
            Watch(_instances[1 - first].Reload(_file));
            PassAndPoll(8);
            AssertDecisions();
        }
    }

    [Fact]
    public void Pause_between_the_reloads_of_a_pair_is_unconfirmed_and_then_reaches_its_own_client()
    {
        StartPair();
        _file = [B, C];
        Watch(_instances[0].Reload(_file));
        PassAndPoll(3);

        World.Pause("node-0", true);
        PassAndPoll(6);
        Assert.Equal((false, false), (World.Node("node-0")!.IsPauseConfirmed, _instances[1].World.IsPaused("node-0")));

        Watch(_instances[1].Reload(_file));
        PassAndPoll(8);
        _paused.Add("b");
        AssertDecisions();
        Assert.True(World.Node("node-0")!.IsPauseConfirmed);
    }

    [Fact]
    public void Commands_reach_both_instances_of_a_pair_if_each_has_another_client_on_loopback()
    {
        NodeEntry one = new("one", "a");
        NodeEntry two = new("two", "b");
        _file = [one, two];
        StartPair();
        Watch(_instances[0].Reload([one with { Host = "localhost" }, two]));
        Watch(_instances[1].Reload([one, two with { Host = "localhost" }]));
        PassAndPoll(3);

        World.Pause("one", true);
        World.Decide(PairCommandKind.Drain, "two");
        PassAndPoll(8);

        GrainWorld other = _instances[1].World;
        Assert.True(other.IsPaused("one"));
        Assert.True(World.Node("one")!.IsPauseConfirmed);
        Assert.True(other.Wait(other.FleetGrain.GetReport()).IsDrained("two"));
    }

    [Fact]
    public void Instance_that_has_missed_the_commands_and_the_edit_gets_the_decisions_under_the_new_names()
    {
        PairLine[] lines = StartPair();
        foreach (PairLine line in lines) line.IsCut = true;
        World.Pause("node-1", true);
        World.Decide(PairCommandKind.Drain, "node-1");
        _file = [B, C];
        foreach (ConfiguredInstance instance in _instances) Watch(instance.Reload(_file));
        PassAndPoll(5);

        foreach (PairLine line in lines) line.IsCut = false;
        PassAndPoll(8);

        _paused.Add("b");
        _drained.Add("b");
        AssertDecisions();
    }

    [Fact]
    public void Decisions_that_0_7_0_has_stored_follow_their_client_through_an_edit_during_the_upgrade()
    {
        GrainWorld world = Start();
        Store(world.FleetGrain, """{"Restarts":{},"Drained":["node-1"]}""");
        Store(world.Grains.GetNodeRegistry(), """{"Names":["node-0","node-1"]}""");
        StoreNode("node-0", "a", isPaused: "false");
        StoreNode("node-1", "b", isPaused: "true");
        _paused.Add("b");
        _drained.Add("b");
        _file = [B, C];

        StartAll(world);

        AssertDecisions();

        void StoreNode(string name, string host, string isPaused) => Store(world.Grains.GetNode(name), $$"""
            {"ChainId":{{Scenario.ChainId}},"Kind":{{(int)NodeKind.Engine}},"Url":"http://{{host}}:8551/","IsConfigured":true,
             "Own":{"IsPaused":{{isPaused}},"At":"2024-01-01T00:00:00+00:00","Why":""},"Epoch":1}
            """);

        void Store(IAddressable grain, string json) => world.Disk.Put(SimSilo.IdOf(grain), 1, Encoding.UTF8.GetBytes(json));
    }

    [Fact]
    public void Renamed_nodes_keep_the_fleet_pause_and_their_exemption_from_it()
    {
        StartAll(Start());
        World.PauseFleet("");
        World.Pause("node-1", false);
        _paused.UnionWith(["a", "c"]);

        _file = [C with { Name = "three" }, A, B];
        Watch(_instances[0].Reload(_file));
        World.Pass(10);
        AssertDecisions();

        World.Wait(World.FleetGrain.ResumeAll());
        _paused.Clear();
        AssertDecisions();
    }

    [Theory]
    [InlineData("turn")]
    [InlineData("node")]
    public void Edit_waits_while_its_decisions_cannot_be_stored(string unwritable)
    {
        StartAll(Start());
        World.Pause("node-1", true);
        _paused.Add("b");
        _file = [B, C];

        World.Disk.Unwritable.Add(unwritable);
        Watch(_instances[0].Reload(_file));
        Assert.Equal("http://a:8551", World.Node("node-0")!.Address);

        World.Disk.Unwritable.Clear();
        Watch(_instances[0].Reload(_file));
        AssertDecisions();
    }

    [Fact]
    public void Discovered_client_keeps_its_decisions_under_a_new_name_and_under_the_name_from_an_older_file()
    {
        StartAll(Start());
        World.Pause("node-2", true);
        NodeSetup setup = World.Wait(World.Grains.GetNode("node-2").GetOverrides())!.Setup;
        _paused.Add("c");
        Watch(_instances[0].Reload([A, B]));

        foreach (string name in (string[])["pods-0", "pods-10.0.0.1"])
        {
            Watch(new NodeCatalog(World.Grains).PutAsync(name, NodeOrigin.Dns, setup));
            Assert.True(World.IsPaused(name));
        }
    }

    private void StartAll(params GrainWorld[] worlds)
    {
        _instances = Array.ConvertAll(worlds, static world => new ConfiguredInstance(world));
        foreach (ConfiguredInstance instance in _instances) Watch(instance.Start(_file));
    }

    private PairLine[] StartPair()
    {
        PairLine there = new();
        PairLine back = new();
        back.To = new GrainWorld(Plan with { Pair = there });
        there.To = new GrainWorld(Plan with { Pair = back }, beside: back.To);
        StartAll(back.To, there.To);
        foreach (GrainWorld world in Worlds) world.Wait(world.Grains.GetPair().ExchangeStatus("", []));
        PassAndPoll(5);
        return [there, back];
    }

    /// <summary>Each instance of a pair reads the other's nodes once a second.</summary>
    private void PassAndPoll(int seconds)
    {
        for (int second = 0; second < seconds; second++)
        {
            for (int i = 0; i < 2; i++)
            {
                GrainWorld world = _instances[i].World;
                GrainWorld other = _instances[1 - i].World;
                long requestedAt = world.Time.GetTimestamp();
                NodeReport[] nodes = [.. other.Wait(other.Grains.GetNodeRegistry().List()).Select(name => other.Node(name)!)];
                world.Silo.Get<NodeServices>().PairView.OnPolled(nodes, requestedAt);
            }

            World.Pass(1);
            AssertNoPausedClientIsDriven();
        }
    }

    private void DecideRandomly(Random random)
    {
        (string name, NodeEntry entry) = NodeEntry.ByName(_file).ElementAt(random.Next(_file.Length));
        GrainWorld world = _instances[random.Next(_instances.Length)].World;
        bool isPause = random.Next(2) == 0;
        HashSet<string> hosts = isPause ? _paused : _drained;
        bool isOn = !hosts.Remove(entry.Host);
        _history.Add($"{(isPause ? "pause" : "drain")} {name} {isOn}");
        NodeReport node = world.Node(name)!;
        if (isPause) world.Pause(name, isOn);
        else world.Command(c => c.SetDrainedAsync(node, isOn));
        if (Worlds.Count() > 1) PassAndPoll(3);
        if (isOn) hosts.Add(entry.Host);
    }

    private void EditRandomly(Random random)
    {
        List<NodeEntry> file = [.. _file];
        int at = random.Next(file.Count);
        NodeEntry entry = file[at];
        string fresh = $"x{++_serial}";
        switch (random.Next(7))
        {
            case 0 when file.Count > 2:
                file.RemoveAt(at);
                _deleted.Add(entry);
                break;
            case 1 when _deleted is [var restored, ..]:
                _deleted.RemoveAt(0);
                file.Insert(random.Next(file.Count + 1), restored);
                break;
            case 2 when file.Count < 6:
                file.Insert(random.Next(file.Count + 1), new NodeEntry(random.Next(2) == 0 ? fresh : null, fresh));
                break;
            case 3:
                file[at] = entry with { Name = random.Next(3) == 0 ? null : fresh };
                break;
            case 4:
                int other = random.Next(file.Count);
                file[at] = entry with { Host = file[other].Host };
                file[other] = file[other] with { Host = entry.Host };
                break;
            case 5 when entry.Name is not null:
                file[at] = entry with { Host = fresh };
                if (_paused.Contains(entry.Host)) _paused.Add(fresh);
                if (_drained.Contains(entry.Host)) _drained.Add(fresh);
                break;
            default:
                file = [.. file.OrderBy(_ => random.Next())];
                break;
        }

        _file = [.. file];
        _history.Add(string.Join(' ', NodeEntry.ByName(_file).Select(static e => $"{e.Key}={e.Value.Host}")));
    }

    /// <summary>Runs until an edit is applied, or for a time, and checks the nodes in between.</summary>
    private void Watch(Task edit, TimeSpan? time = null)
    {
        TimeSpan end = World.Elapsed + (time ?? TimeSpan.FromSeconds(10));
        while (!edit.IsCompleted && World.Elapsed < end)
        {
            World.RunOn(TimeSpan.FromMicroseconds(200));
            AssertNoPausedClientIsDriven();
        }

        if (time is null) World.Wait(edit);
    }

    /// <summary>The simulation serves no chain for nodes, so a node that would be driven is reported as stopped.</summary>
    private void AssertNoPausedClientIsDriven()
    {
        IEnumerable<string> names = NodeEntry.ByName(_file).Keys.Union(Enumerable.Range(0, 8).Select(static i => $"node-{i}"));
        foreach (GrainWorld world in Worlds)
        {
            foreach (string name in names)
            {
                if (world.Silo.Peek(SimSilo.IdOf(world.Grains.GetNode(name))) is not INodeGrain grain) continue;
                if (world.Wait(grain.GetReport()) is { State: NodeState.Stopped } node && _paused.Contains(HostOf(node)))
                    Assert.Fail($"{name} drives {node.Address} after\n{string.Join('\n', _history)}");
            }
        }
    }

    private void AssertDecisions()
    {
        Dictionary<string, NodeEntry> file = NodeEntry.ByName(_file);
        string expected = string.Join(", ", file.Keys.Order(StringComparer.Ordinal).Select(Expect));
        foreach (GrainWorld world in Worlds)
        {
            RollingRestartReport fleet = world.Wait(world.FleetGrain.GetReport());
            string actual = string.Join(
                ", ",
                from name in world.Wait(world.Grains.GetNodeRegistry().List())
                let node = world.Node(name)!
                select $"{name}={HostOf(node)} {node.State} {fleet.IsDrained(name)}");
            Assert.True(expected == actual, $"Expected {expected}\nbut got  {actual}\n{string.Join('\n', _history)}");
        }

        string Expect(string name)
        {
            string host = file[name].Host;
            return $"{name}={host} {(_paused.Contains(host) ? NodeState.Paused : NodeState.Stopped)} {_drained.Contains(host)}";
        }
    }

    private static string HostOf(NodeReport node) => new Uri(node.Address).Host;
}

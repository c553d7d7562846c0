using System.Collections;
using System.Reflection;
using OpSync.Codec.Primitives;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Reload;

/// <summary>
/// A setting reloads only if its declaration, <see cref="ConfigDiff"/> and a <c>WithReloaded</c> method all include it.
/// </summary>
public sealed class LiveSettingTests : IDisposable
{
    private const string Url = "http://127.0.0.1:2";

    private static readonly string Hex = new('2', 64);

    /// <summary>Settings whose files are the snapshot. <see cref="ConfigDiffTests"/> reloads those.</summary>
    private static readonly string[] Exempt = ["chains[].rollup", "cluster.tls.certificate", "cluster.tls.key", "cluster.tls.ca"];

    private readonly TempDirectory _temp = new();

    public LiveSettingTests()
    {
        File.WriteAllText(_temp["hash"], new string('3', 64));
        File.WriteAllText(_temp["opsync.json"], $$"""
            { "dataDir": "data",
              "chains": [
                { "network": "op-mainnet", "source": "http://127.0.0.1:1", "endpoints": [ "http://127.0.0.1:3" ] },
                { "network": "base-mainnet" } ],
              "nodes": [
                { "chain": "10", "engine": "http://127.0.0.1:4" },
                { "chain": "10", "opNode": "http://127.0.0.1:5", "eachAddress": true },
                { "name": "pods", "chain": "10", "engine": "http://127.0.0.1:8", "eachAddress": true, "podNames": true,
                  "canary": { "pods": [ "pods-0" ], "driver": "opsync" } } ],
              "alerts": { "webhook": "http://127.0.0.1:6" }, "pair": { "url": "http://127.0.0.1:7", "token": "hash" },
              "http": { "tokens": [
                { "name": "a", "hash": "{{new string('1', 64)}}", "scopes": [ "read" ] },
                { "name": "b", "hashFile": "hash", "scopes": [ "read" ] },
                { "name": "c", "tokenFile": "hash", "scopes": [ "read" ] } ] } }
            """);
    }

    public static TheoryData<string> Paths =>
        [.. SettingTable.All.Where(static s => s.IsLive).Select(static s => s.Path).Except(Exempt)];

    public void Dispose() => _temp.Dispose();

    [Theory]
    [MemberData(nameof(Paths))]
    public void Changed_setting_reaches_a_published_snapshot(string path)
    {
        Setting setting = SettingTable.Get(path);
        string value = SampleOf(setting);
        if (setting.Kind == SettingKind.Path)
        {
            File.WriteAllText(_temp["sample"], value);
            value = _temp["sample"];
        }

        int entry = path switch
        {
            "nodes[].opNode" or "nodes[].podNames" or "http.tokens[].hashFile" => 1,
            "nodes[].canary.pods" or "nodes[].canary.driver" or "http.tokens[].tokenFile" => 2,
            _ => 0,
        };
        ServiceConfig running = Parse(static _ => { });

        ConfigDiff diff = ConfigDiff.Find(running, running, Parse(v => v.AddText(setting.At(entry).Path, value, "test")));

        Assert.Empty(diff.Restart);
        Assert.Contains(diff.Steps, step => ChangesSnapshot(running, step));
    }

    [Fact]
    public void Snapshots_of_the_same_file_are_equal()
    {
        ServiceConfig running = Parse(static _ => { }), same = Parse(static _ => { });
        Assert.False(ChangesSnapshot(running, new ConfigChange.Silo(same.Silo)));
        Assert.False(ChangesSnapshot(running, new ConfigChange.Access(same.Gateway!)));
        Assert.False(ChangesSnapshot(running, new ConfigChange.Chain(running.Chains[0], same.Chains[0])));
    }

    [Fact]
    public void Observe_mode_reaches_the_silo_as_well_as_the_nodes_of_the_file()
    {
        ServiceConfig running = Parse(static _ => { });
        ConfigDiff diff = ConfigDiff.Find(running, running, Parse(static v => v.AddText("observe", "true", "test")));
        Assert.True(running.Silo.WithReloaded(diff.Steps.OfType<ConfigChange.Silo>().Single().Current).IsObserving);
        Assert.True(diff.Plan.Nodes.Values.Single().IsReadOnly);
    }

    [Fact]
    public void End_of_observe_mode_for_a_node_reaches_the_silo_before_the_node()
    {
        ServiceConfig running = Parse(static v => v.AddText("nodes[0].driver", "observe", "test"));
        ConfigDiff diff = ConfigDiff.Find(running, running, Parse(static _ => { }));
        Assert.Equal(running.Nodes.Keys, running.Silo.ObservedNodes);
        Assert.Empty(running.Silo.WithReloaded(Assert.IsType<ConfigChange.Silo>(diff.Steps[0]).Current).ObservedNodes);
    }

    [Fact]
    public void Observe_mode_can_be_set_by_its_variable()
    {
        SettingValues values = new();
        values.AddFile(_temp["opsync.json"]);
        values.AddEnvironment(new Hashtable { ["OPSYNC_OBSERVE"] = "true" });
        ServiceConfig config = new ServiceConfigParser(values, Role.Up).Parse()!;
        Assert.NotEmpty(config.Nodes);
        Assert.Equal(config.Nodes.Keys, config.Silo.ObservedNodes);
    }

    /// <summary>Returns a value other than the default, or the content of a file.</summary>
    private static string SampleOf(Setting setting) => setting.Path.Split('.')[^1] switch
    {
        _ when setting.Kind == SettingKind.Switch => setting.Default == "true" ? "false" : "true",
        _ when setting.Kind == SettingKind.Whole => $"{setting.Min + 1}",
        "anchors" => $"200000000:0x{Hex}",
        "chain" => "8453",
        "depth" or "endpointRate" or "keep" or "name" or "peerRate" or "receipts" or "serveRate" => "7000",
        "driver" => "observe",
        "finality" => "source",
        "hash" or "hashFile" or "jwtSecret" or "token" or "tokenFile" => Hex,
        "head" => "safe",
        "headers" => $"{Url}\nX-Key: sample-header-value",
        "hosts" => "opsync.example",
        "onConflict" => "sources",
        "peers" => "/ip4/127.0.0.1/tcp/2/p2p/16Uiu2HAm3xM6gpiHUyUqkPydkuKFC1Bkae7LUqzHrEQEMC1Kc4z9",
        "pods" => "pods-1",
        "prefer" => "p2p",
        "scopes" => "admin",
        "signer" => $"0x{Hex[..40]}",
        "sourceHeaders" => "X-Key: sample-header-value",
        "sourceKind" => "supernode",
        "syncMode" => "execution-layer",
        _ => Url,
    };

    private static bool ChangesSnapshot(ServiceConfig running, ConfigChange step) => step switch
    {
        ConfigChange.Silo silo => Differ(running.Silo, running.Silo.WithReloaded(silo.Current)),
        ConfigChange.Access access => Differ(
            running.Gateway!.WithReloaded(running.Gateway), running.Gateway.WithReloaded(access.Current)),
        ConfigChange.Chain(var previous, var current) =>
            Differ(previous.Options, current.Options) || Differ(previous.Anchors, current.Anchors),
        ConfigChange.Node node => Differ(running.Nodes.GetValueOrDefault(node.Name), node.Setup),
        ConfigChange.Group group => Differ(group.Previous, group.Current),
        _ => false,
    };

    /// <summary>Compares by content, whereas records compare their collections by reference.</summary>
    private static bool Differ(object? one, object? other)
    {
        if (Equals(one, other)) return false;
        if (one is null || other is null) return true;
        if (one is ReadOnlyMemory<byte> bytes) return !bytes.Span.SequenceEqual(((ReadOnlyMemory<byte>)other).Span);
        if (one is IEnumerable items)
        {
            object[] left = [.. items.Cast<object>()], right = [.. ((IEnumerable)other).Cast<object>()];
            return left.Length != right.Length || left.Zip(right, Differ).Contains(true);
        }

        Type type = one.GetType();
        return type.IsPrimitive || one is Uri or Address || type != other.GetType()
            || type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                .Any(field => Differ(field.GetValue(one), field.GetValue(other)));
    }

    private ServiceConfig Parse(Action<SettingValues> change)
    {
        SettingValues values = new();
        values.AddFile(_temp["opsync.json"]);
        change(values);
        ServiceConfig? config = new ServiceConfigParser(values, Role.Up).Parse();
        Assert.True(config is not null, string.Join('\n', values.FormatErrors()));
        return config;
    }
}

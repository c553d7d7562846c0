using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.Codec.OpStack;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Deployments;

/// <summary>
/// Runs the configuration file that the standalone Compose file mounts, against test doubles. Only addresses, paths and the
/// chain are replaced, so that nothing outside this machine is contacted.
/// </summary>
[Full(Part.Program)]
public sealed class StandaloneDeploymentTests
{
    [Fact]
    public async Task Mounted_configuration_brings_replicas_to_the_tip_with_the_safe_head_of_the_source()
    {
        using TempDirectory temp = new();
        await using Sequencer sequencer = await Sequencer.StartAsync(temp.Path, "--blocks", "30", "--block-ms", "1000");
        RollupConfig.TryRead(await File.ReadAllBytesAsync(sequencer.Rollup), out ChainSpec? chain, out _);
        await using SampleSource source = new(sequencer.Rollup, 1_000);
        await using ScriptedEngine first = new(chain!, kind: ClientKind.Reth), second = new(chain!, kind: ClientKind.Reth);
        await using ScriptedEngine rpc = new(chain!, kind: ClientKind.Reth) { IsOrdinary = true };
        await File.WriteAllTextAsync(temp["jwt.hex"], Convert.ToHexStringLower(first.JwtSecret));
        string mounted = await File.ReadAllTextAsync(RepositoryRoot.Combine("deploy/standalone/config/opsync.json"));
        string local = Regex.Replace(mounted, "http://[^\"]+", url => url.Value switch
        {
            "http://op-node:9545" or "http://op-supernode:8545/10" => source.Url,
            "http://replica-1:8551" => $"{first.Url}",
            "http://replica-2:8551" => $"{second.Url}",
            _ => $"{rpc.Url}",
        });
        JsonNode config = JsonNode.Parse(local)!;
        JsonObject entry = config["chains"]![0]!.AsObject();
        entry.Remove("network");
        entry.Remove("l1");   // the sample chain has no SystemConfig contract to read the signer from
        (entry["rollup"], entry["signer"], entry["peers"]) = (sequencer.Rollup, sequencer.Signer, sequencer.Address);
        config["dataDir"] = "data";
        foreach (JsonNode? node in config["nodes"]!.AsArray()) node!["jwtSecret"] = "jwt.hex";
        foreach ((int i, JsonNode? token) in config["http"]!["tokens"]!.AsArray().Index()) token!["hash"] = $"{i:x64}";
        await File.WriteAllTextAsync(temp["opsync.json"], config.ToJsonString());

        await using Service service = await Service.StartAsync("--config", temp["opsync.json"]);

        ScriptedEngine[] replicas = [.. new[] { first, second }.Take(config["nodes"]!.AsArray().Count)];
        ulong tip = source.Newest;
        await TestTime.UntilAsync(
            () => Task.FromResult(replicas.Select(static r => (r.Head, Safe: SafeHeadOf(r))).ToArray()),
            heads => heads.All(h => h.Head >= tip && h.Safe > 0),
            static heads => string.Join(' ', heads));
    }

    private static ulong SafeHeadOf(ScriptedEngine replica)
    {
        ulong safe = 0;
        replica.Do(model => safe = model.Safe?.Number ?? 0);
        return safe;
    }
}

using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.Model;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fleet;

/// <summary>A whole fleet catches up at once, as after an outage.</summary>
public sealed class FleetCatchUpTests
{
    private const int Clients = 100;
    private const ulong Top = 7;

    /// <summary>192 MiB: half of the heap that .NET allows in a container of 512 MiB.</summary>
    private const string HeapLimit = "DOTNET_GCHeapHardLimit=0xC000000";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Full(Part.Program)]
    [Fact]
    [MeasuresMemory]
    public async Task Hundred_clients_at_different_heights_catch_up_on_large_blocks_under_a_heap_limit()
    {
        using TempDirectory directory = new();
        SampleChain chain = new(new SampleChainOptions { Profile = SampleProfile.Huge });
        SampleBlock[] blocks = [.. chain.Blocks(Top)];
        await StoreAsync(chain.Spec, blocks, Path.Combine(directory.Path, "data", $"{chain.Spec.ChainId}"));

        // Held payloads make all clients catch up at the same time, however slowly the service starts them.
        TaskCompletionSource start = new(TaskCreationOptions.RunContinuationsAsynchronously);
        ScriptedEngine[] clients =
            [.. Enumerable.Range(0, Clients).Select(_ => new ScriptedEngine(chain.Spec) { Start = start.Task })];
        for (int i = 0; i < Clients; i++)
        {
            foreach (SampleBlock block in blocks[..(1 + (i % 5))])
            {
                clients[i].Do(model => model.NewPayload(block.Facts.Id, block.Facts.ParentHash));
                clients[i].Do(model => model.Choose(block.Facts.Id, null, null));
            }
        }

        string config = await WriteConfigAsync(directory.Path, chain.Spec, clients);
        using Process service = Opsync.StartBehind(["env", HeapLimit], ["up", "--config", config, "--log-level", "error"]);
        Task<string> errors = service.StandardError.ReadToEndAsync(Token);
        try
        {
            await UntilAsync(static client => client.HasStuckCall);
            start.SetResult();
            await UntilAsync(static client => client.Head == Top);
        }
        finally
        {
            service.Kill();
            await service.WaitForExitAsync(CancellationToken.None);
            foreach (ScriptedEngine client in clients) await client.DisposeAsync();
        }

        Assert.DoesNotContain(nameof(OutOfMemoryException), await errors);
        Assert.All(clients, static client => Assert.Equal(Top, client.Head));

        Task UntilAsync(Func<ScriptedEngine, bool> isDone) => TestTime.UntilAsync(
            () => Task.FromResult(clients.Count(isDone)), count => count == Clients || service.HasExited,
            static count => $"Only {count} clients are done.");
    }

    private static async Task StoreAsync(ChainSpec chain, SampleBlock[] blocks, string directory)
    {
        await using DataDirectory data = DataDirectory.OpenWriter(directory, ChainIdentity.Of(chain));
        IEnumerable<StoredBlock> stored = blocks.Select(
            static b => new StoredBlock(b.Facts.Number, b.Facts.Hash, b.Facts.ParentHash, b.Facts.Timestamp, b.ToWire()));
        await data.Blocks.AppendAsync([.. stored.Select(static b => new AppendItem(b, TrustRank.Signed))], Token);
    }

    private static async Task<string> WriteConfigAsync(string directory, ChainSpec chain, ScriptedEngine[] clients)
    {
        await File.WriteAllBytesAsync(Path.Combine(directory, "rollup.json"), RollupConfig.Write(chain), Token);
        await File.WriteAllTextAsync(Path.Combine(directory, "jwt.hex"), Convert.ToHexString(clients[0].JwtSecret), Token);
        IEnumerable<JsonNode> nodes = clients.Select(
            static c => new JsonObject { ["engine"] = $"{c.Url}", ["jwtSecret"] = "jwt.hex", ["driver"] = "opsync" });
        JsonObject config = new()
        {
            ["dataDir"] = "data",
            ["chains"] = new JsonArray(new JsonObject { ["rollup"] = "rollup.json", ["receipts"] = "none" }),
            ["nodes"] = new JsonArray([.. nodes]),
            ["p2p"] = new JsonObject { ["listen"] = new JsonArray("none") },
            ["http"] = new JsonObject { ["listen"] = new JsonArray("127.0.0.1:0") },
        };
        string file = Path.Combine(directory, "opsync.json");
        await File.WriteAllTextAsync(file, config.ToJsonString(), Token);
        return file;
    }
}

using System.Net;
using System.Text.Json.Nodes;
using OpSync.Codec.Primitives;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Kit;

/// <summary>A service on a live chain, with replicas that have an RPC port and their own op-node.</summary>
internal sealed class ReplicaFleet : IAsyncDisposable
{
    private readonly TempDirectory _temp = new();
    private readonly CancellationTokenSource _end = new();
    private readonly Dictionary<string, FleetReplica> _replicas = [];
    private Task _driving = Task.CompletedTask;

    public LiveChain Chain { get; private set; } = null!;

    public Service Service { get; private set; } = null!;

    public FleetReplica this[string name] => _replicas[name];

    public string PathOf(string file) => _temp[file];

    /// <summary>Runs scenarios on different replicas concurrently, and reports every failure.</summary>
    public static async Task AllAsync(params Task[] scenarios)
    {
        Task all = Task.WhenAll(scenarios);
        await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (all.Exception is { } failures) throw failures;
        await all;
    }

    public async Task StartAsync(params string[] names)
    {
        Chain = await LiveChain.StartAsync(_temp.Path);
        foreach (string name in names) _replicas[name] = new FleetReplica(Chain.CreateReplica(Chain.Head));
        _driving = Task.Run(DriveAsync);
        Service = await Chain.FollowAsync(_temp["service"]);
        foreach (string name in names) await ConfigureAsync(name, this[name].Rpc.Url);
        foreach (string name in names) await UntilAsync($"/v1/nodes/{name}", HttpStatusCode.OK, "\"standby\"");

        // The RPC port is polled separately, and a port that has never responded does not affect the node's health.
        foreach (string name in names) await UntilAsync($"/v1/nodes/{name}", HttpStatusCode.OK, "\"rpcPort\":\"responding\"");
    }

    public async Task ConfigureAsync(string name, Uri rpc)
    {
        using HttpResponseMessage response = await Service.Http.PostAsJsonAsync("/v1/nodes", new JsonObject
        {
            ["name"] = name,
            ["chain"] = $"{Chain.Spec.ChainId}",
            ["engine"] = $"{this[name].Engine.Url}",
            ["jwtSecret"] = Convert.ToHexStringLower(this[name].Engine.JwtSecret),
            ["rpc"] = $"{rpc}",
        });
        response.EnsureSuccessStatusCode();
    }

    public async Task RestartServiceAsync(Action whileStopped)
    {
        await Service.StopAsync();
        await Service.DisposeAsync();
        whileStopped();
        Service = await Chain.FollowAsync(_temp["service"]);
    }

    public Task<Opsync.Result> NodesAsync(string command, params string[] arguments) =>
        Opsync.RunAsync(["nodes", command, "--gateway", Service.Address, .. arguments]);

    public Task UntilBlocksAsync(ulong count)
    {
        ulong last = Chain.Head + count;
        return TestTime.UntilAsync(() => Task.FromResult(Chain.Head), head => head >= last);
    }

    public async Task UntilAsync(string path, HttpStatusCode status, string text = "")
    {
        using CancellationTokenSource deadline = new(TestTime.Deadline(25));
        await TestTime.UntilAsync(
            async () =>
            {
                using HttpResponseMessage response = await Service.Http.GetAsync(path);
                string body = await response.Content.ReadAsStringAsync();
                bool matches = response.StatusCode == status && body.Contains(text, StringComparison.Ordinal);
                Assert.True(matches || !deadline.IsCancellationRequested, $"{path}: not {status} '{text}', but {body}");
                return matches;
            },
            static matches => matches);
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _driving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Service is not null) await Service.DisposeAsync();
        foreach (FleetReplica replica in _replicas.Values)
        {
            await replica.Rpc.DisposeAsync();
            await replica.Engine.DisposeAsync();
        }

        if (Chain is not null) await Chain.DisposeAsync();
        _end.Dispose();
        _temp.Dispose();
    }

    private async Task DriveAsync()
    {
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(50));
        while (await timer.WaitForNextTickAsync(_end.Token))
        {
            foreach (FleetReplica replica in _replicas.Values.Where(static r => r.IsOpNodeUp)) Advance(replica);
        }
    }

    private void Advance(FleetReplica replica) => replica.Engine.Do(client =>
    {
        for (ulong number = client.Head.Number + 1; number <= Chain.Head; number++)
        {
            BlockId block = new(number, new Hash32([.. BitConverter.GetBytes(number), .. new byte[24]]));
            if (!replica.FollowsDeadBranch) Chain.Client.Do(source => block = source.At(number)!.Value);
            client.NewPayload(block, client.Head.Hash);
            client.Choose(block, null, null);
        }
    });
}

/// <summary>The two ports of one client, and the behavior of its op-node.</summary>
internal sealed class FleetReplica(ScriptedEngine engine)
{
    public ScriptedEngine Engine { get; } = engine;

    public ScriptedEngine Rpc { get; } = engine.OpenRpcPort();

    public bool IsOpNodeUp { get; set; } = true;

    public bool FollowsDeadBranch { get; set; }
}

using System.Collections.Concurrent;
using System.Globalization;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

[assembly: AssemblyFixture(typeof(OpSync.Dashboard.Kit.DemoChain))]

namespace OpSync.Dashboard.Kit;

/// <summary>A generated chain in a store, with peers that serve it, each in its own process.</summary>
public sealed class DemoChain : Fixture
{
    public const int Blocks = 800;

    private readonly TempDirectory _temp = new();
    private readonly ConcurrentBag<Server> _servers = [];

    /// <summary>Height of the first block.</summary>
    public ulong First => Last - Blocks + 1;

    /// <summary>Height of the last block.</summary>
    public ulong Last { get; private set; }

    /// <summary>Hash of the last block.</summary>
    public string LastHash { get; private set; } = "";

    public string Rollup => _temp["rollup.json"];

    protected override async ValueTask StartAsync()
    {
        string output = (await Opsync.RunAsync(
            "demo-chain", "--rollup", Rollup, "--data-dir", _temp["source"],
            "--blocks", Blocks.ToString(CultureInfo.InvariantCulture), "--profile", "Small"))
            .ExpectExit(0).Output;
        string[] tip = output.Split(' ')[0].Split(':');
        (Last, LastHash) = (ulong.Parse(tip[0], CultureInfo.InvariantCulture), tip[1]);
    }

    /// <summary>Hash of one of its blocks.</summary>
    internal async Task<string> HashAsync(ulong number) => (string)(await Opsync.RunAsync(
        "blocks", "show", $"{number}", "--rollup", Rollup, "--data-dir", _temp["source"], "--json")).ExpectExit(0).Json["hash"]!;

    /// <summary>Starts a peer that serves the chain.</summary>
    internal Task<Server> StartHonestAsync() =>
        KeepAsync(Server.StartHonestAsync("--rollup", Rollup, "--data-dir", _temp["source"]));

    /// <summary>Starts a peer that serves forged blocks and headers.</summary>
    internal Task<Server> StartLyingAsync() =>
        KeepAsync(Server.StartLyingAsync("--rollup", Rollup, "--data-dir", _temp["source"]));

    /// <summary>Starts a service for the chain, on the given port or a free one.</summary>
    internal Task<Service> StartServiceAsync(string dataDir, string listen = "127.0.0.1:0", params string[] arguments) =>
        Service.StartAsync(["--rollup", Rollup, "--data-dir", dataDir, "--http-listen", listen, .. arguments]);

    protected override async ValueTask StopAsync()
    {
        foreach (Server server in _servers) await server.DisposeAsync();
        _temp.Dispose();
    }

    private async Task<Server> KeepAsync(Task<Server> start)
    {
        Server server = await start;
        _servers.Add(server);
        return server;
    }
}

using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Ethereum;

/// <summary>A contract, a service that follows its chain, and methods to inject outages.</summary>
internal sealed class Outages : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly Cable _cable;
    private readonly string[] _arguments;
    private Service? _service;

    private Outages(Anvil anvil, EventContract contract)
    {
        (Anvil, Contract, _cable) = (anvil, contract, new Cable(anvil.Url));
        _arguments =
        [
            "--rollup", _directory["rollup.json"], "--data-dir", _directory["service"], "--source", $"{_cable.Url}", "--endpoint",
            $"{_cable.Url}", "--set", "chains[0].sourceKind=execution", "--set", "chains[0].follow.depth=all", "--http-listen",
            $"127.0.0.1:{FreePort.Find()}", "--set", "chains[0].follow.finality=source",
        ];
    }

    public Anvil Anvil { get; }

    public EventContract Contract { get; }

    /// <summary>The service's JSON-RPC URL, which is stable across restarts.</summary>
    public string Url => $"{_service!.Address.TrimEnd('/')}/rpc";

    /// <summary>Directory for the test's files.</summary>
    public TempDirectory Directory => _directory;

    /// <param name="blocks">Number of blocks with events that the service stores before the first query.</param>
    public static async Task<Outages> StartAsync(int blocks = 0)
    {
        Anvil anvil = await Anvil.StartAsync("--no-mining");
        Outages started = new(anvil, await EventContract.DeployAsync(anvil));
        await started.Contract.MineAsync(blocks);
        ChainSpec chain = AnvilTests.Chain(await anvil.CallAsync("eth_getBlockByNumber", "0x0", false));
        await File.WriteAllBytesAsync(
            started._directory["rollup.json"], RollupConfig.Write(chain), TestContext.Current.CancellationToken);
        started._service = await Service.StartAsync(started._arguments);
        await started._service.UntilChainAsync(
            c => c["stored"] is not null && (int?)c["blocks"] > blocks && (int?)c["missing"] == 0);
        return started;
    }

    /// <summary>Disconnects the service from its client while blocks with events are mined and some are reorged.</summary>
    /// <param name="eventPeriod">One in this many blocks has events.</param>
    public async Task LoseClientAsync(int blocks, int eventPeriod = 1)
    {
        _cable.Cut();
        await Contract.MineAsync(blocks, eventPeriod);
        await Anvil.ReplaceAsync(5);
        await Contract.MineAsync(2);
        _cable.Reconnect();
    }

    /// <summary>
    /// Waits until the service has stored the latest block's receipts, then disconnects its client permanently.
    /// </summary>
    public async Task LoseClientForGoodAsync()
    {
        string hash = (string)(await Anvil.CallAsync("eth_getBlockByNumber", "latest", false))["transactions"]![0]!;
        string chain = System.IO.Directory.GetDirectories(_directory["service"]).Single(DataDirectory.HasBlocks);
        await TestTime.UntilAsync(
            async () =>
            {
                await using DataDirectory stored = DataDirectory.OpenReader(chain);
                return await stored.Blocks.Receipts.FindAsync(Hash32.Parse(hash), TestContext.Current.CancellationToken);
            },
            static found => found.Count > 0, static _ => "The receipts of the newest block were not fetched.");
        _cable.Cut();
    }

    /// <summary>Kills the service, mines more blocks with events, and restarts it.</summary>
    public async Task RestartAsync(int blocks)
    {
        await _service!.DisposeAsync();
        await Contract.MineAsync(blocks);
        _service = await Service.StartAsync(_arguments);
    }

    public async ValueTask DisposeAsync()
    {
        if (_service is not null) await _service.DisposeAsync();
        await _cable.DisposeAsync();
        await Anvil.DisposeAsync();
        _directory.Dispose();
    }
}

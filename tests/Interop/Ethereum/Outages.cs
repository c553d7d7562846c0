using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Ethereum;

/// <summary>A contract, a service that follows its chain, and what can happen to them.</summary>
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
            $"127.0.0.1:{FreePort.Find()}",
        ];
    }

    public Anvil Anvil { get; }

    public EventContract Contract { get; }

    /// <summary>Where the service answers JSON-RPC. A restart does not change it.</summary>
    public string Url => $"{_service!.Address.TrimEnd('/')}/rpc";

    /// <summary>For files of the test.</summary>
    public TempDirectory Directory => _directory;

    /// <param name="blocks">Blocks with events that the service has before anybody asks it.</param>
    public static async Task<Outages> StartAsync(int blocks = 0)
    {
        Anvil anvil = await Anvil.StartAsync("--no-mining");
        Outages started = new(anvil, await EventContract.DeployAsync(anvil));
        await started.Contract.MineAsync(blocks);
        ChainSpec chain = AnvilTests.Chain(await anvil.CallAsync("eth_getBlockByNumber", "0x0", false));
        await File.WriteAllBytesAsync(
            started._directory["rollup.json"], RollupConfig.Write(chain), TestContext.Current.CancellationToken);
        started._service = await Service.StartAsync(started._arguments);
        await AnvilTests.UntilAsync(
            started._service, c => c["stored"] is not null && (int)c["blocks"]! > blocks && (int)c["missing"]! == 0);
        return started;
    }

    /// <summary>The service does not reach its client while blocks with events are made, and some of them replaced.</summary>
    public async Task LoseClientAsync(int blocks)
    {
        _cable.Cut();
        await Contract.MineAsync(blocks);
        await Anvil.ReplaceAsync(5);
        await Contract.MineAsync(2);
        _cable.Mend();
    }

    /// <summary>Waits until the service has stored the receipts of the newest block, and takes its client away.</summary>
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

    /// <summary>The service ends as in a crash, and begins again when there are more blocks with events.</summary>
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

using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Demo;

/// <summary>A sequencer, stub op-nodes and execution clients, and an <c>opsync up</c> that keeps them at the tip.</summary>
public sealed class DemoFleet : IAsyncDisposable
{
    /// <summary>The name of the chain.</summary>
    public const string Chain = "demo";

    /// <summary>Starts at the tip and has no op-node.</summary>
    public const string SyncedNode = "replica-1";

    /// <summary>Starts at <see cref="OldBlocks"/> and has no op-node.</summary>
    public const string LaggingNode = "replica-2";

    /// <summary>Is driven by its own op-node unless that is stopped.</summary>
    public const string FailoverNode = "replica-3";

    /// <summary>The op-node of <see cref="FailoverNode"/>.</summary>
    public const string OpNode = "op-node-3";

    public const int NodeCount = 4;

    /// <summary>Number of blocks that <see cref="LaggingNode"/> lacks at startup.</summary>
    public const int LagBlocks = 1_000;

    /// <summary>
    /// Number of blocks below those. No replica needs them, so they remain for a caller's range. The sequencer serves only the
    /// last of them.
    /// </summary>
    public const int OldBlocks = 2_000;

    private const string NoEndpoints = "\"endpoints\": []";

    private readonly List<DemoProcess> _processes = [];
    private readonly List<DemoEngine> _clients = [];
    private DataDirectory? _sequencerStore;
    private DemoOpNode? _source;
    private DemoOpNode? _opNode;
    private DemoEndpoint? _endpoint;
    private string _directory = "";

    private string Rollup => Path.Combine(_directory, "rollup.json");

    private string Config => Path.Combine(_directory, "opsync.json");

    private string SequencerData => Path.Combine(_directory, "sequencer");

    /// <summary>Starts all components.</summary>
    /// <param name="directory">An empty directory for the configuration and the data.</param>
    /// <returns>The URL of OpSync's dashboard and API.</returns>
    public async Task<Uri> StartAsync(string directory, bool verbose, CancellationToken cancellationToken)
    {
        _directory = directory;
        string[] sequencer = (await StartProcessAsync(
            cancellationToken, "demo-sequencer", "--rollup", Rollup, "--data-dir", SequencerData, "--profile", "small",
            "--receipts", "--block-ms", "1000", "--blocks", $"{OldBlocks + LagBlocks}",
            "--serves-from", $"{OldBlocks}")).Split(' ');
        if (!RollupConfig.TryRead(
            await File.ReadAllBytesAsync(Rollup, cancellationToken), out ChainSpec? chain, out string? error))
        {
            throw new IOException($"The demo sequencer wrote an invalid rollup config: {error}.");
        }

        _sequencerStore = DataDirectory.OpenReader(SequencerData, ChainIdentity.Of(chain));
        BlockId tip = await _sequencerStore.Blocks.GetHeadAsync(TrustRank.Signed, cancellationToken)
            ?? throw new IOException("The demo sequencer stored no blocks.");
        CanonicalEntry old = await _sequencerStore.Blocks.GetCanonicalAsync(OldBlocks, cancellationToken)
            ?? throw new IOException($"The demo sequencer did not store block {OldBlocks}.");
        foreach (BlockId head in (BlockId[])[tip, new BlockId(OldBlocks, old.Hash), tip])
            _clients.Add(new DemoEngine(chain.ChainId, head));
        _source = new DemoOpNode(chain, _sequencerStore.Blocks, tip.Number, client: null);
        _opNode = new DemoOpNode(chain, _sequencerStore.Blocks, tip.Number, _clients[2]);
        _endpoint = new DemoEndpoint(chain, _sequencerStore.Blocks);

        await File.WriteAllTextAsync(Config, $$"""
            {
              "dataDir": "data",
              "chains": [
                { "name": "{{Chain}}", "rollup": "rollup.json", "signer": "{{sequencer[1]}}", "peers": ["{{sequencer[0]}}"],
                  "source": "{{_source.Url}}", {{NoEndpoints}} }
              ],
              "nodes": [
                { "name": "{{SyncedNode}}", "engine": "{{_clients[0].Url}}", "driver": "opsync" },
                { "name": "{{LaggingNode}}", "engine": "{{_clients[1].Url}}", "driver": "opsync" },
                { "name": "{{FailoverNode}}", "engine": "{{_clients[2].Url}}" },
                { "name": "{{OpNode}}", "opNode": "{{_opNode.Url}}" }
              ],
              "fetch": { "fromNodes": false },   // the stubs keep no transactions
              "p2p": { "listen": "none", "peerRate": 400 },   // a range takes some seconds
              "http": { "listen": "127.0.0.1:0" },
              "log": { "level": "{{(verbose ? "information" : "error")}}" }
            }

            """, cancellationToken);
        return new Uri(await StartProcessAsync(cancellationToken, "up", "--config", Config));
    }

    /// <summary>Starts a peer that serves the sequencer's whole chain.</summary>
    /// <returns>The peer's multiaddr.</returns>
    public Task<string> StartPeerAsync(DemoRole role, CancellationToken cancellationToken) => StartProcessAsync(
        cancellationToken, "demo-peer", "--rollup", Rollup, "--data-dir", SequencerData, "--role", role.ToString());

    /// <summary>Adds an RPC endpoint with all blocks and receipts to the configuration, which OpSync then reloads.</summary>
    /// <remarks>From the start, the endpoint would supply the blocks that the demo fetches from peers.</remarks>
    public async Task AddEndpointAsync(CancellationToken cancellationToken)
    {
        string config = await File.ReadAllTextAsync(Config, cancellationToken);
        string changed = config.Replace(NoEndpoints, $"\"endpoints\": [\"{_endpoint!.Url}\"]", StringComparison.Ordinal);

        // OpSync must not read a partly written file.
        await File.WriteAllTextAsync($"{Config}.new", changed, cancellationToken);
        File.Move($"{Config}.new", Config, overwrite: true);
    }

    /// <summary>Stops the op-node of <see cref="FailoverNode"/>.</summary>
    /// <returns>The height of the last block that the op-node delivered.</returns>
    public ulong StopOpNode()
    {
        _opNode!.IsUp = false;
        return _opNode.Height;
    }

    /// <summary>Starts the op-node of <see cref="FailoverNode"/> again.</summary>
    public void StartOpNode() => _opNode!.IsUp = true;

    public async ValueTask DisposeAsync()
    {
        // Stop OpSync first, so that it does not log the other components as unreachable.
        foreach (DemoProcess process in Enumerable.Reverse(_processes)) process.Dispose();
        if (_source is not null) await _source.DisposeAsync();
        if (_opNode is not null) await _opNode.DisposeAsync();
        if (_endpoint is not null) await _endpoint.DisposeAsync();
        if (_sequencerStore is not null) await _sequencerStore.DisposeAsync();
        foreach (DemoEngine client in _clients) await client.DisposeAsync();
    }

    /// <returns>The first line that the process prints.</returns>
    private Task<string> StartProcessAsync(CancellationToken cancellationToken, params string[] arguments)
    {
        _processes.Add(DemoProcess.Start(_directory, arguments));
        return _processes[^1].ReadLineAsync(cancellationToken);
    }
}

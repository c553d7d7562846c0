using System.Diagnostics;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Demo.Samples;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.ProcessKit;
using OpSync.Silo.Chains;
using OpSync.Silo.Serving;
using OpSync.Silo.Storing;
using OpSync.SimulationKit;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.State;

/// <summary>A state download whose process is repeatedly killed by the serving peer after a random number of items.</summary>
[Full(Part.Program)]
public sealed class StateFetchKillTests
{
    private static readonly ServeOptions Quick = new()
    {
        PeerRate = 10_000,
        PeerBurst = 10_000,
        TotalRate = 10_000,
        TotalBurst = 10_000,
    };

    private readonly SampleState _state = new(20_000);
    private readonly Dictionary<Hash32, byte[]> _items = [];
    private readonly HashSet<Hash32> _durable = [];
    private readonly List<Hash32> _repeated = [];
    private Process? _victim;
    private int _left;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Killed_state_fetch_completes_and_requests_no_durable_item_again()
    {
        int kills = Rounds.Of(usual: 3, often: 20);
        Random random = Seeds.Create(1);
        Hash32 root = default;
        foreach ((StateItemKey key, byte[] bytes) in _state.Items()) _items[root = key.StoreKey] = bytes;
        using TempDirectory temp = new();
        BlockId block = await DevnetStore.MakeAsync(temp["taking"], root);
        await DevnetStore.MakeAsync(temp["giving"]);
        await using DataDirectory giving = DataDirectory.OpenReader(temp["giving"]);
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        await using ServeNode source = await ServeAsync(giving, identity);
        string[] where = ["--data-dir", temp["taking"], "--json"];
        string[] fetch = ["state", "fetch", "--block", $"{block}", "--peer", $"{source.Addresses[0]}", .. where];

        for (int kill = 0; kill < kills; kill++)
        {
            lock (_items)
            {
                _left = random.Next(1, _items.Count / kills);   // so that it cannot complete before the last kill
                _victim = Opsync.Start(fetch);
            }

            using Process victim = _victim;
            await victim.WaitForExitAsync(Token);
            Assert.True(_left <= 0, await victim.StandardError.ReadToEndAsync(Token));
            await NoteDurableAsync(temp["taking"]);
        }

        _victim = null;
        Assert.InRange(_durable.Count, 1, _items.Count - 1);
        JsonObject fetched = (await Opsync.RunAsync(fetch)).ExpectExit(0).Json;
        Assert.Equal("complete", (string?)fetched["state"]);
        Assert.Empty(_repeated);
        JsonNode verified = (await Opsync.RunAsync(["state", "verify", .. where])).ExpectExit(0).Json["states"]![0]!;
        Assert.Equal((_state.Accounts, _state.Slots), ((int)verified["accounts"]!, (long)verified["slots"]!));
    }

    private async Task<ServeNode> ServeAsync(DataDirectory giving, PeerIdentity identity)
    {
        ITrieStore tries = StubProxy.Of<ITrieStore>((method, args) => method.Name == nameof(ITrieStore.GetAsync)
            ? new ValueTask<IReadOnlyList<byte[]?>>(Give((IReadOnlyList<Hash32>)args[0]!))
            : throw new NotSupportedException(method.Name));
        OpSync.Silo.Chains.ServedChain chain = new(RollupFile.Read(DevnetBlocks.Rollup).Chain, giving.Blocks)
        {
            Tries = new StateTries((_, _) => Task.FromResult<ITrieStore?>(tries)),
        };
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        return await ServeNode.StartAsync(
            new ChainRegistry([chain]), identity, [listen], Quick, new SwarmOptions(), TimeProvider.System, NullLogger.Instance,
            Token);
    }

    private byte[]?[] Give(IReadOnlyList<Hash32> keys)
    {
        lock (_items)
        {
            _repeated.AddRange(keys.Where(_durable.Contains));
            _left -= keys.Count;
            if (_left <= 0) _victim?.Kill();
            return [.. keys.Select(k => _items[k])];
        }
    }

    private async Task NoteDurableAsync(string path)
    {
        await using DataDirectory directory = DataDirectory.OpenReader(path);
        ITrieStore store = directory.OpenTrie(TrieLinks.Below);
        foreach (Hash32[] keys in _items.Keys.Chunk(4_096))
        {
            IReadOnlyList<bool> areStored = await store.HasAsync(keys, Token);
            _durable.UnionWith(keys.Where((_, i) => areStored[i]));
        }
    }
}
